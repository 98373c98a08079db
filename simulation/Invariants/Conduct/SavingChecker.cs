using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A node writes one snapshot at a time, and rests after one has failed. When a snapshot is due is the node's business.</summary>
internal sealed class SavingChecker(NodeId node, SnapshotPolicy policy)
{
    private bool _isSaving;
    private TimeSpan? _failedAt;

    /// <param name="isOwn">The node has decided so in a pass; else it was told to.</param>
    /// <param name="now">By the node's clock.</param>
    public void OnSave(bool isOwn, TimeSpan now)
    {
        if (_isSaving) throw new ViolationException($"COST {node} asks for a snapshot while it writes one");
        if (isOwn && now - _failedAt < policy.RetryInterval / 10) throw new ViolationException($"COST {node} tries again at once after a snapshot has failed");
        _isSaving = true;
    }

    public void OnResult(SnapshotResult result, TimeSpan now)
    {
        _isSaving &= result is not (SnapshotResult.Saved or SnapshotResult.NotSaved);

        // A state machine that has spoilt one halts, and is not asked for the next.
        if (result is SnapshotResult.NotSaved { Problem: null }) _failedAt = now;
    }
}
