using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>Tracks the snapshot that a follower is receiving, and the term in which it was last sent.</summary>
internal sealed class IncomingSnapshot
{
    private SnapshotId _snapshot;
    private long _term;

    /// <summary>
    /// Records that part of a snapshot has arrived from the leader of a term. Returns false if it belongs to an older snapshot from the same term, because a
    /// delayed message must not displace a newer transfer. An older snapshot from a new leader is accepted, because that leader may have no other.
    /// </summary>
    public bool TryReceive(SnapshotId snapshot, long term)
    {
        Invariant.Holds(term >= _term, "the term never decreases (E2)", term, _term);
        if (term == _term && snapshot.Last.Index < _snapshot.Last.Index) return false;
        _snapshot = snapshot;
        _term = term;
        return true;
    }

    /// <summary>Whether the leader of this term has sent the snapshot.</summary>
    public bool IsFrom(long term, SnapshotId snapshot) => snapshot == _snapshot && _term == term;
}
