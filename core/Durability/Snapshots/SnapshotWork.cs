using System.Buffers;
using System.ComponentModel;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Does what a node asks about its snapshots, in steps that each move one piece, so that a peer's transfer and a long save take turns. The owner decides on
/// which thread and when: in production a thread of its own, in the simulator the event queue. One thread at a time.
/// </summary>
/// <param name="storage">Opened already.</param>
/// <param name="retainCount">Whole snapshots that are kept; 1 and up.</param>
/// <param name="beginRestore">Makes an empty state to build a snapshot's in.</param>
/// <param name="scrub">How fast snapshots are read again; null: not at all.</param>
/// <param name="now">The instant of the start.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SnapshotWork(
    ISnapshotStorage storage, int retainCount, Func<SnapshotRestore> beginRestore, ScrubLimits? scrub = null, TimeSpan now = default)
{
    /// <summary>Whole snapshots that are kept where nothing else is said: the newest, and one to fall back on if that is damaged.</summary>
    public const int RetainCount = 2;

    /// <summary>Short jobs may come without end, as from a peer that has lost many values. A leader whose other work waited for that would never lead again.</summary>
    private const int ShortJobsInARowMax = 4;

    private const int LaneCount = (int)Lane.Requests + 1;

    private readonly ScrubSchedule _scrub = new(scrub, now);
    private readonly Queue<SnapshotRequest> _requests = new();
    private readonly Queue<SnapshotRequest.Save> _captures = new();
    private readonly Queue<MachineJob> _machineJobs = new();
    private readonly Queue<StoreJob> _shortJobs = new();
    private readonly Queue<StoreJob> _longJobs = new();
    private readonly ArrayBufferWriter<byte> _piece = new();

    /// <summary>Received whole, and the node has not said yet whether it takes them over: its log may go on resting on the one before (K2).</summary>
    private readonly List<SnapshotId> _undecided = [];

    /// <summary>Peers to which a transfer has begun, and no bytes have been read for it yet.</summary>
    private readonly List<NodeId> _beginning = [];
    private SnapshotRequest.Save? _saving;
    private bool _isWritingPages;
    private LogPosition _lastSaved;
    private SnapshotId _receiving;
    private SnapshotRestore? _finishing;
    private bool _owesBuildEnded;
    private SnapshotId _lastReceived;
    private long _received;
    private (SnapshotId Snapshot, int Steps) _furthestRestore;
    private int _restoreSteps;
    private int _shortJobsInARow;
    private Lane _lastTurn = Lane.Requests;

    /// <summary>The kinds of work that take turns, one step each, in this order. Short jobs go before all of them.</summary>
    private enum Lane
    {
        LongJobs,
        MachineJobs,
        Save,
        Requests,
    }

    /// <summary>A snapshot of the node's own state is being written, or is to be.</summary>
    public bool IsSaving => _saving is not null || _captures.Count > 0;

    /// <summary>See <see cref="SnapshotRequest.Hurry"/>.</summary>
    internal bool IsHurried { get; private set; }

    /// <summary>A snapshot is being read for a peer.</summary>
    internal bool IsSending => (_requests.TryPeek(out SnapshotRequest? next) && next is SnapshotRequest.Read) || (_longJobs.TryPeek(out StoreJob? job) && job is StateOffer);

    /// <summary>There is a step to do.</summary>
    public bool HasWork => _shortJobs.Count > 0 || NextTurn() is not null;

    public void Add(SnapshotRequest request)
    {
        if (request is SnapshotRequest.Save save) _captures.Enqueue(save);
        else if (request is SnapshotRequest.Hurry) IsHurried = IsSaving;
        else if (request is SnapshotRequest.ForMachine work) _machineJobs.Enqueue(work.Job);
        else if (request is SnapshotRequest.ForStore { Job: var job }) (job.IsLong ? _longJobs : _shortJobs).Enqueue(job);
        else _requests.Enqueue(request);
    }

    /// <summary>Does one step; null when it has not come to a result.</summary>
    /// <exception cref="IOException">The device failed: nothing that depends on it may go on.</exception>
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

    /// <summary>When the next <see cref="Scrub"/> is due; null: never.</summary>
    public TimeSpan? NextScrubAt => _scrub.NextAt;

    /// <summary>Reads the next piece of what is kept again, beside everything else; see <see cref="ISnapshotStorage.Scrub"/>.</summary>
    /// <param name="time">The present instant.</param>
    /// <param name="result">What the node has to hear of it; null: nothing.</param>
    /// <exception cref="IOException">The device failed: nothing that depends on it may go on.</exception>
    public ScrubStep Scrub(TimeSpan time, out SnapshotResult? result)
    {
        ScrubStep step = storage.Scrub(_scrub.PieceBytes);
        _scrub.OnStep(step, time);
        result = step.DamagedSnapshot.IsNone ? null : new SnapshotResult.Scrubbed(step);
        return step;
    }

    private static SnapshotResult Step(Queue<StoreJob> jobs) => jobs.Peek().Step() ? new SnapshotResult.ReadGoesOn() : new SnapshotResult.ForStore(jobs.Dequeue());

    /// <summary>The first lane with work after the one that had the last turn; null: none has work.</summary>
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
        Lane.Requests => _finishing is not null || _owesBuildEnded || _requests.Count > 0,
        _ => throw new InvariantViolationException($"broken: unknown lane {lane}"),
    };

    private SnapshotResult? StepRequest()
    {
        if (_finishing is not null) return StepFinish(_finishing);
        if (_owesBuildEnded)
        {
            _owesBuildEnded = false;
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
                _owesBuildEnded = true;
                return build.Snapshot == _receiving && _received == _receiving.Bytes ? BeginFinish(needsData: true) : null;
            case SnapshotRequest.Reload reload:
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
                MakeRoom();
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
        // Should the same one come again, it is received again.
        if (_lastReceived == snapshot) _lastReceived = default;
        _undecided.Remove(snapshot);

        // A position has one file. While this request has waited, a save or a later transfer may have replaced it, and the log may rest on that (K2).
        if (!MayRestOn(snapshot.Last)) storage.Remove(snapshot);
    }

    /// <summary>The node may have taken the file of a position over by now: its word on a received one waits behind all parts that it has let in.</summary>
    private bool MayRestOn(LogPosition last) => last == _lastSaved || _undecided.Exists(other => other.Last == last);

    private void Retain() => storage.Retain(retainCount + _undecided.Count);

    private void MakeRoom()
    {
        if (_undecided.Count == 0) storage.MakeRoom();
    }

    private SnapshotResult? StepSave()
    {
        try
        {
            if (_saving is null)
            {
                _saving = _captures.Dequeue();

                // A process that ended before it got to this may have left one too many, and this one may need the room (S3).
                storage.MayUseReserve = _saving.MayUseReserve;
                if (_saving.MayUseReserve) MakeRoom();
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

            // The file that was received may be gone now, and a damaged state may need the same one again.
            if (isCheckpoint && saved.Last.Index >= _lastReceived.Last.Index && _undecided.Count == 0) _lastReceived = default;
            EndSave();
            Retain();
            if (_undecided.Count == 0 && storage.AreOlderCostly) storage.Retain(1);
            if (_finishing is null) DropReceivedBefore(saved.Last.Index);
            return new SnapshotResult.Saved(saved) { IsCheckpoint = isCheckpoint };
        }
        catch (DiskFullException)
        {
            // The next one finds the room of the older ones.
            storage.DropWrite();
            EndSave();
            MakeRoom();
            return new SnapshotResult.NotSaved();
        }
        catch (CaptureFailedException unfit)
        {
            storage.DropWrite();
            EndSave();
            return new SnapshotResult.NotSaved(unfit.Message);
        }
    }

    private void BeginFile(SnapshotRequest.Save save)
    {
        storage.BeginWrite(save.Capture.Last, save.Capture.Level);
        if (!save.IsCheckpoint) return;
        foreach (byte[] piece in save.Pages!.Manifest()) storage.Write(SnapshotSection.Pages, piece);
        storage.Write(SnapshotSection.Ages, save.Ages.Span);
    }

    /// <summary>No sender says that it has given a transfer up. A newer snapshot of the node's own state shows it (S3).</summary>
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
            else if (read.Offset == 0 && !_beginning.Contains(read.Peer)) _beginning.Add(read.Peer);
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
    /// A new transfer has the snapshot checked from the front, also where the peer has a part of it already (Y4). Not at the question with which it begins:
    /// that is repeated for as long as a peer is down.
    /// </summary>
    private int ReadStored(SnapshotRequest.Read read, Span<byte> bytes)
    {
        if (_beginning.Remove(read.Peer) && read.Offset > 0) storage.Read(read.Snapshot, 0, []);
        return storage.Read(read.Snapshot, read.Offset, bytes);
    }

    private SnapshotResult? Store(SnapshotRequest.Store store)
    {
        // A question that has waited while the snapshot was put together.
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

            // Nothing is said of bytes that are there already: the sender would take it for a loss, and repeat what is on its way, again and again.
            if (store.Offset < _received && store.Bytes.Length > 0) return null;

            // Before bytes that do not follow, something was lost: the sender is told how far it is.
            if (store.Offset == _received && store.Bytes.Length > 0)
            {
                storage.Receive(store.Bytes.Span);
                _received += store.Bytes.Length;
            }

            if (_received < _receiving.Bytes) return new SnapshotResult.Stored(store.Snapshot, _received);
        }
        catch (DiskFullException)
        {
            MakeRoom();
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

    /// <summary>Tells the sender that the state is being built. A restore that fails and begins again makes progress only beyond the step at which it failed.</summary>
    private SnapshotResult.Stored? ReportRestoreStep(SnapshotId snapshot)
    {
        if (++_restoreSteps <= _furthestRestore.Steps && snapshot == _furthestRestore.Snapshot) return null;
        _furthestRestore = (snapshot, _restoreSteps);
        return new SnapshotResult.Stored(snapshot, snapshot.Bytes);
    }

    /// <summary>What else is asked for waits: it may be about the same snapshot.</summary>
    private SnapshotResult? StepFinish(SnapshotRestore restore)
    {
        SnapshotId snapshot = _receiving;
        if (!restore.NeedsData && MayRestOn(snapshot.Last))
        {
            // One without data must not replace that file: if the node refuses it, it can neither stay (W1) nor go (K2). The sender learns with its next
            // chunk that the position is committed here, or sends it again.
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
            // No room for its name. All bytes stay: the next question has it checked again.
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
