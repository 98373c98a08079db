using System.Net.Sockets;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine;
using DEngine.Engine;
using DEngine.Network;
using DEngine.Network.Tls;
using DEngine.Protocol.Identity;
using DEngine.Storage.Archive;
using Microsoft.Extensions.Logging;

namespace DEngine;

/// <summary>Holds what the application provides to an embedded node in addition to its options, such as state machines, handlers and logging.</summary>
public sealed record EngineServices
{
    /// <summary>
    /// Gets or initializes the factories of the application's state machines, by name. Each factory creates a new, empty state machine, which the engine
    /// disposes. See docs/guides/state-machines.md.
    /// </summary>
    /// <remarks>
    /// A name consists of 1 to 64 letters, digits, '_', '-' and '.'. Names are stored in the log, so they must be the same on every node, and must never
    /// change.
    /// </remarks>
    public IDictionary<string, Func<IStateMachine>> StateMachines { get; init; } = new Dictionary<string, Func<IStateMachine>>();

    /// <summary>Gets or initializes the event handlers and the size limit of stored events, by state machine name. See docs/guides/services.md.</summary>
    public IDictionary<string, StoredEventOptions> Events { get; init; } = new Dictionary<string, StoredEventOptions>();

    /// <summary>
    /// Gets or initializes the handlers of external calls (a service's requests to other systems), by service name. See docs/guides/calls.md.
    /// </summary>
    public IDictionary<string, CallHandlers> Calls { get; init; } = new Dictionary<string, CallHandlers>();

    /// <summary>How long to wait for handlers to stop. A host sets it to its <see cref="LeaderServiceOptions.StopTimeout"/>.</summary>
    internal TimeSpan HandlerStopTimeout { get; init; } = new LeaderServiceOptions().StopTimeout;

    /// <summary>
    /// Gets or initializes a factory for custom storage of the log, term and vote, or null to use the storage that the setting <c>storage.log</c> selects. See
    /// docs/guides/own-log.md.
    /// </summary>
    /// <remarks>
    /// The factory is called at each startup, and returns a storage that has not been opened yet. The engine disposes it. The node's identity and snapshots
    /// stay in the data directory.
    /// </remarks>
    public Func<LogStorageContext, ILogStorage>? LogStorage { get; init; }

    /// <summary>
    /// Gets or initializes the logger factory that the engine logs to. If it is null, a node added with <c>AddDEngine</c> uses the host's logger factory, and
    /// any other node does not log.
    /// </summary>
    public ILoggerFactory? LoggerFactory { get; init; }

    /// <summary>
    /// Gets or initializes a callback that takes over plain HTTP connections to the node's port, or null to reject HTTP. The callback receives a socket from
    /// which nothing has been read, and returns false to have it closed. It never receives TLS connections.
    /// </summary>
    public Func<Socket, bool>? HttpConnections { get; init; }

    /// <summary>A callback that takes over HTTP connections inside TLS, as <see cref="HttpConnections"/> does for plain ones.</summary>
    internal Func<TlsConnection, bool>? HttpsConnections { get; init; }

    /// <summary>Whether HTTP connections inside TLS may use HTTP/2.</summary>
    internal bool ServesHttp2 { get; init; }

    /// <summary>
    /// Gets or initializes a callback that is invoked once on a fatal error, such as a violated invariant or a disk failure. The node stops automatically, and
    /// the process must then exit, because its memory may no longer match the disk. If this is null, the error is logged and the process is terminated
    /// immediately with <c>Environment.FailFast</c>.
    /// </summary>
    public Action<Exception>? OnFatal { get; init; }

    /// <summary>Creates the node's HTTP API. It is set by the DEngine.AspNetCore package, and replaces <see cref="HttpConnections"/>.</summary>
    internal HttpApiFactory? HttpApi { get; init; }

    /// <summary>
    /// The startup progress, which the health checks report. It is set together with the node's own HTTP API, and the node's port then serves those health
    /// checks during startup too.
    /// </summary>
    internal StartupProgress? Progress { get; init; }

    /// <summary>Tracks the running calls into the application's state machines. It is null if these services belong to a tool instead of a node.</summary>
    internal DEngine.StateMachines.RunningCalls? RunningCalls { get; init; }

    /// <summary>A callback that receives the node's components before its port accepts the connections that have waited for startup.</summary>
    internal Action<Engine.NodeParts>? OnOpened { get; init; }

    /// <summary>
    /// Opens an archive in S3. It is set by the DEngine.S3 package, and throws <see cref="ArgumentException"/> for an address that it cannot use.
    /// </summary>
    internal Func<string, IArchive>? OpenS3 { get; init; }

    /// <summary>
    /// The sockets that the host has opened for clients, which replace <c>listen_address</c>. The node then has no port for peers, and accepts none.
    /// </summary>
    internal Listeners? ClientListeners { get; init; }

    /// <summary>The content root of the host that runs the node. Null if there is no host.</summary>
    internal string? ContentRoot { get; init; }

    /// <summary>Whether the node is the only user of the process's heap. The standalone server sets this, because it hosts no application.</summary>
    internal bool OwnsProcess { get; init; }

    /// <summary>Whether the node is a pod of the Helm chart. See <see cref="Archive.ArchiveStartupCheck"/>.</summary>
    internal bool IsInHelmChart { get; init; }

    /// <summary>Whether the node belongs to a temporary cluster. Its empty data directory is then new, so it does not wait for former peers.</summary>
    internal bool IsTemporary { get; init; }

    /// <summary>The highest feature level that the node announces and reads. Tests lower it to make the node behave like an older release.</summary>
    internal FeatureLevel KnownLevel { get; init; } = FeatureLevel.Newest;

    /// <summary>Identifies the machine's current boot, which memory-first persistence relies on. Tests change it to simulate a power failure.</summary>
    internal long MachineRun { get; init; } = DEngine.Engine.MachineBoot.Id;

    /// <summary>
    /// How long a stopping leader waits for the handlers of its last leader change, and then for its successor. Tests increase it, because they may run on a
    /// busy machine.
    /// </summary>
    internal TimeSpan HandOverTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Gets or initializes how long a request to this node, such as a read, a write or a membership change, may take. It must be greater than zero, or
    /// infinite. The default is 5 seconds.
    /// </summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(5);
}
