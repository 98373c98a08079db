using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// The cluster's elapsed time, with which a leader stamps its entries. It follows the leader that wrote the last entry of this node's log, and goes on by the
/// node's own monotonic clock, so it does not depend on the date of any machine. It follows no other leader: that one may have lost less time, and to catch up
/// with it would be a jump, which fires timers early (L4). Along a log it never goes back (L1).
/// </summary>
/// <param name="start">The monotonic instant of the node's start.</param>
internal sealed class ClusterClock(TimeSpan start)
{
    private TimeSpan _heardAt = start;

    /// <summary>The term of the leader that is followed.</summary>
    public long Term { get; private set; }

    /// <summary>The latest time that this leader is known to have reached.</summary>
    public TimeSpan Newest { get; private set; }

    /// <summary>An entry or a heartbeat of the term with which the log ends has this time. Migrated entries have none, and say nothing.</summary>
    public void Follow(long term, TimeSpan stamp, TimeSpan now)
    {
        if (stamp == TimeSpan.Zero || (term == Term && stamp <= Newest)) return;
        Term = term;
        Set(stamp, now);
    }

    /// <summary>A voter has heard this time from the leader of a term. That may be long ago, so it never sets this clock back.</summary>
    public void OnVoter(long term, TimeSpan time, TimeSpan now)
    {
        if (term == Term && time > Stamp(now)) Set(time, now);
    }

    /// <summary>The time to stamp the next entry with, in whole milliseconds.</summary>
    public TimeSpan Stamp(TimeSpan now)
    {
        Invariant.Holds(now >= _heardAt, "the monotonic clock does not go back", now, _heardAt);
        TimeSpan passed = now - _heardAt;
        TimeSpan stamp = Newest + new TimeSpan(passed.Ticks - (passed.Ticks % TimeSpan.TicksPerMillisecond));

        // A machine at fault may have taken the time to its end. It stands still there, and the cluster goes on.
        return stamp < EntryStamp.TimeMax ? stamp : EntryStamp.TimeMax;
    }

    private void Set(TimeSpan time, TimeSpan now)
    {
        // What of this node's own stamp was less than a millisecond counts for the next one.
        _heardAt = time == Stamp(now) ? _heardAt + (time - Newest) : now;
        Newest = time;
    }
}
