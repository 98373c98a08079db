using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Engine;

namespace DEngine;

/// <content>The ways to start a node.</content>
public sealed partial class EmbeddedEngine
{
    /// <summary>Starts a node as a file, overridden by environment variables (DENGINE__CLUSTER__NODE_ID=2), says.</summary>
    /// <param name="configPath">A file, a file without its .toml, or a directory with one .toml file in it.</param>
    /// <param name="cancellationToken">Gives the start up, within seconds even if a state machine blocks.</param>
    /// <exception cref="ConfigurationException">Anything is wrong with it; all of it is listed.</exception>
    /// <exception cref="IOException">The data directory is in use by another process, damaged, or cannot be read.</exception>
    public static Task<EmbeddedEngine> StartAsync(string configPath, CancellationToken cancellationToken = default) =>
        StartAsync(configPath, null, cancellationToken);

    /// <inheritdoc cref="StartAsync(string, CancellationToken)"/>
    /// <param name="configPath">A file, a file without its .toml, or a directory with one .toml file in it.</param>
    /// <param name="services">What the application gives beside.</param>
    /// <param name="cancellationToken">Gives the start up, within seconds even if a state machine blocks.</param>
    public static Task<EmbeddedEngine> StartAsync(string configPath, EngineServices? services, CancellationToken cancellationToken = default) =>
        StartAsync(NodeOpener.Load(configPath), services, cancellationToken);

    /// <summary>Starts a node as options say. They must not change any more. The port that was chosen for port 0 is written into them.</summary>
    /// <inheritdoc cref="StartAsync(string, EngineServices, CancellationToken)"/>
    public static Task<EmbeddedEngine> StartAsync(DEngineOptions options, EngineServices? services = null, CancellationToken cancellationToken = default) =>
        StartAsync(ConfigurationLoader.Check(options), services, cancellationToken);

    /// <summary>Starts a node from a configuration that was loaded before; its notices are logged.</summary>
    /// <inheritdoc cref="StartAsync(string, EngineServices, CancellationToken)"/>
    public static async Task<EmbeddedEngine> StartAsync(
        ConfigurationResult configuration, EngineServices? services = null, CancellationToken cancellationToken = default)
    {
        var engine = new EmbeddedEngine(await NodeOpener.OpenAsync(configuration, services, cancellationToken).ConfigureAwait(false));
        engine.Parts.Lifetime.Start(configuration.Notices, change => engine.LeaderChanged?.Invoke(engine, change));
        return engine;
    }

    /// <summary>Starts a cluster of one with default options: node 1, on a free loopback port. For a first program, a tool or a test.</summary>
    /// <param name="directory">Where its data is kept; made if it is missing.</param>
    /// <param name="services">What the application gives beside.</param>
    /// <param name="cancellationToken">Gives the start up, within seconds even if a state machine blocks.</param>
    /// <inheritdoc cref="StartAsync(string, EngineServices, CancellationToken)"/>
    public static Task<EmbeddedEngine> StartInDirectoryAsync(string directory, EngineServices? services = null, CancellationToken cancellationToken = default)
    {
        const string anyPort = "127.0.0.1:0";
        var cluster = new ClusterOptions
        {
            NodeId = 1,
            ListenAddress = anyPort,
            InitialCluster = [new ClusterMember { Id = 1, Address = anyPort }],
            DbRootDir = Path.GetFullPath(directory),
        };
        return StartAsync(new DEngineOptions { Cluster = cluster }, services, cancellationToken);
    }
}
