using DEngine.Core.DiskSpace;
using DEngine.Core.Output;
using DEngine.Core.Pacing;
using DEngine.Core.Persistence;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Snapshots: when one is due, and what has become of what was asked for.</summary>
public sealed partial class Node
{
    /// <summary>A snapshot that is due by the log's bytes has to cover this part of their limit.</summary>
    private const int BytesWorthwhile = 4;

    /// <summary>A save is hurried when this part of the log's limit has been applied since it began.</summary>
    private const int BytesToHurry = 8;

    /// <summary>A witness's snapshot costs next to nothing, so its log stays short.</summary>
    private const int WitnessEntriesMax = 256;

    /// <summary>Commands that add no data leave this part of the snapshots' reserve free, which a log needs to begin a new segment.</summary>
    private const int LastReserveShare = 6;

    private readonly SnapshotPolicy _snapshotPolicy;
    private readonly FullDisks _fullDisks;
    private bool _isSaving;
    private bool _isHurried;
    private long _appliedBytes;
    private long _bytesInCapture;
    private long _bytesInSnapshot;
    private TimeSpan _nextSaveAt;
    private TimeSpan _nextOfferAt;
    private long _damagedThrough = -1;
    private long _freeBytes = long.MaxValue;
    private TimeSpan _nextForRoomAt;

    /// <summary>The free space when the last save began. It counts while that save takes its room, and until the log has looked again after it.</summary>
    private (long Bytes, TimeSpan Until) _freeBeforeSave;

    /// <summary>The part of a leader's snapshot that found no room. The leader's questions in between change nothing about that.</summary>
    private SnapshotResult.Stored? _refusedPart;

    /// <summary>False for a moment after a state machine has halted, until it has read its last good state.</summary>
    internal bool CanCapture => Machines?.Set.CanCapture ?? true;

    /// <summary>
    /// The snapshot that is being written holds on to the log and to all that was overwritten since, and that has used up the room for a burst. Until it is
    /// written a leader holds puts back.
    /// </summary>
    internal bool IsOutgrown => _isSaving && _appliedBytes - _bytesInCapture > Memory.Budget?.BurstBytesOfSave(CheckpointBytes);

    /// <summary>A follower that the leader can do without goes on getting entries. It takes no more when they have used that room twice, or pile up behind a page.</summary>
    internal bool PausesAppends => (_isSaving && (_appliedBytes - _bytesInCapture) / 2 > Memory.Budget?.BurstBytesOfSave(CheckpointBytes))
        || (WaitsForValues && _raft.Log.Bytes - _raft.LogBytesMax > Memory.Budget?.BurstBytes);

    /// <summary>Null: the disk has not said.</summary>
    internal long? DiskFreeBytes => _freeBytes == long.MaxValue ? null : _freeBytes;

    internal DiskPressure DiskPressure => IsUnwritable ? DiskPressure.Full
        : IsIncomingRefused ? DiskPressure.NoRoomForState
        : IsGrowthBlocked(0) ? DiskPressure.RefusesGrowth : DiskPressure.None;

    /// <summary>Begins an empty state to build a snapshot's in. Any thread.</summary>
    public SnapshotRestore BeginRestore() => _applier.BeginRestore();

    /// <summary>A request that went to <see cref="ISnapshotPort.Submit"/> has been done.</summary>
    public void OnSnapshot(SnapshotResult result, TimeSpan now)
    {
        _now = now;
        switch (result)
        {
            case SnapshotResult.Saved saved:
                _isSaving = false;
                _ = Machines?.OnSaveEnded(isSaved: true);
                _bytesInSnapshot = _bytesInCapture;
                _freeBeforeSave.Until = now + _options.Raft.ElectionTimeoutMin;

                // On a full disk the older snapshot goes at once, for it takes the room that is kept for deletions.
                _nextForRoomAt = now;
                if (saved.Snapshot.Last.Index >= _damagedThrough) _damagedThrough = -1;
                _raft.OnSnapshotSaved(saved.Snapshot, now);
                if (_raft.Snapshot == saved.Snapshot) _raft.HasCheckpoint = saved.IsCheckpoint;
                break;
            case SnapshotResult.ForStore done:
                OnStoreJobDone(done.Job, now);
                break;
            case SnapshotResult.NotSaved:
                _isSaving = false;
                _freeBeforeSave = default;
                _nextSaveAt = Machines?.OnSaveEnded(isSaved: false) == true ? now : now + _snapshotPolicy.RetryInterval;
                break;
            case SnapshotResult.ForMachine done:
                using (_timer.Time(nameof(IStateMachine.Restore), AppliedIndex)) Machines!.OnJobDone(done.Job, now);
                break;
            case SnapshotResult.BytesRead read:
                SendSnapshotBytes(read);
                read.Bytes.Release();
                break;
            case SnapshotResult.ReadGoesOn:
                _raft.OnSnapshotReadGoesOn(now);
                break;
            case SnapshotResult.Damaged damaged:
                _raft.MaySendSnapshot(damaged.Request, 0, now);
                OnSnapshotDamaged(damaged.Request.Snapshot);
                break;
            case SnapshotResult.Scrubbed scrubbed:
                if (!scrubbed.Step.DamagedSnapshot.IsNone) OnSnapshotDamaged(scrubbed.Step.DamagedSnapshot);
                break;
            case SnapshotResult.Stored stored:
                if (stored.IsFull) _refusedPart = stored;
                else if (stored.NextOffset > _refusedPart?.NextOffset) _refusedPart = null;
                _raft.OnSnapshotStored(stored.Snapshot, stored.NextOffset, now);
                break;
            case SnapshotResult.NotAgreed refused:
                _refusedPart = null;
                _raft.OnSnapshotNotAgreed(refused.Snapshot, now);
                break;
            case SnapshotResult.Received received:
                _refusedPart = null;
                Install(received, now);

                // One that is refused replaces nothing (Y4).
                if (_raft.Snapshot.Last == received.Snapshot.Last) _damagedThrough = -1;
                break;
            default:
                Invariant.Broken($"unknown result {result}");
                break;
        }
    }

    /// <summary>Holds everything applied still, for a backup; between passes only. To be linearizable, call it after a read that is.</summary>
    /// <remarks>It does not name the members: a cluster that begins with it has members of its own.</remarks>
    public SnapshotCapture Capture()
    {
        using MachineTimer.Scope timed = _timer.Time(nameof(IStateMachine.Capture), AppliedIndex);
        return _applier.Capture(level: _applier.Level);
    }

    /// <summary>
    /// Asks for a snapshot of what has been applied, due or not. False when one is being written, or there is nothing that the last one does not have.
    /// </summary>
    public bool SaveSnapshot()
    {
        if (_isSaving || AppliedIndex <= _raft.Snapshot.Last.Index || !IsClusterNamed || !CanCapture) return false;
        Save();
        return true;
    }

    /// <summary>So many bytes are free where log and snapshots are.</summary>
    public void OnRoom(long freeBytes) => _freeBytes = freeBytes;

    /// <summary>
    /// Part of the log cannot be read back from the disk any more, and all of it is still in memory: as soon as the entries in it have been applied they go
    /// into a snapshot, and that part of the log is dropped (Y4).
    /// </summary>
    /// <param name="throughIndex">The last entry of that part.</param>
    /// <param name="now">The instant at which it was found.</param>
    public void OnLogDamaged(long throughIndex, TimeSpan now)
    {
        _now = now;
        _raft.DropDue = Math.Max(_raft.DropDue, throughIndex);
    }

    private void Save()
    {
        using MachineTimer.Scope timed = _timer.Time(nameof(IStateMachine.Capture), AppliedIndex);
        (_isSaving, _isHurried) = (true, false);
        _bytesInCapture = _appliedBytes;
        _freeBeforeSave = (FreeBytesBesideSave, TimeSpan.MaxValue);
        Machines?.OnSaving();
        IPagedStore? paged = _applier.LacksData ? null : _pages?.Store;
        bool isCheckpoint = paged is not null && WritesCheckpoints;
        SnapshotCapture capture = CaptureWithMembers(isCheckpoint ? new CapturePurpose.Checkpoint() : new CapturePurpose.Snapshot());
        IPageWriting? pages = paged?.BeginSave(CheckpointBytes);
        _ports.Snapshots.Submit(new SnapshotRequest.Save(capture, IsRoomShort) { Pages = pages, Ages = isCheckpoint ? _storeKeeper!.Ages.ToBytes() : default });
    }

    private long CheckpointBytes => _raft.HasCheckpoint ? _raft.Snapshot.Bytes : 0;

    private SnapshotCapture CaptureWithMembers(CapturePurpose purpose) => _applier.CaptureFor(purpose, _raft.MembershipAt(AppliedIndex));

    private void OnStoreJobDone(StoreJob job, TimeSpan now)
    {
        if (job is ValueFetch fetch) _pages!.OnFetched(fetch, now);
        if (job is VersionRead version) _donor!.OnRead(version);
        if (job is BacklogRead read) _raft.OnBacklogRead(read, now);
        if (job is not StateOffer offer) return;
        _raft.OnReadEnded(now);
        _raft.Offers.OnMeasured(offer);
        _pages!.OnOfferMeasured(offer);
        if (offer.Id.IsNone) _nextOfferAt = now + _snapshotPolicy.Patience;
    }

    /// <summary>A peer needs a state that the newest snapshot cannot give it. A node without checkpoints writes a whole snapshot instead.</summary>
    private void OfferStateIfWanted()
    {
        if (!IsStateWanted || !WritesCheckpoints || _raft.Offers.Current is not null || _raft.IsStateDamaged || _now < _nextOfferAt || !CanCapture) return;
        using MachineTimer.Scope timed = _timer.Time(nameof(IStateMachine.Capture), AppliedIndex);
        _raft.OnReadBegun(_now);
        _raft.Offers.Begin(_pages!.Store.BeginOffer(CaptureWithMembers(new CapturePurpose.Offer())), _now);
    }

    private bool IsStateWanted => _raft.Offers.WantedIndex > 0 && AppliedIndex >= _raft.Offers.WantedIndex;

    /// <summary>A checkpoint is cheap, so dead pages and the whole snapshot that a state has come from call for one. A store without pages cannot go on from one.</summary>
    private bool IsSaveWantedByPages => WritesCheckpoints ? !_applier.LacksData && AppliedIndex >= _raft.Snapshot.Last.Index && _pages!.Store.WantsSave(CheckpointBytes)
        : _raft.HasCheckpoint || (IsStateWanted && _raft.Snapshot.Last.Index < _raft.Offers.WantedIndex);

    /// <summary>The snapshot on which the log rests is replaced, for the state is all here. An older one is not needed, nor is one that was refused.</summary>
    private void OnSnapshotDamaged(SnapshotId snapshot)
    {
        if (snapshot.Last.Index == _raft.Snapshot.Last.Index) _damagedThrough = snapshot.Last.Index;
    }

    /// <summary>What is damaged on disk calls for a snapshot, whatever the policy says: of as much as that reached.</summary>
    private bool IsSnapshotOwed =>
        (_damagedThrough >= 0 && AppliedIndex >= _damagedThrough) || (_raft.DropDue > _raft.Snapshot.Last.Index && AppliedIndex >= _raft.DropDue);

    /// <summary>
    /// Whether the applied entries name the members and the history of the cluster. A snapshot without these is a backup: a node that starts with one waits to
    /// form a cluster of its own (Z6).
    /// </summary>
    private bool IsClusterNamed => _raft.Identity.IsNone || !_raft.MembershipAt(AppliedIndex).IsInitial;

    /// <summary>Judged anew after every run, so that no occasion is lost while another snapshot is being written (BUGS S11).</summary>
    private void SaveSnapshotIfDue()
    {
        _raft.IsRoomShort = _snapshotPolicy.IsEnabled && IsRoomShort;
        OfferStateIfWanted();
        if (_isSaving) HurryIfOutgrown();
        if (_isSaving || _now < _nextSaveAt || !IsClusterNamed || !CanCapture) return;
        if (IsSnapshotOwed || IsSaveWantedByPages)
        {
            Save();
            return;
        }

        if (!_snapshotPolicy.IsEnabled) return;
        long since = AppliedIndex - _raft.Snapshot.Last.Index;
        if (_snapshotPolicy.IsDueAfter(since, _appliedBytes - _bytesInSnapshot, _raft.Snapshot.Bytes)) SaveSnapshot();
        else if (since > 0 && _raft.Log.Bytes > _raft.LogBytesMax && IsWorthwhile) SaveSnapshot();
        else if (since > 0 && _pages is not null && _appliedBytes - _bytesInSnapshot > _raft.LogBytesMax) SaveSnapshot();
        else if (since > 0 && Machines is { WantsSnapshot: true }) SaveSnapshot();
        else if (since >= WitnessEntriesMax && _applier.LacksData) SaveSnapshot();
        else if (since > 0 && _raft.IsRoomShort && IsWorthItsRoom) SaveSnapshot();
        else if (IsOutOfRoom && _now >= _nextForRoomAt) MakeRoom();
    }

    private void HurryIfOutgrown()
    {
        if (_isHurried || _appliedBytes - _bytesInCapture <= (WritesCheckpoints ? _raft.LogBytesMax : _snapshotPolicy.LogBytesMax) / BytesToHurry) return;
        _isHurried = true;
        _ports.Snapshots.Submit(new SnapshotRequest.Hurry());
    }

    /// <summary>
    /// Whether the log would become shorter by a good part of its limit. Where it exceeds that by entries which are not applied yet, a snapshot after each one
    /// that is would write the whole state again and again, for a few bytes.
    /// </summary>
    private bool IsWorthwhile => _appliedBytes - _bytesInSnapshot >= _snapshotPolicy.LogBytesMax / BytesWorthwhile;

    /// <summary>Whether it would make room for a good part of what it costs, or the log would be full before it does.</summary>
    private bool IsWorthItsRoom
    {
        get
        {
            long made = _appliedBytes - _bytesInSnapshot;
            return made * 4 > _raft.Snapshot.Bytes || made > _freeBytes - _snapshotPolicy.ReserveBytes - KeptFreeBytes;
        }
    }

    /// <summary>There is none for the log, or for a snapshot that a leader sends: nothing but a snapshot of its own makes any.</summary>
    private bool IsOutOfRoom => IsStorageFull || IsIncomingRefused;

    private bool IsIncomingRefused => AppliedIndex <= _refusedPart?.Snapshot.Last.Index;

    /// <summary>Where there is none, any snapshot will do; but what it can make room of has to gather again.</summary>
    private void MakeRoom()
    {
        _nextForRoomAt = _now + _snapshotPolicy.RetryInterval;
        if (!SaveSnapshot()) _ports.Snapshots.Submit(new SnapshotRequest.MakeRoom());
    }

    /// <summary>What the next snapshot takes at most: the state grows by no more than the commands say, but pages also get kept values and tombstones.</summary>
    private long NextSnapshotBytes => _raft.Snapshot.Bytes + (_pages?.Store.UnwrittenBytes is not { } unwritten ? _raft.Log.Bytes
        : WritesCheckpoints ? Math.Max(unwritten, _raft.Log.Bytes) : unwritten + _raft.Log.Bytes);

    /// <summary>
    /// What new data leaves free, so that a full store can be emptied: room for the next snapshot, and for one step of cleaning (D7). A store that writes whole
    /// snapshots cleans nothing, and keeps a reserve for the puts that are on their way and for the deletions behind them.
    /// </summary>
    private long KeptFreeBytes => NextSnapshotBytes
        + (WritesCheckpoints ? _pages!.Store.CleaningBytes : _storeKeeper is null ? 0 : Math.Min(_snapshotPolicy.ReserveBytes, NextSnapshotBytes / 4));

    /// <summary>
    /// There is room for two snapshots at most. The log leaves that of one alone (<see cref="PersistBatch.FullBelow"/>): what is between the two is the time
    /// in which a snapshot can make room before a command is refused.
    /// </summary>
    private bool IsRoomShort => IsOutOfRoom || _freeBytes - _snapshotPolicy.ReserveBytes < NextSnapshotBytes + KeptFreeBytes;

    /// <summary>A command is read only when room is short, which keeps the usual put cheap.</summary>
    private bool HasNoRoomFor(EntryKind kind, ReadOnlySpan<byte> payload) => IsGrowthBlocked(PendingWriteBytes + payload.Length)
        && (IsReserveUsedUp(PendingWriteBytes + payload.Length) || _storeKeeper is null || (DiskGrowth.IsCausedBy(kind, payload) && !MakesRoomInMachine(payload)));

    private bool IsUnwritable => IsStorageFull && IsReserveUsedUp(0);

    private bool IsGrowthBlocked(long bytes) => IsOwnDiskFull(bytes) || _fullDisks.BlockGrowth;

    /// <summary>Whether so many bytes of new data would take what is kept free. The log itself says so a little earlier, if it gets to it.</summary>
    private bool IsOwnDiskFull(long bytes) => IsStorageFull || (_snapshotPolicy.IsEnabled && _freeBytes - bytes < KeptFreeBytes);

    /// <summary>
    /// Whether even a deletion does not fit. Tombstones that are in no page yet are left out here, because a compaction can drop them unwritten. Without a store,
    /// snapshots or a known free space there is no reserve.
    /// </summary>
    private bool IsReserveUsedUp(long bytes) => _storeKeeper is null || !_snapshotPolicy.IsEnabled || DiskFreeBytes is null ? IsOwnDiskFull(bytes)
        : FreeBytesBesideSave - bytes < _raft.Snapshot.Bytes + _raft.Log.Bytes + (_snapshotPolicy.ReserveBytes / LastReserveShare);

    private long FreeBytesBesideSave => _now < _freeBeforeSave.Until ? Math.Max(_freeBytes, Math.Min(_freeBeforeSave.Bytes, _freeBytes + _raft.Snapshot.Bytes)) : _freeBytes;

    /// <summary>Says what the log has to leave alone, as things are now (D7).</summary>
    private void KeepRoomForSnapshot(PersistBatch batch)
    {
        if (!_snapshotPolicy.IsEnabled) return;
        batch.FullBelow = KeptFreeBytes;
        batch.IsOfStore = _storeKeeper is not null;

        // Half of the reserve is for puts that a leader has admitted, whose disk may be a little less full than this one.
        if (AppliedIndex > _raft.Snapshot.Last.Index) batch.LeavesFree = (NextSnapshotBytes + KeptFreeBytes) / 2;
        else batch.LeavesFree = _raft.Snapshot.IsNone ? NextSnapshotBytes / 2 : _raft.Snapshot.Bytes;
        batch.IsBesideSnapshot = _isSaving;
    }

    private void SubmitSnapshotRequests(Effects effects)
    {
        foreach (SnapshotRequest request in effects.Snapshots) _ports.Snapshots.Submit(request);
        effects.Snapshots.Clear();
    }

    private void SendSnapshotBytes(SnapshotResult.BytesRead read)
    {
        if (!_raft.MaySendSnapshot(read.Request, read.Bytes.Length, _now)) return;
        _sender.Send(read.Request.Peer, new SnapshotChunk(_raft.Term, read.Request.Snapshot, read.Request.Offset), new(read.Bytes.Span));
    }

    private void Install(SnapshotResult.Received received, TimeSpan now)
    {
        bool replaces = _raft.OnSnapshotReceived(received.Snapshot, received.Restore.Membership, now, received.Restore.LacksData);
        if (_raft.IsWitness) Gate.Hide();
        if (!replaces)
        {
            received.Restore.Dispose();
            return;
        }

        // What a majority has confirmed was another state; a doubt stays until one confirms this one.
        ConfirmedDigestIndex = 0;
        _bytesInSnapshot = _appliedBytes;
        using (_timer.Time(nameof(IStateMachine.Restore), received.Snapshot.Last.Index)) _applier.Restore(received.Restore, received.Snapshot.Last);
        _raft.OnStateRestored(_applier.Applied, _applier.Time, _applier.Date, now);
        _storeKeeper?.OnRestored(ages: default, _applier.Time);
    }
}
