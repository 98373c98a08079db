using DEngine.Core.EventLoop;
using DEngine.Core.Identity;
using DEngine.Core.StateMachine.Access;
using DEngine.Engine;
using DEngine.Protocol.Messages;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>Decides whether this node may continue to serve a watch, based on what the event loop has published. Thread-safe.</summary>
internal sealed class WatchGuard(NodeLoop loop, NodeCondition condition, MonotonicClock clock, TimeSpan electionTimeoutMax)
{
    /// <summary>The number of election timeouts for which the node may fail to confirm a read. This is longer than a leader change takes.</summary>
    public const int UnconfirmedTimeoutsMax = 3;

    /// <summary>Probes with lease reads, because a lease is sufficient proof and saves the leader a confirmation round.</summary>
    private readonly LagProbe _lag = new(
        electionTimeoutMax / 2, electionTimeoutMax * UnconfirmedTimeoutsMax, probe => loop.TrySubmitRead(probe, ReadConsistency.Lease));

    private volatile bool _isStopped;

    public TimeSpan Now => clock.Now;

    public bool IsStopped => _isStopped;

    /// <summary>
    /// Whether the state must not be served, because it has an unresolved digest mismatch, or may be older than a state that the node served before its
    /// startup.
    /// </summary>
    public bool IsHidden => !loop.Admits(ReadConsistency.Eventual);

    /// <summary>Whether <see cref="ThrowIfEnded"/> ends every watch.</summary>
    public bool EndsAll => WhyRejected is not null || IsHidden;

    /// <summary>Whether <see cref="ThrowIfEnded"/> ends the remote watches that are old enough.</summary>
    public bool IsBehind => _lag.IsBehind;

    /// <summary>The current branch, which is an ID that changes with each accepted data loss. It is 0 until the cluster is formed.</summary>
    public ulong Branch => loop.Counters.Members.History.Branch;

    /// <summary>A revision that changes whenever users or roles change. Each watch then authorizes its caller again.</summary>
    public long AccessRevision => loop.Access.Published.Revision;

    public AccessState AccessState => loop.Access.Published;

    private string? WhyRejected => _isStopped ? NodeCondition.Stopped : condition.WhyRejected;

    public void Stop() => _isStopped = true;

    public void ThrowIfRejected()
    {
        if (WhyRejected is { } reason) throw new NotReadyException(reason);
    }

    /// <summary>Throws if the watch must end. Called before each read of a watch, on its reader's task.</summary>
    public void ThrowIfEnded(OpenWatch watch)
    {
        if (watch.Branch == 0) watch.Branch = Branch;
        else if (watch.Branch != Branch || loop.Counters.Standing == DirectoryStatus.Abandoned) throw StoreErrors.HistoryChanged();
        ThrowIfRejected();
        if (IsHidden)
            throw new NotReadyException(
                "This node cannot serve watches until a leader has confirmed that its data is correct and current. Watch on another node, or retry.");
        if (!IsOutdated(watch)) return;
        string why = condition.WhyWaiting ?? "The leader is not responding to it, or its disk or event loop cannot keep up.";
        throw new NotReadyException(
            $"This node has not caught up with a leader for {_lag.LagThreshold.TotalSeconds:0.#} s, and may miss changes. Resume the watch on another node. "
                + $"{why}");
    }

    /// <summary>
    /// Returns whether a watch has waited long enough on a node that is behind, and its caller can use another node or has asked to be notified.
    /// </summary>
    public bool IsOutdated(OpenWatch watch) => (watch.IsRemote || watch.Request.Options.EndWhenStale) && _lag.HasBeenBehindSince(watch.OpenedAt);

    /// <summary>Checks whether the node is behind. Called on each tick of the hub.</summary>
    public void Probe()
    {
        if (_lag.Check(Now) == PostResult.Closed) Stop();
    }
}
