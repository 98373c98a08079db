using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>The snapshot that a follower is receiving, and in which term it was last sent.</summary>
internal sealed class IncomingSnapshot
{
    private SnapshotId _snapshot;
    private long _term;

    /// <summary>
    /// A part of a snapshot has come from the leader of a term. False when it is of an older one: a late copy must not push out the newer one that has begun to
    /// come. A new leader may have an older one, and no other.
    /// </summary>
    public bool TryReceive(SnapshotId snapshot, long term)
    {
        Invariant.Holds(term >= _term, "the term never falls (E2)", term, _term);
        if (term == _term && snapshot.Last.Index < _snapshot.Last.Index) return false;
        _snapshot = snapshot;
        _term = term;
        return true;
    }

    /// <summary>Whether the leader of this term has sent the snapshot.</summary>
    public bool IsFrom(long term, SnapshotId snapshot) => snapshot == _snapshot && _term == term;
}
