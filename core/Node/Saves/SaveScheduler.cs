using DEngine.Core.DiskSpace;
using DEngine.Core.Memory;
using DEngine.Core.Nodes.Machines;
using DEngine.Core.Pacing;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>
/// Schedules the node's saves. It decides when one is due (<see cref="SaveReason"/>), captures the state, hands it to the snapshot thread, and handles the
/// result. A save is a checkpoint if the store has pages and the feature level allows it, and otherwise a full snapshot. Only one save runs at a time.
/// </summary>
internal sealed class SaveScheduler(RaftNode raft, Applier applier, NodeOptions options, FreeSpace freeSpace, ISnapshotPort port, MachineTimer timer)
{
    /// <summary>A save for <see cref="SaveReason.LongLog"/> has to cover at least the log's limit divided by this number.</summary>
    private const int LongLogDivisor = 4;

    /// <summary>A save is sped up when the bytes applied since its capture exceed the log's limit divided by this number.</summary>
    private const int HurryDivisor = 8;

    private const int WitnessEntriesMax = 256;

    /// <summary>
    /// How long the node postpones the snapshot that a release with new defaults requests, if the state that it replayed could not be checked. An operator can
    /// roll the release back until then.
    /// </summary>
    private static readonly TimeSpan RollbackWindow = TimeSpan.FromHours(24);

    private readonly SnapshotPolicy _policy = options.Snapshots;

    /// <summary>The reason for the running save, or null if none is running.</summary>
    private SaveReason? _running;
    private bool _isHurried;

    /// <summary>Counts the bytes applied since startup. The two fields below are earlier readings of this counter.</summary>
    private long _appliedBytes;
    private long _appliedBytesAtCapture;
    private long _appliedBytesAtSnapshot;

    /// <summary>No save begins before this time, because the last one failed.</summary>
    private TimeSpan _retryAt;
    private TimeSpan _nextFullDiskAttemptAt;

    /// <summary>The end of the <see cref="RollbackWindow"/>, or null if no save is being postponed.</summary>
    private TimeSpan? _postponedUntil;

    /// <summary>The last index of the snapshot that is corrupted and not yet replaced, or null if there is none.</summary>
    private long? _corruptedSnapshotIndex;

    /// <summary>Whether the paged store has requested a checkpoint, and none has succeeded since. The store requests it only once (K8).</summary>
    private bool _isCleaningRequested;

    /// <summary>The store's maintenance component, or null if the node has no key-value store.</summary>
    public required StoreMaintenance? Store { private get; init; }

    /// <summary>The manager of the store's pages, or null if the store has no pages.</summary>
    public required PageManager? Pages { private get; init; }

    /// <summary>The manager of the state machines, or null if the node has no named state machines.</summary>
    public required MachineManager? Machines { private get; init; }

    public bool IsSaving => _running is not null;

    private long BytesSinceCapture => _appliedBytes - _appliedBytesAtCapture;

    private long BytesSinceSnapshot => _appliedBytes - _appliedBytesAtSnapshot;

    private long EntriesSinceSnapshot => applier.AppliedIndex - raft.Snapshot.Last.Index;

    /// <summary>The bytes that a checkpoint writes in addition to its pages, estimated from the last checkpoint.</summary>
    private long CheckpointBytes => raft.HasCheckpoint ? raft.Snapshot.Bytes : 0;

    private bool WritesCheckpoints => Pages is { WritesCheckpoints: true };

    /// <summary>
    /// Whether the entries after the newest snapshot exceed the log's limit. Earlier entries do not count, because a log over its limit drops them without
    /// another save. While the log still holds some, only the applied bytes are known to come after the snapshot.
    /// </summary>
    private bool IsLogLong => raft.Log.Bytes > raft.LogBytesMax && (raft.Log.Base.Index >= raft.Snapshot.Last.Index || BytesSinceSnapshot > raft.LogBytesMax);

    private bool CanBegin => !IsSaving && IsClusterNamed && !applier.IsStoreReleased;

    /// <summary>
    /// Whether the applied entries name the members and the lineage of the cluster. A snapshot without these is a backup: a node that starts with one waits to
    /// form a cluster of its own (Z6).
    /// </summary>
    private bool IsClusterNamed => raft.Identity.IsNone || !raft.MembershipAt(applier.AppliedIndex).IsInitial;

    /// <summary>
    /// Whether writers have outrun the running save. A save keeps the log and all overwritten versions in memory until it ends, and the budget allows for only
    /// so many bytes of them.
    /// </summary>
    /// <param name="budget">The memory budget, or null if memory is unlimited.</param>
    /// <param name="times">How many times that allowance has to be exceeded.</param>
    public bool IsOutgrown(MemoryBudget? budget, int times = 1) => IsSaving && BytesSinceCapture / times > budget?.BurstBytesOfSave(CheckpointBytes);

    public void OnApplied(in Entry entry) => _appliedBytes += entry.Size;

    /// <summary>
    /// Records bytes that the store has kept in addition to those of the applied entries. They count only if the next save has to write them to pages.
    /// </summary>
    public void OnValuesKept(long bytes)
    {
        if (Pages is not null) _appliedBytes += bytes;
    }

    /// <summary>Begins a save if one is due. Every pass tests the reasons again, so a reason that arises during a save is not lost (BUGS S11).</summary>
    public void Tick(TimeSpan now)
    {
        if (IsSaving) HurryIfLogGrows();
        if (now < _retryAt || !CanBegin || (UrgentReason() ?? PolicyReason(now)) is not { } reason) return;
        if (reason == SaveReason.FullDisk) _nextFullDiskAttemptAt = now + _policy.RetryInterval;

        // With nothing new to save, only the deletion of older snapshots can free space.
        if (reason == SaveReason.FullDisk && EntriesSinceSnapshot <= 0) port.Submit(new SnapshotRequest.MakeRoom());
        else Begin(reason, now);
    }

    /// <inheritdoc cref="Node.SaveSnapshot"/>
    public bool TrySave(TimeSpan now)
    {
        if (EntriesSinceSnapshot <= 0 || !CanBegin) return false;
        Begin(SaveReason.Requested, now);
        return true;
    }

    /// <summary>Speeds up the running save, or begins one, because <see cref="InstallScheduler"/> needs a snapshot at the applied index.</summary>
    /// <returns>False if no save is running and none can begin now.</returns>
    public bool TrySaveBeforeInstall(TimeSpan now)
    {
        if (!IsSaving && (now < _retryAt || !TrySave(now))) return false;
        Hurry();
        return true;
    }

    public void OnSaved(SnapshotResult.Saved saved, TimeSpan now)
    {
        (_running, _isCleaningRequested) = (null, false);
        _ = Machines?.OnSaveEnded(isSaved: true);
        _appliedBytesAtSnapshot = _appliedBytesAtCapture;
        freeSpace.OnSaved(now);

        // On a full disk the older snapshot is deleted immediately, because it takes the space that is reserved for deletions.
        _nextFullDiskAttemptAt = now;
        if (saved.Snapshot.Last.Index >= _corruptedSnapshotIndex) _corruptedSnapshotIndex = null;
        raft.OnSaved(saved.Snapshot, saved.IsCheckpoint, now);
    }

    public void OnNotSaved(TimeSpan now)
    {
        _running = null;
        freeSpace.OnNotSaved();

        // If the state machine that caused the failure has halted, the next save does not depend on it and can succeed immediately.
        _retryAt = Machines?.OnSaveEnded(isSaved: false) == true ? now : now + _policy.RetryInterval;
    }

    /// <summary>
    /// Records that a snapshot is corrupted. Only the snapshot on which the log is based has to be replaced, because older and rejected snapshots are not
    /// needed.
    /// </summary>
    public void OnSnapshotCorrupted(SnapshotId snapshot)
    {
        if (snapshot.Last.Index == raft.Snapshot.Last.Index) _corruptedSnapshotIndex = snapshot.Last.Index;
    }

    /// <summary>Called when Raft has accepted or rejected a snapshot from the leader. A rejected snapshot does not replace a corrupted one (Y4).</summary>
    /// <param name="snapshot">The snapshot that was received.</param>
    /// <param name="replacesState">Whether the snapshot has replaced the node's state.</param>
    public void OnSnapshotReceived(SnapshotId snapshot, bool replacesState)
    {
        if (replacesState) _appliedBytesAtSnapshot = _appliedBytes;
        if (raft.Snapshot.Last == snapshot.Last) _corruptedSnapshotIndex = null;
    }

    /// <summary>
    /// Returns a reason that applies even if the policy is disabled, and even if no entry has been applied since the last save, or null if there is none.
    /// </summary>
    private SaveReason? UrgentReason()
    {
        long applied = applier.AppliedIndex, saved = raft.Snapshot.Last.Index;
        if (applied >= _corruptedSnapshotIndex) return SaveReason.CorruptedSnapshot;
        if (raft.DropDue > saved && applied >= raft.DropDue) return SaveReason.CorruptedLog;
        if (applied == saved && Machines is { IsVerified: true, WantsLastSnapshot: true }) return SaveReason.StateMachine;
        if (WritesCheckpoints)
            return !applier.LacksData && applied >= saved && (_isCleaningRequested || Pages!.Store.WantsSave(CheckpointBytes)) ? SaveReason.PageCleaning : null;
        if (raft.HasCheckpoint) return SaveReason.LeftoverCheckpoint;
        return raft.Offers.WantedIndex > saved && applied >= raft.Offers.WantedIndex ? SaveReason.PeerNeedsState : null;
    }

    private SaveReason? PolicyReason(TimeSpan now)
    {
        if (!_policy.IsEnabled) return null;
        if (EntriesSinceSnapshot > 0)
        {
            // Only this reason can wait for a peer that is receiving a snapshot's file. The others keep the node within its limits.
            bool waitsForPeer = !WritesCheckpoints && raft.Pin.IsAdvancing;
            if (!waitsForPeer && _policy.IsDueAfter(EntriesSinceSnapshot, BytesSinceSnapshot, raft.Snapshot.Bytes)) return SaveReason.ManyEntries;

            // The log may be long because of entries that are not applied yet. Without the second test each applied entry would then cause a save.
            if (IsLogLong && BytesSinceSnapshot >= _policy.LogBytesMax / LongLogDivisor) return SaveReason.LongLog;
            if (Pages is not null && BytesSinceSnapshot > raft.LogBytesMax) return SaveReason.UnwrittenValues;
            if (IsDueForMachines(now)) return SaveReason.StateMachine;
            if (applier.LacksData && EntriesSinceSnapshot >= options.Limits.Of(StepLimit.WitnessEntries, WitnessEntriesMax)) return SaveReason.WitnessLog;
            if (freeSpace.WasLow && freeSpace.IsSaveWorthwhile(BytesSinceSnapshot)) return SaveReason.LowFreeSpace;
        }

        return freeSpace.HasRejectedData && now >= _nextFullDiskAttemptAt ? SaveReason.FullDisk : null;
    }

    /// <summary>
    /// Returns true if the state machines need a snapshot now. A release with new default values requests a snapshot at startup. If that release has replayed
    /// the log wrongly, a rollback needs the log that the snapshot would replace. So the snapshot waits until the replayed state has been compared with the
    /// majority's, and longer if that was inconclusive. Meanwhile, a changed default still halts the state machine when the log is replayed.
    /// </summary>
    private bool IsDueForMachines(TimeSpan now)
    {
        if (Machines is not { IsVerified: true } machines) return false;
        if (machines.WantsSnapshot) return true;
        return machines.HasUnsavedDefaults && (!machines.IsUnchecked || now >= (_postponedUntil ??= now + RollbackWindow));
    }

    private void Begin(SaveReason reason, TimeSpan now)
    {
        Invariant.Holds(!IsSaving, "one save runs at a time", _running.GetValueOrDefault(), reason);
        using MachineTimer.Scope timed = timer.Time(nameof(IStateMachine.Capture), applier.AppliedIndex);
        (_running, _isHurried, _appliedBytesAtCapture) = (reason, false, _appliedBytes);
        freeSpace.OnSaveBegun(now);
        _postponedUntil = null;
        Machines?.OnSaving();

        // A witness has no data, so it has no pages to write.
        IPagedStore? paged = applier.LacksData ? null : Pages?.Store;
        bool isCheckpoint = paged is not null && WritesCheckpoints;
        CapturePurpose purpose = isCheckpoint ? new CapturePurpose.Checkpoint() : new CapturePurpose.Snapshot();
        SnapshotCapture capture = applier.CaptureFor(purpose, raft.MembershipAt(applier.AppliedIndex));
        _isCleaningRequested |= isCheckpoint && paged!.WantsSave(CheckpointBytes);
        IPageWriting? pages = paged?.BeginSave(CheckpointBytes);
        port.Submit(new SaveRequest(capture, MayUseReserve: freeSpace.IsLow) { Pages = pages, Ages = isCheckpoint ? Store!.Ages.ToBytes() : default });
    }

    private void HurryIfLogGrows()
    {
        if (BytesSinceCapture > (WritesCheckpoints ? raft.LogBytesMax : _policy.LogBytesMax) / HurryDivisor) Hurry();
    }

    private void Hurry()
    {
        if (_isHurried) return;
        _isHurried = true;
        port.Submit(new SnapshotRequest.Hurry());
    }
}
