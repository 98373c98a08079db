using System.Buffers;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Executes a node's snapshot requests in steps of one piece each, so that a transfer to a peer and a long save take turns. The owner decides on which thread
/// and when steps run: a dedicated thread in production, and the event queue in the simulator. Use it from one thread at a time.
/// </summary>
/// <param name="storage">A storage that is already open.</param>
/// <param name="retainCount">The number of complete snapshots to keep, at least 1.</param>
/// <param name="beginRestore">Creates an empty restore in which to build a snapshot's state.</param>
/// <param name="scrub">How fast snapshots are reread to detect corruption, or null to disable scrubbing.</param>
/// <param name="now">The current time.</param>
internal sealed class SnapshotWork(
    ISnapshotStorage storage, int retainCount, Func<SnapshotRestore> beginRestore, ScrubLimits? scrub = null, TimeSpan now = default)
{
    /// <summary>The default number of complete snapshots to keep: the newest, and a fallback in case that one is corrupted.</summary>
    public const int RetainCount = 2;

    /// <summary>
    /// The maximum number of consecutive short jobs while other work is waiting. Short jobs may never stop coming, for example from a peer that
    /// requests many lost values. Without this limit they would starve the snapshot reads, and a leader steps down if those make no progress.
    /// </summary>
    private const int ShortJobsInARowMax = 4;

    private const int LaneCount = (int)Lane.Requests + 1;

    private readonly ScrubSchedule _scrub = new(scrub, now);
    private readonly Queue<SnapshotRequest> _requests = new();
    private readonly Queue<SaveRequest> _captures = new();
    private readonly Queue<MachineJob> _machineJobs = new();
    private readonly Queue<StoreJob> _shortJobs = new();
    private readonly Queue<StoreJob> _longJobs = new();
    private readonly ArrayBufferWriter<byte> _piece = new();

    /// <summary>
    /// The snapshots that have been received completely, but that the node has neither adopted nor rejected yet. Its log may still depend on the previous
    /// snapshot (K2).
    /// </summary>
    private readonly List<SnapshotId> _undecided = [];

    /// <summary>The peers for which a transfer has begun, but no bytes have been read yet.</summary>
    private readonly List<NodeId> _peersAwaitingFirstRead = [];
    private SaveRequest? _saving;
    private bool _isWritingPages;
    private LogPosition _lastSaved;
    private SnapshotId _receiving;
    private SnapshotRestore? _finishing;
    private bool _isBuildEndedPending;
    private SnapshotId _lastReceived;
    private long _received;
    private (SnapshotId Snapshot, int Steps) _furthestRestore;
    private int _restoreSteps;
    private long _saveSteps;
    private int _shortJobsInARow;
    private Lane _lastTurn = Lane.Requests;

    /// <summary>The kinds of work that take turns, one step each, in this order. Short jobs take priority over all of them.</summary>
    private enum Lane
    {
        LongJobs,
        MachineJobs,
        Save,
        Requests,
    }

    /// <summary>Gets whether a snapshot of the node's own state is being written or is queued.</summary>
    public bool IsSaving => _saving is not null || _captures.Count > 0;

    /// <summary>The number of steps that all saves have taken, which shows whether a save is making progress. Any thread may read it.</summary>
    internal long SaveSteps => Volatile.Read(ref _saveSteps);

    /// <summary>See <see cref="SnapshotRequest.Hurry"/>.</summary>
    internal bool IsHurried { get; private set; }

    /// <summary>Whether a snapshot is being read for a peer.</summary>
    internal bool IsSending =>
        (_requests.TryPeek(out SnapshotRequest? next) && next is SnapshotRequest.Read) || (_longJobs.TryPeek(out StoreJob? job) && job is StateOffer);

    /// <summary>Gets whether there is a step to do.</summary>
    public bool HasWork => _shortJobs.Count > 0 || NextTurn() is not null;

    public void Add(SnapshotRequest request)
    {
        if (request is SaveRequest save) _captures.Enqueue(save);
        else if (request is SnapshotRequest.Hurry) IsHurried = IsSaving;
        else if (request is MachineJobRequest work) _machineJobs.Enqueue(work.Job);
        else if (request is SnapshotRequest.ForStore { Job: var job }) (job.IsLong ? _longJobs : _shortJobs).Enqueue(job);
        else _requests.Enqueue(request);
    }

    /// <summary>Does one step. Returns its result, or null if it has none.</summary>
    /// <exception cref="IOException">The device failed. Nothing that depends on it may continue.</exception>
    public SnapshotResult? Step()
    {
        Lane? next = NextTurn();
        if (_shortJobs.Count > 0 && (next is null || ++_shortJobsInARow <= ShortJobsInARowMax)) return Step(_shortJobs);
        _shortJobsInARow = 0;
        if (next is not { } lane) return null;
        _lastTurn = lane;
        return lane switch
        {
            Lane.LongJobs => Step(_longJobs),
            Lane.MachineJobs => StepMachineJob(),
            Lane.Save => StepSave(),
            Lane.Requests => StepRequest(),
            _ => throw new InvariantViolationException($"broken: unknown lane {lane}"),
        };
    }

    /// <summary>Gets the time of the next <see cref="Scrub"/>, or null if scrubbing is disabled.</summary>
    public TimeSpan? NextScrubAt => _scrub.NextAt;

    /// <summary>Rereads the next piece of the retained snapshots, independently of the other work. See <see cref="ISnapshotStorage.Scrub"/>.</summary>
    /// <param name="time">The current time.</param>
    /// <param name="result">The result to pass to the node, or null if there is none.</param>
    /// <exception cref="IOException">The device failed. Nothing that depends on it may continue.</exception>
    public ScrubStep Scrub(TimeSpan time, out SnapshotResult? result)
    {
        ScrubStep step = storage.Scrub(_scrub.PieceBytes);
        _scrub.OnStep(step, time);
        result = step.DamagedSnapshot.IsNone ? null : new SnapshotResult.Scrubbed(step);
        return step;
    }

    private static SnapshotResult Step(Queue<StoreJob> jobs) =>
        jobs.Peek().Step() ? new SnapshotResult.ReadGoesOn() : new SnapshotResult.ForStore(jobs.Dequeue());

    /// <summary>Returns the first lane with work after the lane that had the last turn, or null if no lane has work.</summary>
    private Lane? NextTurn()
    {
        for (int i = 1; i <= LaneCount; i++)
        {
            var lane = (Lane)(((int)_lastTurn + i) % LaneCount);
            if (HasWorkIn(lane)) return lane;
        }

        return null;
    }

    private bool HasWorkIn(Lane lane) => lane switch
    {
        Lane.LongJobs => _longJobs.Count > 0,
        Lane.MachineJobs => _machineJobs.Count > 0,
        Lane.Save => IsSaving,
        Lane.Requests => _finishing is not null || _isBuildEndedPending || _requests.Count > 0,
        _ => throw new InvariantViolationException($"broken: unknown lane {lane}"),
    };

    private SnapshotResult? StepRequest()
    {
        if (_finishing is not null) return StepFinish(_finishing);
        if (_isBuildEndedPending)
        {
            _isBuildEndedPending = false;
            return new SnapshotResult.BuildEnded();
        }

        SnapshotResult? result = Do(_requests.Peek());
        if (result is not SnapshotResult.ReadGoesOn) _requests.Dequeue();
        return result;
    }

    private SnapshotResult? Do(SnapshotRequest request)
    {
        switch (request)
        {
            case SnapshotRequest.Read read:
                return Read(read);
            case SnapshotRequest.Store store:
                SnapshotResult? result = Store(store);
                store.Bytes.Release();
                return result;
            case SnapshotRequest.Build build:
                _isBuildEndedPending = true;
                return build.Snapshot == _receiving && _received == _receiving.Bytes ? BeginFinish(needsData: true) : null;
            case ReloadRequest reload:
                SnapshotRestore restore = reload.BeginRestore();
                _ = storage.Load(reload.Snapshot, restore);
                return new SnapshotResult.Reloaded(restore);
            case SnapshotRequest.Remove remove:
                Remove(remove.Snapshot);
                return null;
            case SnapshotRequest.Keep keep:
                storage.Keep(keep.Snapshot);
                _undecided.Remove(keep.Snapshot);
                Retain();
                return null;
            case SnapshotRequest.MakeRoom:
                FreeDiskSpace();
                return null;
            default:
                Invariant.Broken($"unknown request {request}");
                return null;
        }
    }

    private SnapshotResult.ForMachine? StepMachineJob()
    {
        MachineJob job = _machineJobs.Dequeue();
        if (!job.Step()) return new SnapshotResult.ForMachine(job);
        _machineJobs.Enqueue(job);
        return null;
    }

    private void Remove(SnapshotId snapshot)
    {
        // If the same snapshot is sent again, it must be received again.
        if (_lastReceived == snapshot) _lastReceived = default;
        _undecided.Remove(snapshot);

        // Each position has only one file. While this request was waiting, a save or a later transfer may have replaced that file, and the log may depend on
        // the new one (K2).
        if (!MayDependOn(snapshot.Last)) storage.Remove(snapshot);
    }

    /// <summary>
    /// Returns true if the node's log may already depend on the file at a position. The node's decision about a received snapshot is queued after all the
    /// chunks that it has already accepted, so the decision may not have arrived yet.
    /// </summary>
    private bool MayDependOn(LogPosition last) => last == _lastSaved || _undecided.Exists(other => other.Last == last);

    private void Retain() => storage.Retain(retainCount + _undecided.Count);

    private void FreeDiskSpace()
    {
        if (_undecided.Count == 0) storage.MakeRoom();
    }

    private SnapshotResult? StepSave()
    {
        Volatile.Write(ref _saveSteps, _saveSteps + 1);
        try
        {
            if (_saving is null)
            {
                _saving = _captures.Dequeue();

                // An earlier process may have ended before it deleted an extra snapshot, and this save may need the space (S3).
                storage.MayUseReserve = _saving.MayUseReserve;
                if (_saving.MayUseReserve) FreeDiskSpace();
                else Retain();
                _isWritingPages = _saving.Pages is not null;
                if (!_isWritingPages) BeginFile(_saving);
                return null;
            }

            storage.MayUseReserve = _saving.MayUseReserve;
            if (_isWritingPages)
            {
                _isWritingPages = _saving.Pages!.Step(_saving.MayUseReserve);
                if (!_isWritingPages) BeginFile(_saving);
                return null;
            }

            if (_saving.Capture.ReadAhead()) return null;
            _piece.ResetWrittenCount();
            if (_saving.Capture.WriteNext(_piece, out SnapshotSection section))
            {
                storage.Write(section, _piece.WrittenSpan);
                return null;
            }

            SnapshotId saved = storage.FinishWrite();
            _lastSaved = saved.Last;
            bool isCheckpoint = _saving.IsCheckpoint;

            // The received file may have been deleted now, and a corrupted state may need the same snapshot again.
            if (isCheckpoint && saved.Last.Index >= _lastReceived.Last.Index && _undecided.Count == 0) _lastReceived = default;
            EndSave();
            Retain();
            if (_undecided.Count == 0 && storage.AreOlderCostly) storage.Retain(1);
            if (_finishing is null) DropReceivedBefore(saved.Last.Index);
            return new SnapshotResult.Saved(saved) { IsCheckpoint = isCheckpoint };
        }
        catch (DiskFullException)
        {
            // Delete the older snapshots, so that the next attempt can use their space.
            storage.DropWrite();
            EndSave();
            FreeDiskSpace();
            return new SnapshotResult.NotSaved();
        }
        catch (CaptureFailedException unfit)
        {
            storage.DropWrite();
            EndSave();
            return new SnapshotResult.NotSaved(unfit.Message);
        }
    }

    private void BeginFile(SaveRequest save)
    {
        storage.BeginWrite(save.Capture.Last, save.Capture.Level);
        if (!save.IsCheckpoint) return;
        foreach (byte[] piece in save.Pages!.Manifest()) storage.Write(SnapshotSection.Pages, piece);
        storage.Write(SnapshotSection.Ages, save.Ages.Span);
    }

    /// <summary>
    /// Discards a partly received snapshot before an index. A sender never reports that it has abandoned a transfer, but a newer snapshot of the node's own
    /// state shows that the transfer is obsolete (S3).
    /// </summary>
    private void DropReceivedBefore(long index)
    {
        if (_receiving.Last.Index < index) _receiving = default;
        storage.DropReceivedBefore(index);
    }

    private void EndSave()
    {
        _saving?.Capture.Dispose();
        _saving?.Pages?.Dispose();
        _saving = null;
        IsHurried = false;
    }

    private SnapshotResult Read(SnapshotRequest.Read read)
    {
        SnapshotBytes bytes = SnapshotBytes.Rent(read.Length);
        try
        {
            int count = read.Length;
            if (!read.InMemory.IsEmpty) read.InMemory.Span.Slice((int)read.Offset, read.Length).CopyTo(bytes.Span);
            else if (read.Offer is { } offer) count = read.Length > 0 ? offer.Read(read.Peer, read.Offset, bytes.Span) : 0;
            else if (read.Length > 0) count = ReadStored(read, bytes.Span);
            else if (read.Offset == 0 && !_peersAwaitingFirstRead.Contains(read.Peer)) _peersAwaitingFirstRead.Add(read.Peer);
            if (count == ISnapshotStorage.ReadGoesOn)
            {
                bytes.Release();
                return new SnapshotResult.ReadGoesOn();
            }

            bytes.Shorten(count);
            return new SnapshotResult.BytesRead(read, bytes);
        }
        catch (StorageDamagedException problem)
        {
            bytes.Release();
            return new SnapshotResult.Damaged(read, problem.Message);
        }
    }

    /// <summary>
    /// Reads from a stored snapshot. A new transfer verifies the snapshot from the beginning, even if the peer already has part of it (Y4). This is not done
    /// for the probe that starts a transfer, because that probe is repeated for as long as a peer is down.
    /// </summary>
    private int ReadStored(SnapshotRequest.Read read, Span<byte> bytes)
    {
        if (_peersAwaitingFirstRead.Remove(read.Peer) && read.Offset > 0) storage.Read(read.Snapshot, 0, []);
        return storage.Read(read.Snapshot, read.Offset, bytes);
    }

    private SnapshotResult? Store(SnapshotRequest.Store store)
    {
        // This request was queued while the snapshot was being completed.
        if (store.Snapshot == _lastReceived) return new SnapshotResult.Stored(store.Snapshot, store.Snapshot.Bytes);
        try
        {
            if (store.Snapshot != _receiving)
            {
                _receiving = default;
                Retain();
                _received = storage.BeginReceive(store.Snapshot);
                _receiving = store.Snapshot;
            }

            // Do not respond to bytes that have already been received. The sender would interpret the response as a loss, and repeatedly retransmit the bytes
            // that are in flight.
            if (store.Offset < _received && store.Bytes.Length > 0) return null;

            // If the bytes are not contiguous, something was lost, and the result tells the sender where to continue.
            if (store.Offset == _received && store.Bytes.Length > 0)
            {
                storage.Receive(store.Bytes.Span);
                _received += store.Bytes.Length;
            }

            if (_received < _receiving.Bytes) return new SnapshotResult.Stored(store.Snapshot, _received);
        }
        catch (DiskFullException)
        {
            FreeDiskSpace();
            return new SnapshotResult.Stored(store.Snapshot, _receiving == store.Snapshot ? _received : 0) { IsFull = true };
        }

        return store.DefersBuild ? new SnapshotResult.Stored(store.Snapshot, _received) { AwaitsBuild = true } : BeginFinish(needsData: !store.MayLackData);
    }

    private SnapshotResult? BeginFinish(bool needsData)
    {
        (_finishing, _restoreSteps) = (beginRestore(), 0);
        _finishing.NeedsData = needsData;
        return StepFinish(_finishing);
    }

    /// <summary>
    /// Tells the sender that the state is being built. A restore that fails and restarts reports progress only once it has passed the step at which it failed.
    /// </summary>
    private SnapshotResult.Stored? ReportRestoreStep(SnapshotId snapshot)
    {
        if (++_restoreSteps <= _furthestRestore.Steps && snapshot == _furthestRestore.Snapshot) return null;
        _furthestRestore = (snapshot, _restoreSteps);
        return new SnapshotResult.Stored(snapshot, snapshot.Bytes);
    }

    /// <summary>
    /// Does one step of verifying and building a received snapshot. Other requests wait until that has finished, because they may concern the same snapshot.
    /// </summary>
    private SnapshotResult? StepFinish(SnapshotRestore restore)
    {
        SnapshotId snapshot = _receiving;
        if (!restore.NeedsData && MayDependOn(snapshot.Last))
        {
            // The log may depend on the existing file at this position, so a witness's snapshot, which has no data, must not replace it. If the node
            // then rejected the new snapshot, it could neither keep the file (W1) nor remove it (K2). With its next chunk, the sender either learns
            // that the position is committed here, or sends the snapshot again.
            _finishing = null;
            restore.Dispose();
            DropReceivedBefore(snapshot.Last.Index + 1);
            return new SnapshotResult.Stored(snapshot, 0);
        }

        SnapshotCheck check;
        try
        {
            check = storage.FinishReceive(restore);
            if (check == SnapshotCheck.GoesOn) return ReportRestoreStep(snapshot);
        }
        catch (DiskFullException)
        {
            // There is no disk space for the snapshot's name. All bytes are kept, and the sender's next probe restarts the verification.
            _finishing = null;
            restore.Dispose();
            return new SnapshotResult.Stored(snapshot, _received) { IsFull = true };
        }

        _finishing = null;
        _receiving = default;
        _received = 0;
        if (check == SnapshotCheck.Whole)
        {
            _lastReceived = snapshot;
            _undecided.Add(snapshot);
            return new SnapshotResult.Received(snapshot, restore);
        }

        restore.Dispose();
        if (restore is { LacksData: true, NeedsData: true }) return new SnapshotResult.NotAgreed(snapshot);
        return new SnapshotResult.Stored(snapshot, 0) { Problem = restore.Problem, IsFull = restore.HasLackedSpace };
    }
}
