using DEngine.Configuration;
using DEngine.Engine;

namespace DEngine;

/// <summary>
/// A cluster node that runs inside the application's process, with consensus, storage and networking on its own threads. Start it once, use
/// <see cref="Client"/>, and stop it by calling <see cref="StopAsync"/> or by disposing it. All members are thread-safe.
/// </summary>
/// <example>
/// <code>
/// using DEngine;
///
/// await using EmbeddedEngine engine = await EmbeddedEngine.StartInDirectoryAsync("db");
/// await engine.WaitReadyAsync();
/// await engine.Client.PutAsync("greeting", "hello");
/// Console.WriteLine((await engine.Client.GetAsync("greeting"))?.ValueText);
/// </code>
/// </example>
public sealed partial class EmbeddedEngine : IAsyncDisposable, IDisposable
{
    private EmbeddedEngine(NodeParts parts) => Parts = parts;

    /// <summary>Occurs when the leader changes, or when no leader is known anymore.</summary>
    /// <remarks>
    /// Handlers run on a thread pool thread, one change at a time. An exception from a handler is logged and not propagated. When the node stops or fails, the
    /// last change reports that no leader is known. A stopping node waits up to 1 second for the handlers before it transfers leadership.
    /// </remarks>
    public event EventHandler<LeaderChange>? LeaderChanged;

    /// <summary>Gets the ID of this node.</summary>
    public uint NodeId => Parts.View.NodeId;

    /// <summary>Gets the options that the node was started with. Do not modify them.</summary>
    public DEngineOptions Options => Parts.View.Options;

    /// <summary>Gets a client that accesses the replicated key-value store through this node.</summary>
    public IKeyValueClient Client => Parts.Store.Client;

    /// <summary>Gets the current leader as known to this node, or null if no leader is known.</summary>
    public LeaderInfo? Leader => Parts.View.Leader;

    /// <summary>Gets a value indicating whether this node believes that it is the leader. It becomes false as soon as the node stops or fails.</summary>
    public bool IsLeader => Parts.View.IsLeader;

    /// <summary>
    /// Gets, without waiting, whether the cluster recognizes this node as a member and, if not, why (see <see cref="EngineStatus.MembershipState"/>).
    /// Unless the value is "member", an eventually consistent read may return arbitrarily stale data, or no data.
    /// </summary>
    public string MembershipState => Parts.View.Standing;

    /// <summary>Gets the metrics of this node.</summary>
    public EngineMetrics Metrics => Parts.View.Metrics;

    /// <summary>
    /// Gets a stream that yields the current leader, and then every leader change, until the node stops. A slow consumer may miss older changes, but never the
    /// latest one.
    /// </summary>
    public IAsyncEnumerable<LeaderChange> LeaderChanges => Parts.View.LeaderChanges;

    /// <summary>
    /// Gets a stream that yields the committed members, sorted by ID, as soon as this node knows them and then after every membership change, until the node
    /// stops. A slow consumer may miss older changes, but never the latest one.
    /// </summary>
    public IAsyncEnumerable<IReadOnlyList<MemberDescription>> MembershipChanges => Parts.View.MembershipChanges;

    /// <summary>Gets a task that completes when the node has stopped, including after a fatal error.</summary>
    public Task Completion => Parts.Stop.Completion;

    /// <summary>The components that do the work. This class only delegates each call to one of them.</summary>
    internal NodeParts Parts { get; }

    /// <summary>Gets the current status of this node, and its view of the cluster.</summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<EngineStatus> GetStatusAsync(CancellationToken cancellationToken = default) => Parts.View.GetStatusAsync(cancellationToken);

    /// <summary>
    /// Checks whether this node is ready to serve requests. The health check, <c>/readyz</c> and <see cref="WaitReadyAsync"/> all use this check.
    /// </summary>
    /// <remarks>
    /// A node is ready if the cluster recognizes its data directory, it has not lost acknowledged entries, its disk has space at least for deletions, it can
    /// reach a leader, and within 0.6 seconds it applies everything that was committed before this call. A witness has nothing to apply, and is ready whenever
    /// it can vote. A node is not ready while a state machine has halted on it but has kept running on another member, so that a rollout stops at this node.
    /// <see cref="WaitReadyAsync"/> ignores that last condition, so that the application can start and serve its store.
    /// </remarks>
    public Task<Readiness> GetReadinessAsync(CancellationToken cancellationToken = default) => Parts.Readiness.GetReadinessAsync(cancellationToken);

    /// <summary>Waits until the node is ready to serve requests (see <see cref="GetReadinessAsync"/>), however long it takes to catch up.</summary>
    /// <returns>The current leader.</returns>
    /// <exception cref="NotReadyException">The node is stopping or has stopped.</exception>
    /// <exception cref="OperationCanceledException">The wait was canceled. The message says what the node was waiting for.</exception>
    public Task<LeaderInfo> WaitReadyAsync(CancellationToken cancellationToken = default) => Parts.Readiness.WaitReadyAsync(cancellationToken);

    /// <summary>Stops the node gracefully. It is safe to call this method more than once; later calls wait for the same shutdown.</summary>
    /// <remarks>
    /// The node stops its leader services, stops reporting itself as the leader, stops accepting connections, responds to pending requests, transfers
    /// leadership, waits for the disk, and closes everything. This usually takes a few hundred milliseconds, and at most about 30 seconds, because each step
    /// has its own timeout. If the disk or a call into a state machine hangs, the node logs it and abandons that thread. The node then acknowledges nothing
    /// more, and its data directory stays locked until the thread returns or the process exits.
    /// </remarks>
    /// <param name="cancellationToken">A token that cancels the wait, but not the shutdown.</param>
    public Task StopAsync(CancellationToken cancellationToken = default)
    {
        Parts.Stop.Request();
        return Completion.WaitAsync(cancellationToken);
    }

    /// <summary>Stops the node gracefully, as <see cref="StopAsync"/> does. It is safe to call this method more than once.</summary>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>
    /// Stops the node gracefully, and blocks until it has stopped. Use this where asynchronous disposal is not available. It is safe to call from a
    /// <see cref="LeaderChanged"/> handler.
    /// </summary>
    public void Dispose() => StopAsync().GetAwaiter().GetResult();
}
