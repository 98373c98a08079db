using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// Tracks the wall clocks that the other members have reported to a candidate or a leader, and computes the date on which the voters agree (L5).
/// </summary>
internal sealed class VoterDates
{
    /// <summary>The number of voters that it takes for correct clocks to outvote a wrong one. With fewer, only a recorded date can do that.</summary>
    private const int OutvotingVotersMin = 3;

    private readonly List<Reading> _readings = [];
    private readonly List<long> _dates = [];

    /// <summary>Whether the date depends on the clock of a voter that has not reported it yet.</summary>
    public bool LacksVoter(ReadOnlySpan<NodeId> voters, NodeId self)
    {
        foreach (NodeId voter in voters)
        {
            if (voter != self && IndexOf(voter) < 0) return voters.Length >= OutvotingVotersMin;
        }

        return false;
    }

    /// <summary>Records a member's clock, which the member read at some time between <paramref name="askedAt"/> and <paramref name="now"/>.</summary>
    /// <returns>Whether this is the first reading of that member.</returns>
    public bool OnDateReceived(NodeId member, long dateMs, TimeSpan askedAt, TimeSpan now)
    {
        var reading = new Reading(member, dateMs, askedAt, now);
        int index = IndexOf(member);
        if (index < 0) _readings.Add(reading);
        else if (askedAt >= _readings[index].AskedAt) _readings[index] = reading;
        return index < 0;
    }

    public void Clear() => _readings.Clear();

    /// <summary>
    /// Returns the median of the voters' clocks. Wherever the readings leave a choice, the date nearest to the recorded one is used: within the round trip of a
    /// reading, for a voter that has not reported, and between the two middle clocks of an even number of voters. So a slow response does not move the date.
    /// Neither does one wrong clock while another voter is down or being replaced, because the wrong clock is not the median of itself, a correct clock and the
    /// recorded date.
    /// </summary>
    /// <param name="voters">The voters whose clocks count.</param>
    /// <param name="self">This node.</param>
    /// <param name="ownMs">This node's wall clock, or null if it has none.</param>
    /// <param name="recordedMs">The current date according to the log, or null if the log has recorded none.</param>
    /// <param name="now">The current monotonic time.</param>
    /// <returns>The agreed date, or null if there is neither a clock nor a recorded date.</returns>
    public long? Agree(ReadOnlySpan<NodeId> voters, NodeId self, long? ownMs, long? recordedMs, TimeSpan now)
    {
        long? preferredMs = recordedMs ?? ownMs;
        _dates.Clear();
        foreach (NodeId voter in voters)
        {
            long? reportedMs = voter == self ? ownMs : IndexOf(voter) is >= 0 and var index ? _readings[index].DateMsAt(now, preferredMs) : null;
            if ((reportedMs ?? recordedMs) is { } dateMs) _dates.Add(dateMs);
        }

        if (_dates.Count == 0) return preferredMs;
        _dates.Sort();
        return Math.Clamp(preferredMs ?? 0, _dates[(_dates.Count - 1) / 2], _dates[_dates.Count / 2]);
    }

    private int IndexOf(NodeId member)
    {
        for (int i = 0; i < _readings.Count; i++)
        {
            if (_readings[i].Member == member) return i;
        }

        return -1;
    }

    private readonly record struct Reading(NodeId Member, long DateMs, TimeSpan AskedAt, TimeSpan ReceivedAt)
    {
        public long DateMsAt(TimeSpan now, long? preferredMs) =>
            Math.Clamp(preferredMs ?? 0, DateMs + (long)(now - ReceivedAt).TotalMilliseconds, DateMs + (long)(now - AskedAt).TotalMilliseconds);
    }
}
