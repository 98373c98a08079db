using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// The cluster's time. A leader stamps entries with it, so that leases and expiry are the same on every replica. It follows the newest stamp
/// that is known here and goes on by the node's own monotonic clock, so it does not depend on the date of any machine. It never goes back, and runs on without
/// a leader, but not while all nodes are stopped (L1).
/// </summary>
/// <param name="start">The monotonic instant of the node's start.</param>
internal sealed class ClusterClock(TimeSpan start)
{
    private TimeSpan _newest;
    private TimeSpan _heardAt = start;

    /// <summary>An entry with this stamp is in the log, or was; older ones are no news.</summary>
    public void Follow(TimeSpan stamp, TimeSpan now)
    {
        if (stamp <= _newest) return;

        // What of this node's own stamp was less than a millisecond counts for the next one.
        _heardAt = stamp == Stamp(now) ? _heardAt + (stamp - _newest) : now;
        _newest = stamp;
    }

    /// <summary>The time to stamp the next entry with, in whole milliseconds.</summary>
    public TimeSpan Stamp(TimeSpan now)
    {
        Invariant.Holds(now >= _heardAt, "the monotonic clock does not go back", now, _heardAt);
        TimeSpan passed = now - _heardAt;
        TimeSpan stamp = _newest + new TimeSpan(passed.Ticks - (passed.Ticks % TimeSpan.TicksPerMillisecond));

        // A machine at fault may have taken the time to its end. It stands still there, and the cluster goes on.
        return stamp < EntryStamp.TimeMax ? stamp : EntryStamp.TimeMax;
    }
}
