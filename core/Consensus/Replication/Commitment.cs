using DEngine.Core.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// The commit rule (paper §5.3, §5.4.2). Everything up to <see cref="Index"/> is on a quorum for good, so it never falls.
/// </summary>
/// <param name="index">What the newest snapshot covers, or the log remembers, whichever is more.</param>
/// <param name="isKnown">See <see cref="IsKnown"/>.</param>
internal sealed class Commitment(long index, bool isKnown = true)
{
    private (long Term, long Index) _told;
    private long _shownFrom;

    /// <summary>The highest index that is known to be committed.</summary>
    public long Index { get; private set; } = index;

    /// <summary>
    /// Whether about as much is known to be committed as the node had known before it was started: by its log, or by a leader since. If not, what it has
    /// applied may be much older than what it has shown, and is not shown (R8).
    /// </summary>
    public bool IsKnown { get; private set; } = isKnown;

    /// <summary>Of the first entry of the newest term in which this node leads, or has led; 0: it has not since its start.</summary>
    public long TermStartIndex { get; private set; }

    /// <summary>Whether the leader has committed an entry of its own term: only then does it know what is committed.</summary>
    public bool HasCommittedInTerm => Index >= TermStartIndex;

    /// <summary>Leadership is won: the leader's first entry comes next.</summary>
    public void BeginTerm(long firstIndex)
    {
        Invariant.Holds(firstIndex > Index, "a new leader has everything that is committed (LC)", firstIndex, Index);
        TermStartIndex = firstIndex;
    }

    /// <summary>
    /// A quorum holds everything up to an index durably. It is committed when its entry is of the current term; what precedes it is committed with it. Entries
    /// of older terms are never counted (C1, figure 8).
    /// </summary>
    /// <param name="reached">The index.</param>
    /// <param name="term">The leader's term.</param>
    /// <param name="log">The leader's log.</param>
    /// <returns>Whether more is committed than before.</returns>
    public bool TryAdvance(long reached, long term, RaftLog log)
    {
        if (reached <= Index) return false;
        bool isKnown = log.TryTermAt(reached, out long reachedTerm);
        Invariant.Holds(isKnown, "what a majority holds is in the leader's log", reached, log.LastIndex);
        if (reachedTerm != term) return false;
        Index = reached;
        return true;
    }

    /// <summary>
    /// A leader has committed an entry of its own term, and with it everything that was committed before: as much as it says, be it in this node's log or not.
    /// </summary>
    /// <param name="term">The leader's.</param>
    public void OnCommittedInTerm(long term) => (IsKnown, _shownFrom) = (true, _told.Term == term ? Math.Max(Index, _told.Index) : Index);

    /// <summary>Whether a state is at least about as new as what the node had shown before it was started (R8).</summary>
    /// <param name="appliedIndex">What it holds.</param>
    public bool MayShow(long appliedIndex) => IsKnown && appliedIndex >= _shownFrom;

    /// <summary>The leader of a term says how much it has committed; this node may not have all of it. What earlier ones said may have been given up.</summary>
    public void OnTold(long term, long leaderIndex) => _told = (term, _told.Term == term ? Math.Max(_told.Index, leaderIndex) : leaderIndex);

    /// <summary>A leader has committed up to an index, and the log is the leader's up to there.</summary>
    public void Follow(long index) => Index = Math.Max(Index, index);

    /// <summary>The log begins anew behind a snapshot.</summary>
    public void Restart(long snapshotIndex)
    {
        Invariant.Holds(snapshotIndex >= Index, "what is committed is not taken back (K3)", snapshotIndex, Index);
        Index = snapshotIndex;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(long snapshotIndex, long lastIndex)
    {
        Invariant.Holds(snapshotIndex <= Index, "a snapshot holds what is committed (K4)", snapshotIndex, Index);
        Invariant.Holds(Index <= lastIndex, "what is committed is in the log (C2)", Index, lastIndex);
    }
}
