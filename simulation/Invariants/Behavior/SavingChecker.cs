using DEngine.Core.Snapshots;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>Checks that a node writes one snapshot at a time, and waits after one has failed. When to take a snapshot is up to the node.</summary>
internal sealed class SavingChecker(NodeId node, SnapshotPolicy policy)
{
    private bool _isSaving;
    private TimeSpan? _failedAt;

    /// <param name="isOwn">True if the node decided to save during a pass, and false if it was told to.</param>
    /// <param name="now">The current time, by the node's clock.</param>
    public void OnSave(bool isOwn, TimeSpan now)
    {
        if (_isSaving) throw new ViolationException($"COST {node} asks for a snapshot while it writes one");
        if (isOwn && now - _failedAt < policy.RetryInterval / 10) throw new ViolationException($"COST {node} retries immediately after a snapshot has failed");
        _isSaving = true;
    }

    public void OnResult(SnapshotResult result, TimeSpan now)
    {
        _isSaving &= result is not (SnapshotResult.Saved or SnapshotResult.NotSaved);

        // No wait is required if a state machine caused the failure, because it halts and is not asked for the next snapshot.
        if (result is SnapshotResult.NotSaved { Problem: null }) _failedAt = now;
    }
}
