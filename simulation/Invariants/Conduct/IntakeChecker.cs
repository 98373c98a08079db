using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A node keeps what has come of a snapshot, until that proves wrong or a newer one takes its place.</summary>
/// <param name="node">The receiver.</param>
/// <param name="mayBeWrong">Whether the snapshot up to there has been damaged, or a part forged for this node, so that it may fail its check.</param>
internal sealed class IntakeChecker(NodeId node, Func<LogPosition, bool> mayBeWrong)
{
    private SnapshotResult.Stored? _stored;

    public void OnResult(SnapshotResult result)
    {
        switch (result)
        {
            case SnapshotResult.Stored stored:
                bool isLess = !stored.IsFull && stored.Snapshot == _stored?.Snapshot && stored.NextOffset < _stored.NextOffset;
                if (isLess && !(stored.NextOffset == 0 && mayBeWrong(stored.Snapshot.Last)))
                    throw new ViolationException($"COST {node} had {_stored!.NextOffset} bytes of {stored.Snapshot}, and asks for them again from {stored.NextOffset}");

                // A whole one that the node does not take over is removed.
                _stored = stored.NextOffset < stored.Snapshot.Bytes ? stored : null;
                break;
            case SnapshotResult.Saved saved when saved.Snapshot.Last.Index > _stored?.Snapshot.Last.Index:
            case SnapshotResult.Received or SnapshotResult.NotAgreed:
                _stored = null;
                break;
        }
    }
}
