using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// Up to where a follower's log is known to be its leader's, entry by entry. Within a term a leader's log only grows, so an entry of it that was compared once
/// stays compared; of the next leader's log nothing is known. Remembers the rounds in which that leader was heard, too.
/// </summary>
internal sealed class LeaderMatch
{
    private long _term;
    private long _index;
    private long _round;

    /// <summary>Up to where the log is that of this term's leader; 0: nothing is known.</summary>
    public long IndexIn(long term) => _term == term ? _index : 0;

    /// <summary>The latest confirmation round in which this term's leader has been heard; 0: none.</summary>
    public long RoundIn(long term) => _term == term ? _round : 0;

    /// <summary>The log holds, as the leader of a term has it, everything up to an index.</summary>
    public void Advance(long term, long index)
    {
        BeginTerm(term);
        _index = Math.Max(_index, index);
    }

    /// <summary>The leader of a term has been heard in a round.</summary>
    public void OnRound(long term, long round)
    {
        BeginTerm(term);
        _round = Math.Max(_round, round);
    }

    private void BeginTerm(long term)
    {
        Invariant.Holds(term >= _term, "the term never falls (E2)", term, _term);
        if (term == _term) return;
        _term = term;
        _index = _round = 0;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(long term, long lastIndex) =>
        Invariant.Holds(IndexIn(term) <= lastIndex, "what a leader has given is in the log", IndexIn(term), lastIndex);
}
