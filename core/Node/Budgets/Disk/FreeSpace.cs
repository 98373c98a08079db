using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.DiskSpace;

/// <summary>
/// Tracks the free space on a node's disk, and compares it with the thresholds in <see cref="DiskFloors"/> (D7). Each threshold, or floor, is the number of
/// bytes that one kind of write must leave free. A save is the writing of a snapshot or checkpoint, which lets the node drop old log entries.
/// </summary>
/// <param name="raft">Provides the sizes of the log and of the newest snapshot.</param>
/// <param name="applier">Provides the applied index.</param>
/// <param name="options">The node's limits.</param>
/// <param name="peers">What the other members have reported about their disks.</param>
/// <param name="store">The store's manager, or null if the node has no key-value store.</param>
/// <param name="pages">The pages' manager, or null if the store has no pages.</param>
internal sealed class FreeSpace(RaftNode raft, Applier applier, NodeOptions options, FullDisks peers, StoreMaintenance? store, PageManager? pages)
{
    /// <summary>The number of consecutive leaders whose truncated entries must fit on a disk.</summary>
    private const int TruncatedTermsMax = 2;

    /// <summary>On a low disk, a save waits until the bytes that it frees exceed the space left for new data and the reserve, divided by this number.</summary>
    private const int FreedBytesDivisor = 32;

    private const long HistoryDivisorOnLowDisk = 16, HistoryDivisor = 4;

    /// <summary>Whether free space thresholds apply. A node without snapshots can never free space, so it has none.</summary>
    private readonly bool _hasFloors = options.Snapshots.IsEnabled;
    private long _freeBytes = long.MaxValue;

    /// <summary>The free space when the last save began. It applies while that save runs, and afterwards until the disk has been measured again.</summary>
    private (long Bytes, TimeSpan Until) _beforeSave;

    /// <summary>
    /// The size of the leader's entries after its commit index, as far as they have been counted. Each command adds only the entries since the previous count.
    /// </summary>
    private (long Term, long After, long Through, long Bytes) _uncommitted;

    /// <summary>The part of the leader's snapshot that did not fit. It is kept until a later part is stored, or the transfer ends.</summary>
    private SnapshotResult.Stored? _rejectedPart;

    /// <summary>
    /// Whether the log must leave space for the leader's state. That is the case if the next entry lacks a value, so that no save can drop the log, and if the
    /// state fits at all.
    /// </summary>
    private bool _reservesSpaceForState;

    /// <summary>The free bytes as last measured, or null if the disk has not reported them.</summary>
    public long? Bytes => _freeBytes == long.MaxValue ? null : _freeBytes;

    /// <inheritdoc cref="DiskUsage.HasDeferredWrites"/>
    public bool HasDeferredWrites { get; init; }

    /// <summary>Whether the log's thread has reached <see cref="DiskFloors.NewData"/>, or the device has rejected a write.</summary>
    public bool IsLogFull { get; set; }

    /// <summary>Whether the log, or the snapshot that the leader is sending, does not fit.</summary>
    public bool HasRejectedData => IsLogFull || IsIncomingRejected;

    /// <inheritdoc cref="DiskFloors.Low"/>
    public bool IsLow => HasRejectedData || _freeBytes < Floors.Low;

    /// <summary><see cref="IsLow"/> as of the end of the last pass. The node then keeps as little log and history as it can.</summary>
    public bool WasLow { get; private set; }

    /// <summary>Determines for which peers a leader has space to keep old entries, as of the end of the last pass.</summary>
    public BacklogRule BacklogRule { get; private set; }

    /// <summary><see cref="DiskFloors.RetainedLogBytes"/> as of the end of the last pass. It is 0 if deletions need that space.</summary>
    public long RetainedLogBytes { get; private set; }

    /// <summary>
    /// The maximum size of history that the disk allows. Snapshots contain history too, so without this limit a small store could fill its disk permanently.
    /// </summary>
    public long HistoryBytesMax
    {
        get
        {
            if (IsOwnDiskFull(0) || peers.BlockGrowthPermanently) return Floors.HistoryBytesMin;
            if (!options.Store.YieldsToBudget) return long.MaxValue;
            if (WasLow) return Math.Max(Floors.HistoryBytesMin, _freeBytes / HistoryDivisorOnLowDisk);
            return Math.Max(options.Store.HistoryBytesMax, (_freeBytes / HistoryDivisor) + (store?.Engine.Keys.HistoryBytes / HistoryDivisor ?? 0));
        }
    }

    private bool IsIncomingRejected => applier.AppliedIndex <= _rejectedPart?.Snapshot.Last.Index;

    public DiskFloors Floors => options.Snapshots.FloorsFor(new DiskUsage
    {
        SnapshotBytes = raft.Snapshot.Bytes,
        LogBytes = raft.Log.Bytes,
        UnwrittenBytes = pages?.Store.UnwrittenBytes ?? 0,
        CleaningBytes = pages is { WritesCheckpoints: true } ? pages.Store.CleaningBytes : null,
        AwaitedStateBytes = _reservesSpaceForState ? store!.StateBytes : 0,
        HasStore = store is not null,
        HasDeferredWrites = HasDeferredWrites,
        CanDropLog = applier.AppliedIndex > raft.Snapshot.Last.Index || _reservesSpaceForState,
    });

    public DiskPressure Pressure(TimeSpan now) => IsUnwritable(now) ? DiskPressure.Full
        : IsIncomingRejected ? DiskPressure.NoSpaceForState
        : BlocksGrowth(0) ? DiskPressure.RejectsGrowth : DiskPressure.None;

    /// <summary>Returns whether the disk is too small for this much history. It is false for a low disk, for which deleting is the remedy.</summary>
    public bool LacksSpaceForHistory(long bytes) => !WasLow && !BlocksGrowth(0) && bytes - (bytes / HistoryDivisor) > HistoryBytesMax;

    /// <summary>Returns whether the given amount of new data is rejected, because of this node's disk or the disks that a commit needs.</summary>
    public bool BlocksGrowth(long bytes) => IsOwnDiskFull(bytes) || peers.BlockGrowth;

    /// <summary>Returns whether the given amount of new data would take the free space below the threshold for new data.</summary>
    public bool IsOwnDiskFull(long bytes) => IsLogFull || (_hasFloors && _freeBytes - bytes < Floors.WaitingData);

    /// <summary>
    /// Returns whether even a deletion of the given size would take the free space below the threshold for deletions. Without a store, or if the disk has not
    /// been measured, a deletion is treated like new data.
    /// </summary>
    public bool BlocksDeletions(long bytes, TimeSpan now) =>
        store is null || !_hasFloors || Bytes is null ? IsOwnDiskFull(bytes) : BytesWithoutSave(now) - bytes < Floors.Deletions;

    /// <summary>Returns whether the disk accepts no entries at all.</summary>
    public bool IsUnwritable(TimeSpan now) => IsLogFull && BlocksDeletions(0, now);

    /// <summary>
    /// Returns the space that a leader keeps free in addition to its uncommitted entries, or 0 while the disk is far from that limit. Entries that the next
    /// leader truncates stay on disk until a save, and no save is possible before that leader's own uncommitted entries have been written too. For example,
    /// with 100 bytes free, a leader accepts about 25 bytes of uncommitted entries: a follower needs 25 for those entries, 25 for their save, and 50 for the
    /// truncated entries of two earlier leaders.
    /// </summary>
    public long BytesReservedForTruncations()
    {
        if (raft.Membership.Voters.Length == 1 || !IsOwnDiskFull(TruncatedTermsMax * raft.Log.Bytes)) return 0;
        if ((_uncommitted.Term, _uncommitted.After) != (raft.Term, raft.CommitIndex)) _uncommitted = (raft.Term, raft.CommitIndex, raft.CommitIndex, 0);
        raft.Log.CountFitting(_uncommitted.Through + 1, int.MaxValue, long.MaxValue, out long addedBytes);
        (_uncommitted.Through, _uncommitted.Bytes) = (raft.Log.LastIndex, _uncommitted.Bytes + addedBytes);
        return TruncatedTermsMax * _uncommitted.Bytes;
    }

    /// <summary>Returns whether a save on a low disk is worth its cost. Without this check, every write would trigger a save.</summary>
    /// <param name="freedBytes">The bytes of log that the save would let the node drop.</param>
    public bool IsSaveWorthwhile(long freedBytes)
    {
        DiskFloors floors = Floors;
        bool freesNoticeably = HasRejectedData || freedBytes * FreedBytesDivisor > _freeBytes - (floors.NewData - floors.ReserveBytes);
        bool paysForItself = freedBytes * 4 > raft.Snapshot.Bytes;
        bool cannotWait = _freeBytes - freedBytes < floors.Urgent;
        return freesNoticeably && (paysForItself || cannotWait);
    }

    /// <summary>Sets the free space thresholds that the log must respect when it writes a batch.</summary>
    public void SetFloors(PersistBatch batch, bool isSaving)
    {
        if (!_hasFloors) return;
        DiskFloors floors = Floors;
        Invariant.Holds(floors.AdmittedData <= floors.WaitingData,
            "the log accepts a put that its node has admitted (D7)", floors.AdmittedData, floors.WaitingData);
        Invariant.Holds(floors.Deletions <= floors.WaitingData, "a disk that accepts a put also accepts a deletion (D7)", floors.Deletions, floors.WaitingData);
        (batch.FullBelow, batch.LeavesFree) = (floors.NewData, floors.AdmittedData);
        batch.IsBesideSnapshot = isSaving;
        batch.DeletionsLeaveFree = store is null ? null : floors.AdmittedDeletions;
    }

    /// <summary>Updates the values that depend on the free space. Call it at the end of a pass.</summary>
    public void Tick(TimeSpan now)
    {
        // Once the space is reserved, it stays reserved, because the state itself uses it up as it arrives.
        _reservesSpaceForState = pages is { LacksValueForEntry: true } && (_reservesSpaceForState || _freeBytes > store!.StateBytes);
        WasLow = _hasFloors && IsLow;
        BacklogRule = WasLow ? BacklogRuleOnLowDisk(now) : BacklogRule.ForAll;
        RetainedLogBytes = WasLow && HasDeferredWrites && !BlocksDeletions(0, now) ? Floors.RetainedLogBytes : 0;
    }

    public void OnMeasured(long freeBytes) => _freeBytes = freeBytes;

    public void OnSaveBegun(TimeSpan now) => _beforeSave = (BytesWithoutSave(now), TimeSpan.MaxValue);

    public void OnSaved(TimeSpan now) => _beforeSave.Until = now + options.Raft.ElectionTimeoutMin;

    public void OnNotSaved() => _beforeSave = default;

    /// <summary>
    /// Handles the result of storing a part of the leader's snapshot. The part was stored or did not fit, or the leader only asked how much has been received.
    /// </summary>
    public void OnPartStored(SnapshotResult.Stored part)
    {
        if (part.IsFull) _rejectedPart = part;
        else if (part.NextOffset > _rejectedPart?.NextOffset) _rejectedPart = null;
    }

    public void OnTransferEnded() => _rejectedPart = null;

    private BacklogRule BacklogRuleOnLowDisk(TimeSpan now)
    {
        DiskFloors floors = Floors;
        if (pages is not { WritesCheckpoints: true } || BytesWithoutSave(now) < floors.Backlog) return BacklogRule.None;
        bool staysSmall = raft.Backlog.Bytes + raft.Log.Bytes <= floors.SmallBacklogBytes;
        return staysSmall && !IsLogFull ? BacklogRule.ForAll : BacklogRule.ForAdvancingPeers;
    }

    /// <summary>The free space, counting as free what the last save has taken: the save returns that space when it replaces the older snapshot.</summary>
    private long BytesWithoutSave(TimeSpan now) =>
        now < _beforeSave.Until ? Math.Max(_freeBytes, Math.Min(_beforeSave.Bytes, _freeBytes + raft.Snapshot.Bytes)) : _freeBytes;
}
