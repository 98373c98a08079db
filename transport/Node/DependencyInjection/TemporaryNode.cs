using DEngine.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace DEngine.DependencyInjection;

/// <summary>Applies <see cref="DEngineOptions.Temporary"/> to the options of one host, and owns the directory of that node. Thread-safe.</summary>
internal sealed class TemporaryNode(IServiceProvider provider) : IConfigureOptions<DEngineOptions>, IPostConfigureOptions<DEngineOptions>, IDisposable
{
    private const string Key = "DEngine:Temporary", AnyPort = "127.0.0.1:0";

    private readonly Lock _gate = new();
    private string? _directory;

    /// <summary>Reads the setting before any other configuration, because a configuration file is loaded differently for a temporary node.</summary>
    public void Configure(DEngineOptions options) => options.Temporary = IsRequested();

    /// <summary>Replaces every option through which the node could reach real data, other nodes or a fixed port.</summary>
    public void PostConfigure(string? name, DEngineOptions options)
    {
        options.Temporary |= IsRequested();
        if (!options.Temporary) return;
        if (provider.GetService<IHostEnvironment>()?.IsProduction() == true)
        {
            throw Invalid($"{Key} is not allowed in the Production environment, because a temporary node starts empty and deletes its data. "
                + "Remove the setting, or run the test in another environment, such as Development.");
        }

        options.Cluster = new()
        {
            NodeId = 1,
            ListenAddress = AnyPort,
            InitialCluster = [new() { Id = 1, Address = AnyPort }],
            DbRootDir = CreateDirectoryOnce(),
            AllowedHosts = options.Cluster.AllowedHosts,
        };

        // Durable state machines have their files only with the default storage and persistence, so a test would otherwise run other code than production.
        options.Storage = options.Storage.StateMachine == StateMachineKind.None ? new() { StateMachine = StateMachineKind.None } : new();
        options.Persistence = new();
        options.Monitoring = new() { SlowRequestMs = options.Monitoring.SlowRequestMs, LargeRequestBytes = options.Monitoring.LargeRequestBytes };
        options.Auth = new() { TokenTtlSecs = options.Auth.TokenTtlSecs };
        (options.Tls, options.Backup, options.ConfigurationPath, options.IsIsolated) = (new(), new(), null, true);
    }

    /// <summary>Deletes the directory, if there is one. The node must not be running.</summary>
    public void DeleteData()
    {
        lock (_gate)
        {
            if (Directory.Exists(_directory)) Directory.Delete(_directory, recursive: true);
        }
    }

    public void Dispose() => DeleteData();

    private static OptionsValidationException Invalid(string message) => new(Options.DefaultName, typeof(DEngineOptions), [message]);

    /// <summary>A misspelled value is an error, because the test would otherwise run on the real data.</summary>
    private bool IsRequested() => provider.GetService<IConfiguration>()?[Key] is { Length: > 0 } text
        && (bool.TryParse(text, out bool isRequested) ? isRequested : throw Invalid($"{Key}: found \"{text}\", allowed: true or false"));

    private string CreateDirectoryOnce()
    {
        lock (_gate) return _directory ??= Directory.CreateTempSubdirectory("dengine-temporary-").FullName;
    }
}
