using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.DiskSpace;

/// <summary>
/// The rules for the free space on a node's disk (D7). Only a save frees space, and a save needs space first, so a node gives way in steps as its disk fills:
/// it saves early and keeps less history (<see cref="IsLow"/>), then refuses new data (<see cref="BlocksGrowth"/>), and last refuses deletions too
/// (<see cref="IsReserveUsedUp"/>).
/// </summary>
/// <param name="raft">Knows the sizes of the log and of the newest snapshot.</param>
/// <param name="applier">Knows how far the log is applied.</param>
/// <param name="options">The node's limits.</param>
/// <param name="peers">What the other members have said about their disks.</param>
/// <param name="store">Null: the node has no key-value store.</param>
/// <param name="pages">Null: the store has no pages.</param>
internal sealed class FreeSpace(RaftNode raft, Applier applier, NodeOptions options, FullDisks peers, IStore? store, PageKeeper? pages)
{
    /// <summary>Even deletions leave one part in so many of the reserve free, because the log needs that to begin a new segment.</summary>
    private const int LastReserveShare = 6;

    /// <summary>The cut entries of so many leaders in a row fit on a disk.</summary>
    private const int CutTermsMax = 2;

    /// <summary>A save on a short disk waits until it frees one part in so many of the space that is left for new data.</summary>
    private const int FreedShareMin = 32;

    private const long HistoryShareOfReserve = 12, HistoryShareOfDisk = 16, PagedHistoryShareOfDisk = 4;

    private readonly SnapshotPolicy _policy = options.Snapshots;
    private long _freeBytes = long.MaxValue;

    /// <summary>The free space when the last save began. It counts while that save runs, and after it until the disk has been measured again.</summary>
    private (long Bytes, TimeSpan Until) _beforeSave;

    /// <summary>The bytes of a leader's entries after its commit index, as far as they are counted. Each command adds only the entries since the last.</summary>
    private (long Term, long After, long Through, long Bytes) _uncommitted;

    /// <summary>The part of the leader's snapshot that did not fit. It counts until a later part is stored, or the transfer ends.</summary>
    private SnapshotResult.Stored? _refusedPart;

    /// <summary>The next entry lacks a value, so no save can drop the log. The log then leaves room for the leader's state, if that fits at all.</summary>
    private bool _keepsRoomForState;

    /// <summary>As last measured; null: the disk has not said.</summary>
    public long? Bytes => _freeBytes == long.MaxValue ? null : _freeBytes;

    /// <summary>The log, or the snapshot that the leader sends, does not fit.</summary>
    public bool IsExhausted => raft.IsStorageFull || IsIncomingRefused;

    /// <summary>
    /// At most two more snapshots fit. New data is refused when only one fits (<see cref="PersistBatch.FullBelow"/>), so between the two limits a save has time
    /// to free space.
    /// </summary>
    public bool IsLow => IsExhausted || _freeBytes - _policy.ReserveBytes < NextSnapshotBytes + KeptFreeBytes;

    /// <summary>The most history that the disk allows. Snapshots hold history too, so without this limit a small store could fill its disk for good.</summary>
    public long HistoryBytesMax => IsOwnDiskFull(0) || peers.BlockGrowthForGood ? HistoryBytesMin
        : !options.Store.YieldsToBudget ? long.MaxValue
        : raft.IsRoomShort ? Math.Max(HistoryBytesMin, _freeBytes / HistoryShareOfDisk)
        : Math.Max(options.Store.HistoryBytesMax, (_freeBytes / PagedHistoryShareOfDisk) + (store?.Engine.Keys.HistoryBytes / PagedHistoryShareOfDisk ?? 0));

    private long HistoryBytesMin => Math.Max(1, _policy.ReserveBytes / HistoryShareOfReserve);

    private bool IsIncomingRefused => applier.AppliedIndex <= _refusedPart?.Snapshot.Last.Index;

    /// <summary>
    /// The most that the next save takes, or the leader's state in its place. A state grows by no more than the log's bytes, but pages also get kept values and
    /// tombstones.
    /// </summary>
    private long NextSnapshotBytes => raft.Snapshot.Bytes + (_keepsRoomForState ? raft.StateBytes : 0) + pages switch
    {
        null => raft.Log.Bytes,
        { WritesCheckpoints: true } => Math.Max(pages.Store.UnwrittenBytes, raft.Log.Bytes),
        _ => pages.Store.UnwrittenBytes + raft.Log.Bytes,
    };

    /// <summary>
    /// What new data leaves free, so that a full store can be emptied: space for the next save, and for one step of cleaning pages. A store that writes whole
    /// snapshots cleans nothing. It keeps a reserve instead, for the puts that are already admitted and for the deletions behind them.
    /// </summary>
    private long KeptFreeBytes => NextSnapshotBytes
        + (pages is { WritesCheckpoints: true } ? pages.Store.CleaningBytes : store is null ? 0 : Math.Min(_policy.ReserveBytes, NextSnapshotBytes / 4));

    public DiskPressure Pressure(TimeSpan now) => IsUnwritable(now) ? DiskPressure.Full
        : IsIncomingRefused ? DiskPressure.NoRoomForState
        : BlocksGrowth(0) ? DiskPressure.RefusesGrowth : DiskPressure.None;

    /// <summary>Whether so many bytes of new data are refused, because of this node's disk or of the disks that a commit needs.</summary>
    public bool BlocksGrowth(long bytes) => IsOwnDiskFull(bytes) || peers.BlockGrowth;

    /// <summary>Whether so many bytes of new data would take space that is kept free. The log may report a full disk a little earlier.</summary>
    public bool IsOwnDiskFull(long bytes) => raft.IsStorageFull || (_policy.IsEnabled && _freeBytes - bytes < KeptFreeBytes);

    /// <summary>
    /// Whether even a deletion of so many bytes does not fit. Tombstones that are in no page yet do not count, because a compaction can drop them unwritten.
    /// A node has no reserve without a store, without snapshots, or while its free space is unknown.
    /// </summary>
    public bool IsReserveUsedUp(long bytes, TimeSpan now) => store is null || !_policy.IsEnabled || Bytes is null ? IsOwnDiskFull(bytes)
        : BytesWithoutSave(now) - bytes < raft.Snapshot.Bytes + raft.Log.Bytes + (_policy.ReserveBytes / LastReserveShare);

    /// <summary>Whether the disk takes no entry at all.</summary>
    public bool IsUnwritable(TimeSpan now) => raft.IsStorageFull && IsReserveUsedUp(0, now);

    /// <summary>
    /// What a leader keeps free beside its uncommitted entries; 0 while the disk is far from that limit. Entries that the next leader cuts stay on disk until
    /// a save, and no save is possible before that leader's own uncommitted entries have been written too. With 100 bytes free, a leader takes about 25
    /// in advance. A follower then has space for those, for their save, and for the cut entries of two earlier leaders.
    /// </summary>
    public long BytesKeptForCuts()
    {
        if (raft.Membership.Voters.Length == 1 || !IsOwnDiskFull(CutTermsMax * raft.Log.Bytes)) return 0;
        if ((_uncommitted.Term, _uncommitted.After) != (raft.Term, raft.CommitIndex)) _uncommitted = (raft.Term, raft.CommitIndex, raft.CommitIndex, 0);
        raft.Log.CountFitting(_uncommitted.Through + 1, int.MaxValue, long.MaxValue, out long addedBytes);
        (_uncommitted.Through, _uncommitted.Bytes) = (raft.Log.LastIndex, _uncommitted.Bytes + addedBytes);
        return CutTermsMax * _uncommitted.Bytes;
    }

    /// <summary>
    /// Whether a save frees more than a quarter of what it writes, or new data would be refused before the log has grown that far. A save that frees next to
    /// nothing waits while the disk takes new data, or every write would cause one.
    /// </summary>
    /// <param name="freedBytes">The bytes of log that the save would let the node drop.</param>
    public bool IsSaveWorthwhile(long freedBytes) => (IsExhausted || freedBytes * FreedShareMin > _freeBytes - KeptFreeBytes)
        && (freedBytes * 4 > raft.Snapshot.Bytes || freedBytes > _freeBytes - _policy.ReserveBytes - KeptFreeBytes);

    /// <summary>Tells the log how much space it has to leave free when it writes this batch.</summary>
    public void SetLimits(PersistBatch batch, bool isSaving)
    {
        if (!_policy.IsEnabled) return;
        batch.FullBelow = KeptFreeBytes;
        batch.IsOfStore = store is not null;

        // Half of the reserve is for puts that a leader has admitted, whose disk may be a little less full than this one.
        if (applier.AppliedIndex > raft.Snapshot.Last.Index || _keepsRoomForState) batch.LeavesFree = (NextSnapshotBytes + KeptFreeBytes) / 2;
        else batch.LeavesFree = raft.Snapshot.IsNone ? NextSnapshotBytes / 2 : raft.Snapshot.Bytes;
        batch.IsBesideSnapshot = isSaving;
    }

    /// <summary>Tells Raft whether free space is low, in which case it keeps as little log as it can, and whether a backlog still fits.</summary>
    public void Tick(TimeSpan now)
    {
        // Once the room is kept it stays so, because the state itself takes it as it arrives.
        _keepsRoomForState = pages is { LacksValueForEntry: true } && (_keepsRoomForState || _freeBytes > raft.StateBytes);
        raft.IsRoomShort = _policy.IsEnabled && IsLow;
        raft.HasRoomForBacklog = !raft.IsRoomShort || CanFreeItself(now);
    }

    public void OnMeasured(long freeBytes) => _freeBytes = freeBytes;

    public void OnSaveBegun(TimeSpan now) => _beforeSave = (BytesWithoutSave(now), TimeSpan.MaxValue);

    public void OnSaved(TimeSpan now) => _beforeSave.Until = now + options.Raft.ElectionTimeoutMin;

    public void OnNotSaved() => _beforeSave = default;

    /// <summary>A part of the leader's snapshot has been stored or has not fitted, or the leader has only asked how much is here.</summary>
    public void OnPartStored(SnapshotResult.Stored part)
    {
        if (part.IsFull) _refusedPart = part;
        else if (part.NextOffset > _refusedPart?.NextOffset) _refusedPart = null;
    }

    public void OnTransferEnded() => _refusedPart = null;

    /// <summary>Whether the next checkpoint and one step of cleaning fit, which is what a store with pages needs to give space back.</summary>
    private bool CanFreeItself(TimeSpan now) =>
        pages is { WritesCheckpoints: true } && BytesWithoutSave(now) >= raft.Snapshot.Bytes + pages.Store.UnwrittenBytes + pages.Store.CleaningBytes;

    /// <summary>The free space, counting as free what the last save has taken: the save returns that space when it replaces the older snapshot.</summary>
    private long BytesWithoutSave(TimeSpan now) =>
        now < _beforeSave.Until ? Math.Max(_freeBytes, Math.Min(_beforeSave.Bytes, _freeBytes + raft.Snapshot.Bytes)) : _freeBytes;
}
