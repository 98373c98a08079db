using DEngine.Configuration;
using DEngine.Engine;

namespace DEngine;

/// <summary>
/// One node of a cluster inside the application's process: consensus, storage and network on threads of their own. Any thread may call it. Start it
/// once, use <see cref="Client"/>, stop it with <see cref="StopAsync"/> or by disposing of it.
/// </summary>
public sealed partial class EmbeddedEngine : IAsyncDisposable, IDisposable
{
    private EmbeddedEngine(NodeParts parts) => Parts = parts;

    /// <summary>
    /// Another node leads, or none is known any more. Raised on a thread of the pool, one change at a time; an exception of a handler is logged and goes no
    /// further. When the node stops or fails, the last change says that no leader is known; a stop waits for its handlers, 1 s at most, before it hands
    /// leadership over.
    /// </summary>
    public event EventHandler<LeaderChange>? LeaderChanged;

    /// <summary>This node's number.</summary>
    public uint NodeId => Parts.View.NodeId;

    /// <summary>What the node was started with. Read only.</summary>
    public DEngineOptions Options => Parts.View.Options;

    /// <summary>The replicated store, through this node.</summary>
    public IKeyValueClient Client => Parts.Store.Client;

    /// <summary>The leader as this node knows it, or null.</summary>
    public LeaderInfo? Leader => Parts.View.Leader;

    /// <summary>Whether this node leads, as far as it knows. False as soon as it stops or fails.</summary>
    public bool IsLeader => Parts.View.IsLeader;

    /// <summary>As <see cref="EngineStatus.Standing"/>, without waiting. Unless it is "member", an eventual read may show data of any age, or none.</summary>
    public string Standing => Parts.View.Standing;

    /// <summary>Numbers about this node.</summary>
    public EngineMetrics Metrics => Parts.View.Metrics;

    /// <summary>
    /// The leader now, then every change of it. A watcher that does not keep up misses older changes, never the newest. Ends when the node stops.
    /// </summary>
    public IAsyncEnumerable<LeaderChange> LeaderChanges => Parts.View.LeaderChanges;

    /// <summary>The committed members in order of id, as soon as this node knows any, then after every change. Else as <see cref="LeaderChanges"/>.</summary>
    public IAsyncEnumerable<IReadOnlyList<MemberDescription>> MembershipChanges => Parts.View.MembershipChanges;

    /// <summary>Completes when the node has stopped, by itself for a fatal reason included.</summary>
    public Task Completion => Parts.Stop.Completion;

    /// <summary>They do the work. This class only hands each call to its part.</summary>
    internal NodeParts Parts { get; }

    /// <summary>The node and its cluster as it sees them now.</summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public Task<EngineStatus> GetStatusAsync(CancellationToken cancellationToken = default) => Parts.View.GetStatusAsync(cancellationToken);

    /// <summary>
    /// Whether this node serves: its directory counts, it lacks nothing, its disk takes deletions at least, it reaches a leader, and what was committed when this was
    /// called is applied here within 0.6 s. Health checks, <c>/readyz</c> and <see cref="WaitReadyAsync"/> all ask this.
    /// A node is not ready either while it halts a state machine that another member has run all along, so that a rollout stops there.
    /// <see cref="WaitReadyAsync"/> does not wait for that, so the application can start and serve its store.
    /// A witness has nothing to apply: it is ready while it can vote.
    /// </summary>
    public Task<Readiness> GetReadinessAsync(CancellationToken cancellationToken = default) => Parts.Readiness.GetReadinessAsync(cancellationToken);

    /// <summary>
    /// Waits until the node is ready (<see cref="GetReadinessAsync"/>), however long it takes to catch up.
    /// </summary>
    /// <returns>The leader.</returns>
    /// <exception cref="NotReadyException">The node is stopping or has stopped.</exception>
    /// <exception cref="OperationCanceledException">Cancelled before; the message says what the node was waiting for.</exception>
    public Task<LeaderInfo> WaitReadyAsync(CancellationToken cancellationToken = default) => Parts.Readiness.WaitReadyAsync(cancellationToken);

    /// <summary>
    /// Stops the node in good order: ends its leader services, leads no more as far as the application sees, takes no more connections, answers what waits, hands
    /// leadership over, waits for the disk, closes everything. Safe to call again; later calls wait for the first.
    /// </summary>
    /// <remarks>
    /// It always ends: after a few hundred milliseconds as a rule, after half a minute at most, each part having a limit of its own. If the disk or a call of a
    /// state machine hangs, the log names it, its thread is left behind, and the data directory stays locked until it returns or the process ends. Nothing is
    /// acknowledged any more then.
    /// </remarks>
    /// <param name="cancellationToken">Stops the waiting, not the stop.</param>
    public Task StopAsync(CancellationToken cancellationToken = default)
    {
        Parts.Stop.Request();
        return Completion.WaitAsync(cancellationToken);
    }

    /// <inheritdoc cref="StopAsync"/>
    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>
    /// The same, for containers that dispose of nothing asynchronously. Blocks until the node has stopped. Handlers of <see cref="LeaderChanged"/> may call it.
    /// </summary>
    public void Dispose() => StopAsync().GetAwaiter().GetResult();
}
