using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// The cluster's elapsed time, with which a leader stamps its entries. This clock takes its time from the leader that wrote the last entry of this
/// node's log, and advances with the node's own monotonic clock, so it does not depend on any machine's date. Some elapsed time can go uncounted at a
/// change of leader, so the clocks of two leaders may differ. This clock therefore follows no other leader, because catching up with one that is
/// ahead would be a jump that fires timers early (L4). The time never decreases along a log (L1).
/// </summary>
/// <param name="start">The monotonic time at which the node started.</param>
internal sealed class ClusterClock(TimeSpan start)
{
    private TimeSpan _receivedAt = start;

    /// <summary>The term of the leader that is followed.</summary>
    public long Term { get; private set; }

    /// <summary>The latest time that this leader is known to have reached.</summary>
    public TimeSpan Newest { get; private set; }

    /// <summary>Adopts the time in an entry or a heartbeat from the term of the log's last entry. Migrated entries have no time, and are ignored.</summary>
    public void Follow(long term, TimeSpan stamp, TimeSpan now)
    {
        if (stamp == TimeSpan.Zero || (term == Term && stamp <= Newest)) return;
        Term = term;
        Set(stamp, now);
    }

    /// <summary>Adopts the time that a voter has received from a term's leader. That may have been long ago, so it never sets this clock back.</summary>
    public void OnVoter(long term, TimeSpan time, TimeSpan now)
    {
        if (term == Term && time > Stamp(now)) Set(time, now);
    }

    /// <summary>The time to stamp the next entry with, in whole milliseconds.</summary>
    public TimeSpan Stamp(TimeSpan now)
    {
        Invariant.Holds(now >= _receivedAt, "the monotonic clock never goes backward", now, _receivedAt);
        TimeSpan passed = now - _receivedAt;
        TimeSpan stamp = Newest + new TimeSpan(passed.Ticks - (passed.Ticks % TimeSpan.TicksPerMillisecond));

        // A faulty machine may have advanced the time to its maximum. The time then stops there, and the cluster keeps running.
        return stamp < EntryStamp.TimeMax ? stamp : EntryStamp.TimeMax;
    }

    private void Set(TimeSpan time, TimeSpan now)
    {
        // If the time equals this node's own stamp, the fraction of a millisecond that was rounded off counts toward the next stamp.
        _receivedAt = time == Stamp(now) ? _receivedAt + (time - Newest) : now;
        Newest = time;
    }
}
