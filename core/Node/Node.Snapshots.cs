using DEngine.Core.DiskSpace;
using DEngine.Core.Pacing;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Snapshots: passes each result of the snapshot thread to its owner, and installs a snapshot that has come from the leader.</summary>
internal sealed partial class Node
{
    /// <summary>
    /// Whether writes have outpaced the snapshot that is being saved (<see cref="SaveScheduler.IsOutgrown"/>). If so, a leader holds back puts until the
    /// save ends.
    /// </summary>
    internal bool IsOutgrown => _saves.IsOutgrown(Memory.Budget);

    /// <summary>
    /// Whether this follower ignores new entries for now. A leader does not slow down for a follower that it does not need, so the follower pauses if entries
    /// have outpaced its save by twice the limit, or pile up while it waits for a page.
    /// </summary>
    internal bool PausesAppends =>
        _saves.IsOutgrown(Memory.Budget, times: 2) || (WaitsForValues && _raft.Log.Bytes - _raft.LogBytesMax > Memory.Budget?.BurstBytes);

    /// <inheritdoc cref="StoreEngine.IsReleased"/>
    internal bool IsStoreReleased => _applier.IsStoreReleased;

    /// <inheritdoc cref="InstallScheduler.ReleasesStore"/>
    internal bool ReleasesStoreToInstall => _installs is { ReleasesStore: true };

    /// <inheritdoc cref="FreeSpace.Bytes"/>
    internal long? DiskFreeBytes => _freeSpace.Bytes;

    internal DiskPressure DiskPressure => _freeSpace.Pressure(_now);

    /// <summary>
    /// Whether a member's disk is known to have no space for new data. Only the leader knows this about others. A follower cannot tell from the leader's
    /// notice whether the leader's disk is full, because the leader sends the same notice when the followers' disks are full.
    /// </summary>
    internal bool IsDiskFull(NodeId member) => member == _raft.Id ? _freeSpace.IsOwnDiskFull(0) : _raft.IsLeader && _fullDisks.IsFull(member);

    /// <summary>Begins a restore, which builds a snapshot's state starting from an empty one. Thread-safe.</summary>
    public SnapshotRestore BeginRestore() => _applier.BeginRestore();

    /// <summary>Handles the result of a request that was passed to <see cref="ISnapshotPort.Submit"/>.</summary>
    public void OnSnapshot(SnapshotResult result, TimeSpan now)
    {
        _now = now;
        switch (result)
        {
            case SnapshotResult.Saved saved:
                _saves.OnSaved(saved, now);
                break;
            case SnapshotResult.NotSaved:
                _saves.OnNotSaved(now);
                break;
            case SnapshotResult.ForStore done:
                OnStoreJobDone(done.Job, now);
                break;
            case SnapshotResult.ForMachine done:
                using (_timer.Time(nameof(IStateMachine.Restore), AppliedIndex)) Machines!.OnJobDone(done.Job, now);
                break;
            case SnapshotResult.BytesRead read:
                SendSnapshotBytes(read);
                read.Bytes.Release();
                break;
            case SnapshotResult.ReadGoesOn:
                _raft.OnSnapshotReadProgress(now);
                break;
            case SnapshotResult.Damaged corrupted:
                _raft.MaySendSnapshot(corrupted.Request, 0, now);
                _saves.OnSnapshotCorrupted(corrupted.Request.Snapshot);
                break;
            case SnapshotResult.Scrubbed scrubbed:
                if (!scrubbed.Step.DamagedSnapshot.IsNone) _saves.OnSnapshotCorrupted(scrubbed.Step.DamagedSnapshot);
                break;
            case SnapshotResult.Stored stored:
                _freeSpace.OnPartStored(stored);
                Lag.OnStored(stored);
                _raft.OnSnapshotStored(stored.Snapshot, stored.NextOffset, now);
                _installs?.OnStored(stored, now);
                break;
            case SnapshotResult.NotAgreed rejected:
                _freeSpace.OnTransferEnded();
                _raft.OnSnapshotNotAgreed(rejected.Snapshot, now);
                break;
            case SnapshotResult.Received received:
                _freeSpace.OnTransferEnded();
                Install(received, now);
                break;
            case SnapshotResult.BuildEnded:
                _installs!.OnBuildEnded();
                break;
            case SnapshotResult.Reloaded reloaded:
                _installs!.OnReloaded(reloaded.Restore);
                break;
            default:
                Invariant.Broken($"unknown result {result}");
                break;
        }
    }

    /// <summary>
    /// Captures everything that has been applied, for a backup. Call it only between passes. For a linearizable backup, call it after a linearizable read.
    /// </summary>
    /// <remarks>The capture does not include the membership, because a cluster that starts from it has its own members.</remarks>
    /// <exception cref="ObjectDisposedException">The node has released its store to install a snapshot.</exception>
    public SnapshotCapture Capture()
    {
        if (IsStoreReleased) throw new StoreReleasedException();
        using MachineTimer.Scope timed = _timer.Time(nameof(IStateMachine.Capture), AppliedIndex);
        return _applier.Capture(level: _applier.Level);
    }

    /// <summary>
    /// Requests a snapshot of what has been applied, whether or not one is due. Returns false if a snapshot is already being written, or if nothing has been
    /// applied since the last one.
    /// </summary>
    public bool SaveSnapshot() => _saves.TrySave(_now);

    /// <summary>Records the free space, in bytes, on the disk that holds the log and the snapshots.</summary>
    public void OnRoom(long freeBytes) => _freeSpace.OnMeasured(freeBytes);

    /// <summary>
    /// Reports that part of the log can no longer be read from disk, although all of it is still in memory. As soon as the entries in that part have been
    /// applied, they are saved in a snapshot, and that part of the log is dropped (Y4).
    /// </summary>
    /// <param name="throughIndex">The last entry of that part.</param>
    /// <param name="now">The time at which the corruption was found.</param>
    public void OnLogDamaged(long throughIndex, TimeSpan now)
    {
        _now = now;
        _raft.OnLogCorrupted(throughIndex);
    }

    private void OnStoreJobDone(StoreJob job, TimeSpan now)
    {
        if (job is ValueFetch fetch) _pages!.OnFetched(fetch, now);
        if (job is ReadRecheck recheck) _pages!.OnRechecked(recheck, now);
        if (job is VersionRead version) _repairSource!.OnRead(version);
        if (job is BacklogRead read) _raft.OnBacklogRead(read, now);
        if (job is StateOffer offer) _offers!.OnMeasured(offer, now);
    }

    private void SendSnapshotBytes(SnapshotResult.BytesRead read)
    {
        if (!_raft.MaySendSnapshot(read.Request, read.Bytes.Length, _now)) return;
        _sender.Send(read.Request.Peer, new SnapshotChunk(_raft.Term, read.Request.Snapshot, read.Request.Offset), new(read.Bytes.Span));
    }

    private void Install(SnapshotResult.Received received, TimeSpan now)
    {
        bool replaces = _raft.OnSnapshotReceived(received.Snapshot, received.Restore.Membership, now, received.Restore.LacksData);
        if (!received.Restore.KeptAs.IsNone) _raft.OnKeptAsCheckpoint(received.Snapshot, received.Restore.KeptAs);
        _saves.OnSnapshotReceived(received.Snapshot, replaces);
        if (_raft.IsWitness) Gate.Hide();
        if (!replaces)
        {
            received.Restore.Dispose();
            _installs?.ReloadIfReleased();
            return;
        }

        _digests.OnRestored();
        using (_timer.Time(nameof(IStateMachine.Restore), received.Snapshot.Last.Index)) _applier.Restore(received.Restore, received.Snapshot.Last);
        _raft.OnStateRestored(_applier.Applied, _applier.Time, _applier.Date, now);
        _storeMaintenance?.OnRestored(ages: default, _applier.Time);
    }
}
