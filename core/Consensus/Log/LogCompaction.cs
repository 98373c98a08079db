using DEngine.Core.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Drops the part of the log that a snapshot covers (paper §7), but keeps entries that slightly lagging followers may still need, as far as the memory limit
/// allows. The disk drops the same part later, so that drop may still be pending.
/// </summary>
internal sealed class LogCompaction(SnapshotPolicy policy)
{
    /// <summary>
    /// The factor by which the log may exceed its usual limit while a snapshot is being sent to a peer. The entries after the snapshot must still exist when it
    /// has arrived. Otherwise, another snapshot would have to be sent, and so on for as long as clients write.
    /// </summary>
    public const int GrowthForTransfer = 4;

    /// <summary>
    /// Whether the disk may still hold entries from before the start of the in-memory log. They may be from an earlier incarnation that ended before dropping
    /// them, from before a leader's snapshot, or in files that otherwise hold only truncated entries.
    /// </summary>
    private bool _isDiskDropPending = true;

    /// <summary>The last index of a part of the log that is corrupted on disk. That part is dropped as soon as a snapshot covers it (Y4).</summary>
    public long CorruptedThrough { get; set; }

    /// <summary>Returns the size that the log may reach before everything that a snapshot covers is dropped.</summary>
    public long BytesMax(long snapshotBytes, bool isSendingSnapshot) =>
        Math.Min(policy.LogBytesBeside(snapshotBytes) * (isSendingSnapshot ? GrowthForTransfer : 1), policy.LogBytesInTransferMax);

    /// <summary>Records a truncation. The truncated entries may have been the only reason to keep a log file.</summary>
    public void OnTruncated() => _isDiskDropPending = true;

    /// <summary>Drops the entries that no longer need to be kept.</summary>
    /// <param name="log">The log.</param>
    /// <param name="snapshotIndex">The last index that the newest snapshot covers.</param>
    /// <param name="transferIndex">The last index of the oldest snapshot that is being sent to a peer. The entries after it must be kept.</param>
    /// <param name="appliedIndex">
    /// The index up to which entries have been applied, and archived if there is an archive. Later entries still have to be read from the log.
    /// Archiving may lag so that this index is before the log's base. The disk then keeps the base's entry, because otherwise the log would lose one
    /// more entry at every startup.
    /// </param>
    /// <param name="keepsLeast">True to keep nothing that the newest snapshot covers, apart from <paramref name="retainedBytes"/>.</param>
    /// <param name="beforeDrop">Called with the index of the last entry to drop, before the entries are dropped.</param>
    /// <param name="retainedBytes">The size up to which the log keeps entries for lagging followers despite <paramref name="keepsLeast"/>.</param>
    /// <returns>True if the disk should drop the entries before the start of the log.</returns>
    public bool Compact(
        RaftLog log, long snapshotIndex, long transferIndex, long appliedIndex, bool keepsLeast, Action<long>? beforeDrop = null, long retainedBytes = 0)
    {
        Invariant.Holds(snapshotIndex <= log.LastIndex, "the snapshot does not end after the log (K4)", snapshotIndex, log.LastIndex);
        long through = Math.Min(snapshotIndex - policy.RetainedEntries, transferIndex);
        bool isCorrupted = CorruptedThrough > log.Base.Index && CorruptedThrough <= snapshotIndex;
        if (isCorrupted || (keepsLeast && retainedBytes == 0)) through = snapshotIndex;
        else if (keepsLeast) through = Math.Min(snapshotIndex, Math.Max(through, LastToDrop(log, snapshotIndex, retainedBytes)));
        through = Math.Min(through, appliedIndex);
        if (through >= log.FirstIndex) beforeDrop?.Invoke(through);
        if (through >= log.FirstIndex) log.DropThrough(through);
        else if (!_isDiskDropPending || appliedIndex < log.Base.Index) return false;
        Invariant.Holds(log.Base.Index <= snapshotIndex, "compacted entries are covered by a snapshot (K2)", log.Base, snapshotIndex);
        _isDiskDropPending = false;
        return true;
    }

    /// <summary>Returns the index through which the log must be dropped to fit into a size, but at most <paramref name="snapshotIndex"/>.</summary>
    private static long LastToDrop(RaftLog log, long snapshotIndex, long bytesMax)
    {
        long index = log.Base.Index;
        for (long bytes = log.Bytes; bytes > bytesMax && index < snapshotIndex;) bytes -= log[++index].Size;
        return index;
    }
}
