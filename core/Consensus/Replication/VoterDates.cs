using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>The wall clocks of the other members, as a candidate or a leader has heard them, and the date on which the voters agree (L5).</summary>
internal sealed class VoterDates
{
    /// <summary>With fewer voters only a recorded date can outvote a clock.</summary>
    private const int OutvotingVotersMin = 3;

    private readonly List<Reading> _readings = [];
    private readonly List<long> _dates = [];

    /// <summary>Whether the date needs a voter's clock that has not been heard.</summary>
    public bool LacksVoter(ReadOnlySpan<NodeId> voters, NodeId self)
    {
        foreach (NodeId voter in voters)
        {
            if (voter != self && IndexOf(voter) < 0) return voters.Length >= OutvotingVotersMin;
        }

        return false;
    }

    /// <summary>A member has read its clock at some instant between the question and now.</summary>
    /// <returns>Whether this is the first reading of that member.</returns>
    public bool OnHeard(NodeId member, long dateMs, TimeSpan askedAt, TimeSpan now)
    {
        var reading = new Reading(member, dateMs, askedAt, now);
        int index = IndexOf(member);
        if (index < 0) _readings.Add(reading);
        else if (askedAt >= _readings[index].AskedAt) _readings[index] = reading;
        return index < 0;
    }

    public void Clear() => _readings.Clear();

    /// <summary>
    /// The median of the voters' clocks. Wherever the readings leave a choice, the date nearest to the recorded one is taken: within the round trip of a
    /// reading, for a voter that has not been heard, and between the two middle clocks of an even number. So a slow answer does not move the date. Nor does one
    /// wrong clock while another voter is away or is being replaced: of a wrong clock, a right one and the recorded date, the wrong clock is not in the middle.
    /// </summary>
    /// <param name="voters">Those whose clocks count.</param>
    /// <param name="self">This node.</param>
    /// <param name="ownMs">This node's wall clock; null: it has none.</param>
    /// <param name="recordedMs">The present date by the log; null: the log has none.</param>
    /// <param name="now">The present instant.</param>
    /// <returns>Null: there is neither a clock nor a recorded date.</returns>
    public long? Agree(ReadOnlySpan<NodeId> voters, NodeId self, long? ownMs, long? recordedMs, TimeSpan now)
    {
        long? preferredMs = recordedMs ?? ownMs;
        _dates.Clear();
        foreach (NodeId voter in voters)
        {
            long? heardMs = voter == self ? ownMs : IndexOf(voter) is >= 0 and var index ? _readings[index].DateMsAt(now, preferredMs) : null;
            if ((heardMs ?? recordedMs) is { } dateMs) _dates.Add(dateMs);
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

    private readonly record struct Reading(NodeId Member, long DateMs, TimeSpan AskedAt, TimeSpan HeardAt)
    {
        public long DateMsAt(TimeSpan now, long? preferredMs) =>
            Math.Clamp(preferredMs ?? 0, DateMs + (long)(now - HeardAt).TotalMilliseconds, DateMs + (long)(now - AskedAt).TotalMilliseconds);
    }
}
