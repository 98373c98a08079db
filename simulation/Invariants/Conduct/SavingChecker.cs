using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>A node writes one snapshot at a time, and only for a reason. Without room it tries to make some once in each retry interval.</summary>
internal sealed class SavingChecker(Node node, SnapshotPolicy policy)
{
    private readonly RaftNode _raft = node.Raft;
    private bool _isSaving;
    private bool _hasFoundDamage;
    private long? _damagedIndex;
    private TimeSpan? _failedAt;
    private TimeSpan? _madeRoomAt;
    private TimeSpan? _triedAt;

    /// <param name="request">What the node asks of its disk.</param>
    /// <param name="isOwn">The node has decided so in a pass; else it was told to.</param>
    /// <param name="now">By the node's clock.</param>
    public void OnRequest(SnapshotRequest request, bool isOwn, TimeSpan now)
    {
        if (request is not (SnapshotRequest.Save or SnapshotRequest.MakeRoom)) return;
        if (_isSaving) throw Dear("asks for a snapshot, or for room, while it writes one");
        if (isOwn && now - _failedAt < policy.RetryInterval) throw Dear("tries again at once after a snapshot has failed");
        _triedAt = now;
        _isSaving = request is SnapshotRequest.Save;
        if (!_isSaving && now - _madeRoomAt < policy.RetryInterval) throw Dear("tries to make room more than once in the retry interval");
        if (!_isSaving) _madeRoomAt = now;
        else if (isOwn && !IsDue()) throw Dear($"writes a snapshot at entry {node.AppliedIndex} without a reason; it has {_raft.Snapshot}");
    }

    public void OnResult(SnapshotResult result, TimeSpan now)
    {
        _isSaving &= result is not (SnapshotResult.Saved or SnapshotResult.NotSaved);
        if (result is SnapshotResult.NotSaved) _triedAt = _failedAt = now;
        if (result is SnapshotResult.Damaged or SnapshotResult.Scrubbed) _hasFoundDamage = true;
        if (result is SnapshotResult.Saved saved && saved.Snapshot.Last >= _raft.Snapshot.Last) _hasFoundDamage = false;
        long? damaged = result switch
        {
            SnapshotResult.Damaged unread => unread.Request.Snapshot.Last.Index,
            SnapshotResult.Scrubbed scrubbed => scrubbed.Step.DamagedSnapshot.Last.Index,
            _ => null,
        };
        if (damaged >= _raft.Snapshot.Last.Index) _damagedIndex = damaged;
        if (result is SnapshotResult.Saved or SnapshotResult.Received) _damagedIndex = null;
    }

    public void OnPass(TimeSpan now)
    {
        bool mayTry = policy.IsEnabled && !_isSaving && !_raft.MembershipAt(node.AppliedIndex).IsInitial;
        if (node.IsStorageFull && mayTry && !(now - _triedAt < policy.RetryInterval))
            throw new ViolationException($"WAIT {node.Id} has no room for its log, and has long done nothing about it");
        if (_isSaving || now - _failedAt < policy.RetryInterval) return;
        long covered = _raft.Snapshot.Last.Index;
        bool isOwed = node.AppliedIndex >= _damagedIndex || (_raft.DropDue > covered && node.AppliedIndex >= _raft.DropDue)
            || (policy.IsEnabled && node.AppliedIndex - covered >= policy.EntriesMax);
        if (isOwed && !_raft.MembershipAt(node.AppliedIndex).IsInitial)
            throw new ViolationException($"WAIT {node.Id} owes a snapshot at entry {node.AppliedIndex}, and does not write it; it has {_raft.Snapshot}");
    }

    private bool IsDue()
    {
        if (_hasFoundDamage || _raft.DropDue > _raft.Snapshot.Last.Index) return true;
        long since = node.AppliedIndex - _raft.Snapshot.Last.Index;
        return policy.IsEnabled && since > 0 && (since >= policy.EntriesMax || _raft.Log.Bytes > _raft.LogBytesMax || _raft.IsRoomShort || _raft.IsWitness);
    }

    private ViolationException Dear(string what) => new($"COST {node.Id} {what}");
}
