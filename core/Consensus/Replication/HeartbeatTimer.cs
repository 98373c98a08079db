using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// When a leader's next heartbeat is due. The first is due one interval after the election, because the term's first entry announces the leader.
/// </summary>
internal sealed class HeartbeatTimer(TimeSpan interval, TimeSpan electedAt)
{
    public TimeSpan Deadline { get; private set; } = electedAt + interval;

    /// <summary>
    /// Schedules the next heartbeat after one has been sent. The new deadline is measured from the previous deadline, not from now, so that late passes do not
    /// delay all later heartbeats. After a long pause, the schedule restarts from now (BUGS V6).
    /// </summary>
    public void Advance(TimeSpan now)
    {
        Invariant.Holds(now >= Deadline, "a heartbeat is not sent before it is due", now, Deadline);
        Deadline += interval;
        if (Deadline <= now) Deadline = now + interval;
        Invariant.Holds(Deadline > now, "the next heartbeat is in the future (S4)", Deadline, now);
    }

    /// <summary>Makes the next heartbeat due no later than the given time.</summary>
    public void ScheduleNoLaterThan(TimeSpan latest)
    {
        if (latest < Deadline) Deadline = latest;
    }
}
