using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// A follower's record of how far its log is known to match the leader's, and of the latest round that it has received from that leader. A leader's log only
/// grows during its term, so an entry that has matched once keeps matching. Nothing is known about the next leader's log, so both values reset with the term.
/// </summary>
internal sealed class LeaderMatch
{
    private long _term;
    private long _index;
    private long _round;

    /// <summary>Returns the index up to which the log matches that of the term's leader, or 0 if nothing is known.</summary>
    public long IndexIn(long term) => _term == term ? _index : 0;

    /// <summary>Returns the latest confirmation round that has been received from the term's leader, or 0 if there is none.</summary>
    public long RoundIn(long term) => _term == term ? _round : 0;

    /// <summary>Records that the log matches that of the term's leader up to an index.</summary>
    public void Advance(long term, long index)
    {
        BeginTerm(term);
        _index = Math.Max(_index, index);
    }

    /// <summary>Records a round that has been received from the term's leader.</summary>
    public void OnRound(long term, long round)
    {
        BeginTerm(term);
        _round = Math.Max(_round, round);
    }

    private void BeginTerm(long term)
    {
        Invariant.Holds(term >= _term, "the term never decreases (E2)", term, _term);
        if (term == _term) return;
        _term = term;
        _index = _round = 0;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(long term, long lastIndex) =>
        Invariant.Holds(IndexIn(term) <= lastIndex, "the index that matches the leader's log does not exceed the last log index", IndexIn(term), lastIndex);
}
