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
/// Owns the node's saves: it decides when one is due (<see cref="SaveReason"/>), captures the state, hands it to the snapshot thread, and takes the result.
/// A save is a checkpoint if the store has pages and the feature level allows it, and else a whole snapshot. One save runs at a time.
/// </summary>
internal sealed class SaveScheduler(RaftNode raft, Applier applier, NodeOptions options, FreeSpace freeSpace, ISnapshotPort port, MachineTimer timer)
{
    /// <summary>A save for <see cref="SaveReason.LongLog"/> has to cover one part in so many of the log's limit.</summary>
    private const int LongLogShare = 4;

    /// <summary>A save is hurried when one part in so many of the log's limit has been applied since its capture.</summary>
    private const int HurryShare = 8;

    private const int WitnessEntriesMax = 256;

    /// <summary>How long an operator has to roll back an unchecked release before the node saves its new defaults, and the unchecked state with them.</summary>
    private static readonly TimeSpan RollbackWindow = TimeSpan.FromHours(24);

    private readonly SnapshotPolicy _policy = options.Snapshots;

    /// <summary>The reason of the save that is running; null: none is.</summary>
    private SaveReason? _running;
    private bool _isHurried;

    /// <summary>Counts the bytes applied since the start. The two fields below are earlier readings of this counter.</summary>
    private long _appliedBytes;
    private long _appliedBytesAtCapture;
    private long _appliedBytesAtSnapshot;

    /// <summary>No save begins before this instant, because the last one has failed.</summary>
    private TimeSpan _retryAt;
    private TimeSpan _nextFullDiskAttemptAt;

    /// <summary>The end of the <see cref="RollbackWindow"/>, or null if no save is being postponed.</summary>
    private TimeSpan? _postponedUntil;

    /// <summary>The last index of the snapshot that is damaged and not yet replaced; null: there is none.</summary>
    private long? _damagedSnapshotIndex;

    /// <summary>The paged store has asked for a checkpoint, and none has succeeded since. The store asks only once (K8).</summary>
    private bool _isCleaningOwed;

    /// <summary>Null: the node has no key-value store.</summary>
    public required StoreKeeper? Store { private get; init; }

    /// <summary>Null: the store has no pages.</summary>
    public required PageKeeper? Pages { private get; init; }

    /// <summary>Null: the node has no named state machines.</summary>
    public required MachineKeeper? Machines { private get; init; }

    public bool IsSaving => _running is not null;

    private long BytesSinceCapture => _appliedBytes - _appliedBytesAtCapture;

    private long BytesSinceSnapshot => _appliedBytes - _appliedBytesAtSnapshot;

    private long EntriesSinceSnapshot => applier.AppliedIndex - raft.Snapshot.Last.Index;

    /// <summary>What a checkpoint writes beside its pages, judged by the last one.</summary>
    private long CheckpointBytes => raft.HasCheckpoint ? raft.Snapshot.Bytes : 0;

    private bool WritesCheckpoints => Pages is { WritesCheckpoints: true };

    /// <summary>
    /// Whether the entries after the newest snapshot exceed the log's limit. Earlier entries do not count, because a log over its limit drops them without
    /// another save. While the log still holds some, only the applied bytes are known to come after the snapshot.
    /// </summary>
    private bool IsLogLong => raft.Log.Bytes > raft.LogBytesMax && (raft.Log.Base.Index >= raft.Snapshot.Last.Index || BytesSinceSnapshot > raft.LogBytesMax);

    private bool CanBegin => !IsSaving && IsClusterNamed && !applier.IsStoreReleased;

    /// <summary>
    /// Whether the applied entries name the members and the history of the cluster. A snapshot without these is a backup: a node that starts with one waits to
    /// form a cluster of its own (Z6).
    /// </summary>
    private bool IsClusterNamed => raft.Identity.IsNone || !raft.MembershipAt(applier.AppliedIndex).IsInitial;

    /// <summary>
    /// Whether writers have outrun the running save. A save keeps the log and all overwritten versions in memory until it ends, and the budget allows for only
    /// so many bytes of them.
    /// </summary>
    /// <param name="budget">Null: memory has no limit.</param>
    /// <param name="times">How many times that allowance has to be exceeded.</param>
    public bool IsOutgrown(MemoryBudget? budget, int times = 1) => IsSaving && BytesSinceCapture / times > budget?.BurstBytesOfSave(CheckpointBytes);

    public void OnApplied(in Entry entry) => _appliedBytes += entry.Size;

    /// <summary>The store has kept so many bytes beyond those of the applied entries. They count only if the next save has to write them to pages.</summary>
    public void OnValuesKept(long bytes)
    {
        if (Pages is not null) _appliedBytes += bytes;
    }

    /// <summary>Begins a save if one is due. Every pass tests the reasons anew, so a reason that arises during a save is not lost (BUGS S11).</summary>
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

    /// <summary>Hurries the running save, or begins one, because <see cref="InstallScheduler"/> needs a snapshot at the applied index.</summary>
    /// <returns>False if no save is running and none can begin now.</returns>
    public bool TrySaveBeforeInstall(TimeSpan now)
    {
        if (!IsSaving && (now < _retryAt || !TrySave(now))) return false;
        Hurry();
        return true;
    }

    public void OnSaved(SnapshotResult.Saved saved, TimeSpan now)
    {
        (_running, _isCleaningOwed) = (null, false);
        _ = Machines?.OnSaveEnded(isSaved: true);
        _appliedBytesAtSnapshot = _appliedBytesAtCapture;
        freeSpace.OnSaved(now);

        // On a full disk the older snapshot is deleted at once, because it takes the space that is reserved for deletions.
        _nextFullDiskAttemptAt = now;
        if (saved.Snapshot.Last.Index >= _damagedSnapshotIndex) _damagedSnapshotIndex = null;
        raft.OnSaved(saved.Snapshot, saved.IsCheckpoint, now);
    }

    public void OnNotSaved(TimeSpan now)
    {
        _running = null;
        freeSpace.OnNotSaved();

        // If the state machine that caused the failure has halted, the next save does without it and can succeed at once.
        _retryAt = Machines?.OnSaveEnded(isSaved: false) == true ? now : now + _policy.RetryInterval;
    }

    /// <summary>Only the snapshot on which the log rests has to be replaced. An older one is not needed, nor is one that was refused.</summary>
    public void OnSnapshotDamaged(SnapshotId snapshot)
    {
        if (snapshot.Last.Index == raft.Snapshot.Last.Index) _damagedSnapshotIndex = snapshot.Last.Index;
    }

    /// <summary>A snapshot has come from the leader, and Raft has taken or refused it. A refused one does not replace a damaged one (Y4).</summary>
    /// <param name="snapshot">The snapshot that has come.</param>
    /// <param name="replacesState">The node's state is now that of the snapshot.</param>
    public void OnSnapshotReceived(SnapshotId snapshot, bool replacesState)
    {
        if (replacesState) _appliedBytesAtSnapshot = _appliedBytes;
        if (raft.Snapshot.Last == snapshot.Last) _damagedSnapshotIndex = null;
    }

    /// <summary>The reasons that hold even if the policy is disabled, and even if no entry has been applied since the last save.</summary>
    private SaveReason? UrgentReason()
    {
        long applied = applier.AppliedIndex, saved = raft.Snapshot.Last.Index;
        if (applied >= _damagedSnapshotIndex) return SaveReason.DamagedSnapshot;
        if (raft.DropDue > saved && applied >= raft.DropDue) return SaveReason.DamagedLog;
        if (WritesCheckpoints) return !applier.LacksData && applied >= saved && (_isCleaningOwed || Pages!.Store.WantsSave(CheckpointBytes)) ? SaveReason.PageCleaning : null;
        if (raft.HasCheckpoint) return SaveReason.LeftoverCheckpoint;
        return raft.Offers.WantedIndex > saved && applied >= raft.Offers.WantedIndex ? SaveReason.PeerNeedsState : null;
    }

    private SaveReason? PolicyReason(TimeSpan now)
    {
        if (!_policy.IsEnabled) return null;
        if (EntriesSinceSnapshot > 0)
        {
            // Only this reason can wait for a peer that is sent a snapshot's file. The others keep the node within its bounds.
            bool waitsForPeer = !WritesCheckpoints && raft.Pin.IsAdvancing;
            if (!waitsForPeer && _policy.IsDueAfter(EntriesSinceSnapshot, BytesSinceSnapshot, raft.Snapshot.Bytes)) return SaveReason.ManyEntries;

            // The log may be long because of entries that are not applied yet. Without the second test each applied entry would then cause a save.
            if (IsLogLong && BytesSinceSnapshot >= _policy.LogBytesMax / LongLogShare) return SaveReason.LongLog;
            if (Pages is not null && BytesSinceSnapshot > raft.LogBytesMax) return SaveReason.UnwrittenValues;
            if (IsDueForMachines(now)) return SaveReason.StateMachine;
            if (applier.LacksData && EntriesSinceSnapshot >= options.Limits.Of(StepLimit.WitnessEntries, WitnessEntriesMax)) return SaveReason.WitnessLog;
            if (freeSpace.WasLow && freeSpace.IsSaveWorthwhile(BytesSinceSnapshot)) return SaveReason.LowFreeSpace;
        }

        return freeSpace.HasRefusedData && now >= _nextFullDiskAttemptAt ? SaveReason.FullDisk : null;
    }

    /// <summary>
    /// A release with new defaults asks for a snapshot at startup. If its replay was wrong, a rollback needs the log that the snapshot would replace. So the
    /// snapshot waits for the comparison, and longer if that was inconclusive. Meanwhile, a changed default still halts when the log is replayed.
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
        _isCleaningOwed |= isCheckpoint && paged!.WantsSave(CheckpointBytes);
        IPageWriting? pages = paged?.BeginSave(CheckpointBytes);
        port.Submit(new SnapshotRequest.Save(capture, MayUseReserve: freeSpace.IsLow) { Pages = pages, Ages = isCheckpoint ? Store!.Ages.ToBytes() : default });
    }

    private void HurryIfLogGrows()
    {
        if (BytesSinceCapture > (WritesCheckpoints ? raft.LogBytesMax : _policy.LogBytesMax) / HurryShare) Hurry();
    }

    private void Hurry()
    {
        if (_isHurried) return;
        _isHurried = true;
        port.Submit(new SnapshotRequest.Hurry());
    }
}
