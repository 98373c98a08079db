using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Checks that a node keeps the part of a snapshot that it has received, until the snapshot proves invalid or a newer one replaces it.</summary>
/// <param name="node">The receiver.</param>
/// <param name="mayBeWrong">
/// Returns whether the snapshot that ends at a position may fail verification, because it was corrupted or a chunk was forged for this node.
/// </param>
internal sealed class SnapshotReceiveChecker(NodeId node, Func<LogPosition, bool> mayBeWrong)
{
    private SnapshotResult.Stored? _stored;

    public void OnResult(SnapshotResult result)
    {
        switch (result)
        {
            case SnapshotResult.Stored stored:
                bool isLess = !stored.IsFull && stored.Snapshot == _stored?.Snapshot && stored.NextOffset < _stored.NextOffset;
                if (isLess && !(stored.NextOffset == 0 && mayBeWrong(stored.Snapshot.Last)))
                {
                    throw new ViolationException(
                        $"COST {node} had {_stored!.NextOffset} bytes of {stored.Snapshot}, but asks for them again from {stored.NextOffset}");
                }

                // A complete snapshot that the node does not install is removed.
                _stored = stored.NextOffset < stored.Snapshot.Bytes ? stored : null;
                break;
            case SnapshotResult.Saved saved when saved.Snapshot.Last.Index > _stored?.Snapshot.Last.Index:
            case SnapshotResult.Received or SnapshotResult.NotAgreed:
                _stored = null;
                break;
        }
    }
}
