using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Directories;
using DEngine.Engine;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine;

/// <content>The ways to start a node.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>Starts a node from a TOML configuration file. Environment variables, such as <c>DENGINE__CLUSTER__NODE_ID=2</c>, override the file.</summary>
    /// <param name="configPath">
    /// The path of the configuration file, with or without its .toml extension, or of a directory that contains one .toml file.
    /// </param>
    /// <param name="cancellationToken">A token that cancels the startup. It takes effect within seconds, even if a state machine blocks.</param>
    /// <exception cref="ConfigurationException">The configuration is invalid. The exception lists every error.</exception>
    /// <exception cref="IOException">The data directory is in use by another process, is corrupted, or cannot be read.</exception>
    public static Task<EmbeddedEngine> StartAsync(string configPath, CancellationToken cancellationToken = default) =>
        StartAsync(configPath, null, cancellationToken);

    /// <summary>
    /// Starts a node from a TOML configuration file, with the application's state machines, logging and other services. Environment variables, such as
    /// <c>DENGINE__CLUSTER__NODE_ID=2</c>, override the file.
    /// </summary>
    /// <param name="configPath">
    /// The path of the configuration file, with or without its .toml extension, or of a directory that contains one .toml file.
    /// </param>
    /// <param name="services">The application's state machines, logging and other services, or null for the defaults.</param>
    /// <param name="cancellationToken">A token that cancels the startup. It takes effect within seconds, even if a state machine blocks.</param>
    /// <exception cref="ConfigurationException">The configuration is invalid. The exception lists every error.</exception>
    /// <exception cref="IOException">The data directory is in use by another process, is corrupted, or cannot be read.</exception>
    public static Task<EmbeddedEngine> StartAsync(string configPath, EngineServices? services, CancellationToken cancellationToken = default) =>
        StartAsync(NodeOpener.Load(configPath), services, cancellationToken);

    /// <summary>Starts a node with the specified options.</summary>
    /// <param name="options">
    /// The node's options. Do not modify them afterwards. If they specify port 0, the port that was chosen is written back to them.
    /// </param>
    /// <param name="services">The application's state machines, logging and other services, or null for the defaults.</param>
    /// <param name="cancellationToken">A token that cancels the startup. It takes effect within seconds, even if a state machine blocks.</param>
    /// <exception cref="ConfigurationException">The configuration is invalid. The exception lists every error.</exception>
    /// <exception cref="IOException">The data directory is in use by another process, is corrupted, or cannot be read.</exception>
    public static Task<EmbeddedEngine> StartAsync(DEngineOptions options, EngineServices? services = null, CancellationToken cancellationToken = default) =>
        StartAsync(ConfigurationLoader.Check(options), services, cancellationToken);

    /// <summary>Starts a node from a configuration that has already been loaded, and logs the configuration's warnings.</summary>
    /// <param name="configuration">The result of loading or checking a configuration with <see cref="ConfigurationLoader"/>.</param>
    /// <param name="services">The application's state machines, logging and other services, or null for the defaults.</param>
    /// <param name="cancellationToken">A token that cancels the startup. It takes effect within seconds, even if a state machine blocks.</param>
    /// <exception cref="ConfigurationException">The configuration is invalid. The exception lists every error.</exception>
    /// <exception cref="IOException">The data directory is in use by another process, is corrupted, or cannot be read.</exception>
    public static async Task<EmbeddedEngine> StartAsync(
        ConfigurationResult configuration, EngineServices? services = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        if (configuration.Options is { } options)
        {
            // These lines come first, because they can explain a startup that fails.
            using var forgiving = new SafeLoggerFactory(services?.LoggerFactory ?? NullLoggerFactory.Instance);
            ILogger log = forgiving.CreateLogger(EngineLog.EngineCategory);
            options.Section?.LogMembers(log, options);
            RelativePaths.Check(log, options, services ?? new EngineServices());
        }

        var engine = new EmbeddedEngine(await NodeOpener.OpenAsync(configuration, services, cancellationToken).ConfigureAwait(false));
        engine.Parts.Lifetime.Start(configuration.Notices, change => engine.LeaderChanged?.Invoke(engine, change));
        return engine;
    }

    /// <summary>
    /// Starts a single-node cluster with default options, as node 1 on a free loopback port. Use this for getting started, for tools and for tests.
    /// </summary>
    /// <param name="directory">The directory in which the node stores its data. It is created if it does not exist.</param>
    /// <param name="services">The application's state machines, logging and other services, or null for the defaults.</param>
    /// <param name="cancellationToken">A token that cancels the startup. It takes effect within seconds, even if a state machine blocks.</param>
    /// <exception cref="ConfigurationException">The configuration is invalid. The exception lists every error.</exception>
    /// <exception cref="IOException">The data directory is in use by another process, is corrupted, or cannot be read.</exception>
    public static Task<EmbeddedEngine> StartInDirectoryAsync(string directory, EngineServices? services = null, CancellationToken cancellationToken = default)
    {
        const string anyPort = "127.0.0.1:0";
        var cluster = new ClusterOptions
        {
            NodeId = 1,
            ListenAddress = anyPort,
            InitialCluster = [new ClusterMember { Id = 1, Address = anyPort }],
            DbRootDir = directory,
        };
        cluster.MakeDbRootDirAbsolute();
        return StartAsync(new DEngineOptions { Cluster = cluster }, services, cancellationToken);
    }
}
