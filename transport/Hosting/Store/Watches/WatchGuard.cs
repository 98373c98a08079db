using DEngine.Core.Identity;
using DEngine.Engine;
using DEngine.Protocol.Messages;
using DEngine.Runtime.EventLoop;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>Decides whether this node may go on serving a watch, by what the loop has published. Any thread.</summary>
internal sealed class WatchGuard(NodeLoop loop, NodeCondition condition, MonotonicClock clock, TimeSpan electionTimeoutMax)
{
    private const int LeaderlessTimeoutsMax = 3;

    private volatile bool _isStopped;
    private long _leaderHeardAtTicks;
    private TimeSpan _askedAt;
    private Task _asking = Task.CompletedTask;

    public TimeSpan Now => clock.Now;

    public bool IsStopped => _isStopped;

    /// <summary>The state is in doubt, or may be older than one that the node showed before its start.</summary>
    public bool IsHidden => !loop.Admits(ReadConsistency.Eventual);

    /// <summary>Whether <see cref="ThrowIfEnded"/> ends every watch.</summary>
    public bool EndsAll => WhyRefused is not null || IsHidden;

    /// <summary>Whether <see cref="ThrowIfEnded"/> ends the remote watches that are old enough.</summary>
    public bool IsLeaderless => Now - new TimeSpan(Volatile.Read(ref _leaderHeardAtTicks)) > LeaderPatience;

    /// <summary>Another one after each accepted loss; 0 until the cluster is formed.</summary>
    public ulong Branch => loop.Counters.Members.History.Branch;

    /// <summary>Changes with users and roles. Each watch then checks its caller again.</summary>
    public long AccessRevision => loop.Access.Published.Revision;

    private string? WhyRefused => _isStopped ? NodeCondition.Stopped : condition.WhyRefused;

    private TimeSpan LeaderPatience => electionTimeoutMax * LeaderlessTimeoutsMax;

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
        if (IsHidden) throw new NotReadyException("This node does not show its state until a leader has confirmed it. Watch at another node, or try again.");
        if (watch.IsRemote && IsLeaderless && Now - watch.OpenedAt > LeaderPatience)
            throw new NotReadyException($"This node has not heard from a leader for {LeaderPatience.TotalSeconds:0.#} s, and may miss changes. Resume the watch at another node.");
    }

    /// <summary>
    /// Asks the loop now and then whether it hears a leader. The leader that the node knows would not do: a learner that is cut off goes on knowing its last one.
    /// The dispatcher only.
    /// </summary>
    public void ListenForLeader()
    {
        if (!_asking.IsCompleted || Now - _askedAt < electionTimeoutMax / 2) return;
        _askedAt = Now;
        _asking = AskAsync();
    }

    private async Task AskAsync()
    {
        try
        {
            if (await loop.CallAsync(static (node, _) => node.Raft.ProtectsLeader()).ConfigureAwait(false)) Volatile.Write(ref _leaderHeardAtTicks, Now.Ticks);
        }
        catch (ObjectDisposedException)
        {
            Stop();
        }
    }
}
