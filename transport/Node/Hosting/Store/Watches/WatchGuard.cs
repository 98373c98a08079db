using DEngine.Core.EventLoop;
using DEngine.Core.Identity;
using DEngine.Core.StateMachine.Access;
using DEngine.Engine;
using DEngine.Protocol.Messages;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>Decides whether this node may go on serving a watch, by what the loop has published. Any thread.</summary>
internal sealed class WatchGuard(NodeLoop loop, NodeCondition condition, MonotonicClock clock, TimeSpan electionTimeoutMax)
{
    /// <summary>Longer than a change of leader takes.</summary>
    public const int UnconfirmedTimeoutsMax = 3;

    /// <summary>A lease is proof enough, and spares the leader a round.</summary>
    private readonly LagProbe _lag = new(
        electionTimeoutMax / 2, electionTimeoutMax * UnconfirmedTimeoutsMax, probe => loop.TrySubmitRead(probe, ReadConsistency.Lease));

    private volatile bool _isStopped;

    public TimeSpan Now => clock.Now;

    public bool IsStopped => _isStopped;

    /// <summary>The state is in doubt, or may be older than one that the node showed before its start.</summary>
    public bool IsHidden => !loop.Admits(ReadConsistency.Eventual);

    /// <summary>Whether <see cref="ThrowIfEnded"/> ends every watch.</summary>
    public bool EndsAll => WhyRefused is not null || IsHidden;

    /// <summary>Whether <see cref="ThrowIfEnded"/> ends the remote watches that are old enough.</summary>
    public bool IsBehind => _lag.IsBehind;

    /// <summary>Another one after each accepted loss; 0 until the cluster is formed.</summary>
    public ulong Branch => loop.Counters.Members.History.Branch;

    /// <summary>Changes with users and roles. Each watch then checks its caller again.</summary>
    public long AccessRevision => loop.Access.Published.Revision;

    public AccessState Rights => loop.Access.Published;

    private string? WhyRefused => _isStopped ? NodeCondition.Stopped : condition.WhyRefused;

    public void Stop() => _isStopped = true;

    public void ThrowIfRefused()
    {
        if (WhyRefused is { } reason) throw new NotReadyException(reason);
    }

    /// <summary>Before each read of a watch, on its reader's task.</summary>
    public void ThrowIfEnded(OpenWatch watch)
    {
        if (watch.Branch == 0) watch.Branch = Branch;
        else if (watch.Branch != Branch || loop.Counters.Standing == DirectoryStanding.Abandoned) throw StoreErrors.HistoryChanged();
        ThrowIfRefused();
        if (IsHidden)
            throw new NotReadyException(
                "This node cannot serve watches until a leader has confirmed that its data is correct and current. Watch on another node, or retry.");
        if (!IsOutdated(watch)) return;
        string why = condition.WhyWaiting ?? "The leader is not responding to it, or its disk or event loop cannot keep up.";
        throw new NotReadyException(
            $"This node has not caught up with a leader for {_lag.Patience.TotalSeconds:0.#} s, and may miss changes. Resume the watch on another node. {why}");
    }

    /// <summary>Whether a watch has waited long enough at a node that is behind, and its caller can go elsewhere or has asked to be told.</summary>
    public bool IsOutdated(OpenWatch watch) => (watch.IsRemote || watch.Request.Options.EndWhenStale) && _lag.HasBeenBehindSince(watch.OpenedAt);

    /// <summary>At each tick of the hub.</summary>
    public void Probe()
    {
        if (_lag.Look(Now) == PostResult.Closed) Stop();
    }
}
