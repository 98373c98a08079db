using DEngine.Archive;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Directories;
using DEngine.Engine;
using DEngine.Etcd;
using DEngine.Server.CommandLine;
using DEngine.Server.CommandLine.AsEtcd;
using DEngine.Server.Http;
using DEngine.Server.Logging;
using DEngine.Storage.Identity;

namespace DEngine.Server.Running;

/// <summary>
/// Runs one node as a process, from startup to a clean shutdown. It hosts the engine, HTTP on the engine's port, metrics on their own port, and the text log.
/// </summary>
internal sealed partial class NodeProcess(ConfigurationResult configuration, DEngineOptions options, Terminal terminal, LogLevel level)
{
    /// <summary>
    /// The Helm chart sets this variable to "strict". It is not a configuration setting, because the chart may run an older image, which would reject an
    /// unknown setting. Tests set it to "temporary", which has the effect of <see cref="IsTemporary"/>.
    /// </summary>
    private const string FirstStartVariable = "DENGINE_FIRST_START";

    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(5);
    private readonly TaskCompletionSource<Exception> _fatal = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Formats a configuration error that is detected only at startup, such as a port that is in use.</summary>
    public Func<ConfigurationMistake, string> Describe { get; init; } = error => error.ToString();

    /// <inheritdoc cref="EngineServices.IsTemporary"/>
    public bool IsTemporary { get; init; }

    /// <summary>Produces the text that is printed when the node first becomes ready. If null, nothing is printed.</summary>
    public Func<string>? ReadyMessage { get; init; }

    /// <summary>
    /// The sockets on which the node listens when it runs under the name etcd, instead of the addresses in the options. The node then writes no log file. If
    /// null, the node opens its own ports.
    /// </summary>
    public EtcdSockets? Sockets { get; init; }

    /// <summary>Runs the node until a stop signal arrives or the engine has to stop.</summary>
    /// <returns>The process's exit code.</returns>
    public async Task<int> RunAsync()
    {
        using FatalExit exit = new();
        using StopSignal signal = new();
        using LineWriter lines = new(terminal.Out, Sockets is null ? Path.Combine(options.Cluster.LogDir, $"{options.Cluster.NodeId}", "d.log") : null);
        using LoggerFactory loggers = new([new NodeLogProvider(lines, level)], new LoggerFilterOptions { MinLevel = LogLevel.Trace });
        ILogger log = loggers.CreateLogger(NodeLogProvider.NodeCategory);
        try
        {
            return await RunAsync(signal, exit, loggers, log).ConfigureAwait(false);
        }
        catch (ConfigurationException e)
        {
            foreach (ConfigurationMistake error in e.Errors)
                terminal.Error.WriteLine(Describe(error));

            // A missing address is reported as fatal, because a service manager does not restart a node that exits with a usage error.
            return EnginePorts.IsAddressMissing(e) ? ExitCode.Fatal : ExitCode.UsageError;
        }
        catch (IOException e) when (e is WrongDirectoryException or UnusableDirectoryException or StartupRejectedException)
        {
            LogRefused(log, options.Cluster.NodeId, e.Message);
            return ExitCode.UsageError;
        }
        catch (Exception e)
        {
            exit.Arm();
            LogFatal(log, Reason(e));
            return ExitCode.Fatal;
        }
    }

    private async Task<int> RunAsync(StopSignal signal, FatalExit exit, LoggerFactory loggers, ILogger log)
    {
        using IDisposable? traces = TraceExport.Start(options.Cluster.NodeId, log);
        using PortReservation? reserved = PortReservation.ResolveListenAddress(options.Cluster);
        await using NodeHttp http = await NodeHttp.StartAsync(options, loggers, log, OnFatal, EtcdApi.Create, Sockets?.Monitoring).ConfigureAwait(false);
        using UnhandledExceptions unhandled = new(OnFatal);
        using GarbageLimit garbage = new();
        EngineServices services = new EngineServices().WithS3() with
        {
            OwnsProcess = true,
            IsInHelmChart = terminal.Variable(FirstStartVariable) == "strict",
            IsTemporary = IsTemporary || terminal.Variable(FirstStartVariable) == "temporary",
            ClientListeners = Sockets?.Clients,
            LoggerFactory = loggers,
            HttpConnections = http.Offer,
            HttpsConnections = http.Offer,
            ServesHttp2 = http.ServesHttp2,
            Progress = http.Progress,
            OnOpened = http.Attach,
            OnFatal = OnFatal,
        };

        EmbeddedEngine engine = await EmbeddedEngine.StartAsync(configuration with { Notices = [] }, services).ConfigureAwait(false);
        string scheme = options.UsesTls ? "https" : "http";
        if (Sockets is null)
            LogStart(log, options.Cluster.NodeId, options.Cluster.ListenAddress, scheme, EngineStorage.DirectoryOf(options), options.Persistence.Strategy);
        else
            LogStartAsEtcd(log, string.Join(", ", Sockets.ClientUrls), EngineStorage.DirectoryOf(options), options.Persistence.Strategy);
        foreach (string notice in Gather(configuration.Notices))
            LogNotice(log, notice);

        Task<Task> ending = Task.WhenAny(signal.Arrived, _fatal.Task);
        ServiceNotifier? manager = ServiceNotifier.FromEnvironment(terminal.Variable, log);
        if (manager is not null) await manager.ReportStartAsync(engine, ending).ConfigureAwait(false);
        if (ReadyMessage is not null
            && await Task.WhenAny(ending, engine.WaitReadyAsync()).ConfigureAwait(false) is { IsCompletedSuccessfully: true } && !ending.IsCompleted)
            terminal.Out.WriteLine(ReadyMessage());
        Task ended = await ending.ConfigureAwait(false);
        manager?.ReportStop();
        if (ended == _fatal.Task)
        {
            LogFatal(log, Reason(await _fatal.Task.ConfigureAwait(false)));
            http.SetStopping();
            await engine.StopAsync().WaitAsync(StopTime).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return ExitCode.Fatal;
        }

        await StopAsync(engine, http, log).ConfigureAwait(false);
        return ExitCode.Done;

        // Every unexpected exception ends here, from the engine or from any other thread. The first one stops the node.
        void OnFatal(Exception error)
        {
            exit.Arm();
            _ = _fatal.TrySetResult(error);
        }
    }

    /// <summary>
    /// Shuts the node down in order: requests in progress complete while the engine still runs, then leadership is handed over, and then the engine stops.
    /// </summary>
    private async Task StopAsync(EmbeddedEngine engine, NodeHttp http, ILogger log)
    {
        using CancellationTokenSource enough = new(StopTime);
        try
        {
            await engine.Parts.Lifetime.StopAcceptingAsync().ConfigureAwait(false);
            await http.DrainAsync().ConfigureAwait(false);
            await engine.StopAsync(enough.Token).WaitAsync(StopTime).ConfigureAwait(false);
            await engine.DisposeAsync().AsTask().WaitAsync(StopTime).ConfigureAwait(false);
            LogStopped(log, options.Cluster.NodeId);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            LogStopSlow(log, options.Cluster.NodeId, StopTime.TotalSeconds);
        }
    }

    /// <summary>Merges the notices that say the same about different fields into one line.</summary>
    internal static IEnumerable<string> Gather(IEnumerable<string> notices) => notices
        .Select(notice => notice.Split(": ", 2))
        .GroupBy(parts => parts[^1])
        .Select(same => same.First().Length == 1 ? same.Key : $"{string.Join(", ", same.Select(parts => parts[0]))}: {same.Key}");

    private static string Reason(Exception e) => $"{e.GetType().Name}: {e.Message.ReplaceLineEndings(" ")}";

    [LoggerMessage(Level = LogLevel.Information,
        Message = "node {Node} listens on {Address} for peers, clients and HTTP ({Scheme}://{Address}); data in {Directory}; persistence {Strategy}")]
    private static partial void LogStart(ILogger logger, uint node, string address, string scheme, string directory, PersistenceStrategy strategy);

    [LoggerMessage(Level = LogLevel.Information,
        Message = "DEngine serves etcd clients on {Urls}, as a single member; data in {Directory}; persistence {Strategy}")]
    private static partial void LogStartAsEtcd(ILogger logger, string urls, string directory, PersistenceStrategy strategy);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Notice}")]
    private static partial void LogNotice(ILogger logger, string notice);

    [LoggerMessage(Level = LogLevel.Information, Message = "node {Node} stopped")]
    private static partial void LogStopped(ILogger logger, uint node);

    [LoggerMessage(Level = LogLevel.Warning, Message = "node {Node} did not stop within {Seconds} s and is being terminated; no acknowledged writes are lost")]
    private static partial void LogStopSlow(ILogger logger, uint node, double seconds);

    [LoggerMessage(Level = LogLevel.Critical, Message = "node {Node} failed to start: {Reason}")]
    private static partial void LogRefused(ILogger logger, uint node, string reason);

    [LoggerMessage(Level = LogLevel.Critical, Message = "this node has to stop: {Reason}")]
    private static partial void LogFatal(ILogger logger, string reason);
}
