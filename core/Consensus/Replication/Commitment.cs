using DEngine.Core.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// The commit index and the commit rule (paper §5.3, §5.4.2). Every entry up to <see cref="Index"/> is permanently stored on a quorum, so the index never
/// decreases.
/// </summary>
/// <param name="index">The initial commit index: the end of the newest snapshot or the commit index that the log has recorded, whichever is higher.</param>
/// <param name="isKnown">See <see cref="IsKnown"/>.</param>
internal sealed class Commitment(long index, bool isKnown = true)
{
    private (long Term, long Index) _leaderCommit;
    private long _servableFromIndex;

    /// <summary>The highest index that is known to be committed.</summary>
    public long Index { get; private set; } = index;

    /// <summary>
    /// Whether the node knows roughly the commit index that it had before it restarted, either from its log or from a leader. Until it does, its applied state
    /// may be much older than what it served before, so that state is not served (R8).
    /// </summary>
    public bool IsKnown { get; private set; } = isKnown;

    /// <summary>The index of the first entry of the latest term that this node has led, or 0 if it has not led since it started.</summary>
    public long TermStartIndex { get; private set; }

    /// <summary>Whether the leader has committed an entry of its own term. Only then does it know how much of its log is committed.</summary>
    public bool HasCommittedInTerm => Index >= TermStartIndex;

    /// <summary>Called when this node has won an election, with the index that its first entry will have.</summary>
    public void BeginTerm(long firstIndex)
    {
        Invariant.Holds(firstIndex > Index, "a new leader has every committed entry (LC)", firstIndex, Index);
        TermStartIndex = firstIndex;
    }

    /// <summary>
    /// Commits up to an index that a quorum holds durably, if the entry there is of the current term. All earlier entries are committed with it. An entry of an
    /// older term is never committed by counting replicas (C1, figure 8).
    /// </summary>
    /// <param name="reached">The highest index that a quorum holds durably.</param>
    /// <param name="term">The leader's term.</param>
    /// <param name="log">The leader's log.</param>
    /// <returns>Whether the commit index has advanced.</returns>
    public bool TryAdvance(long reached, long term, RaftLog log)
    {
        if (reached <= Index) return false;
        bool isKnown = log.TryTermAt(reached, out long reachedTerm);
        Invariant.Holds(isKnown, "an index that a majority holds is in the leader's log", reached, log.LastIndex);
        if (reachedTerm != term) return false;
        Index = reached;
        return true;
    }

    /// <summary>
    /// Records that the leader has committed an entry of its own term, and with it everything that was committed before. Reads then wait for the highest commit
    /// index that this leader has announced, even if this node's log has not reached it.
    /// </summary>
    /// <param name="term">The leader's term.</param>
    public void OnCommittedInTerm(long term) =>
        (IsKnown, _servableFromIndex) = (true, _leaderCommit.Term == term ? Math.Max(Index, _leaderCommit.Index) : Index);

    /// <summary>Whether a state may be served to readers, because it is at least roughly as new as what the node served before it restarted (R8).</summary>
    /// <param name="appliedIndex">The index up to which the state has been applied.</param>
    public bool MayShow(long appliedIndex) => IsKnown && appliedIndex >= _servableFromIndex;

    /// <summary>
    /// Records the commit index that a term's leader has announced, which may be beyond this node's log. The values from earlier leaders are discarded, because
    /// an accepted data loss may have given up those entries.
    /// </summary>
    public void OnLeaderCommit(long term, long leaderIndex) =>
        _leaderCommit = (term, _leaderCommit.Term == term ? Math.Max(_leaderCommit.Index, leaderIndex) : leaderIndex);

    /// <summary>Advances a follower's commit index. The leader must have committed that index, and this log must match the leader's up to it.</summary>
    public void Follow(long index) => Index = Math.Max(Index, index);

    /// <summary>Sets the commit index to the end of a snapshot, after which the log restarts.</summary>
    public void Restart(long snapshotIndex)
    {
        Invariant.Holds(snapshotIndex >= Index, "a snapshot never lowers the commit index (K3)", snapshotIndex, Index);
        Index = snapshotIndex;
    }

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(long snapshotIndex, long lastIndex)
    {
        Invariant.Holds(snapshotIndex <= Index, "a snapshot contains only committed entries (K4)", snapshotIndex, Index);
        Invariant.Holds(Index <= lastIndex, "the commit index does not exceed the last log index (C2)", Index, lastIndex);
    }
}
