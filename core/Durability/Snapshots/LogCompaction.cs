using DEngine.Core.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// Drops the part of a log that a snapshot covers (paper §7), less what followers a little behind may still need; but memory has a limit. The disk drops the
/// same part later, so it may owe that.
/// </summary>
internal sealed class LogCompaction(SnapshotPolicy policy)
{
    /// <summary>
    /// While a snapshot is getting on to a peer, the log may hold so many times what it may otherwise: what follows the snapshot must still be there when it
    /// has arrived, or another one would have to be sent, for as long as clients write.
    /// </summary>
    public const int GrowthForTransfer = 4;

    /// <summary>
    /// The disk may hold what the log here does not begin with any more: of a former life, which ended before it had dropped it, of before a leader's
    /// snapshot, or in files that hold nothing else but what was cut.
    /// </summary>
    private bool _isDropOwed = true;

    /// <summary>The last entry of a part of the log that is damaged on disk: it is dropped as soon as a snapshot covers it (Y4).</summary>
    public long DamagedThrough { get; set; }

    /// <summary>Bytes of entries that the log may hold, before everything that a snapshot covers is dropped.</summary>
    public long BytesMax(long snapshotBytes, bool isSendingSnapshot) =>
        Math.Min(policy.LogBytesBeside(snapshotBytes) * (isSendingSnapshot ? GrowthForTransfer : 1), policy.LogBytesInTransferMax);

    /// <summary>Entries were cut, which may be all that kept a file of the log.</summary>
    public void OnTruncated() => _isDropOwed = true;

    /// <summary>Drops what need not be kept.</summary>
    /// <param name="log">The log.</param>
    /// <param name="snapshotIndex">What the newest snapshot covers.</param>
    /// <param name="transferIndex">What the oldest snapshot covers that is on its way to a peer: the log has to go on from there.</param>
    /// <param name="appliedIndex">
    /// What has been applied: the rest is still to be read from the log. For an archive it may lie before the log's base. The disk then keeps the base's entry,
    /// or every start would cost the log one more entry.
    /// </param>
    /// <param name="keepsLeast">Nothing is kept that the newest snapshot covers.</param>
    /// <param name="beforeDrop">Told the last entry that goes.</param>
    /// <param name="retainedBytes">The size up to which the log keeps its usual entries despite <paramref name="keepsLeast"/>.</param>
    /// <returns>Whether the disk is to drop what precedes the log.</returns>
    public bool Compact(
        RaftLog log, long snapshotIndex, long transferIndex, long appliedIndex, bool keepsLeast, Action<long>? beforeDrop = null, long retainedBytes = 0)
    {
        Invariant.Holds(snapshotIndex <= log.LastIndex, "log and snapshot join (K4)", snapshotIndex, log.LastIndex);
        long through = Math.Min(snapshotIndex - policy.RetainedEntries, transferIndex);
        bool isDamaged = DamagedThrough > log.Base.Index && DamagedThrough <= snapshotIndex;
        if (isDamaged || (keepsLeast && retainedBytes == 0)) through = snapshotIndex;
        else if (keepsLeast) through = Math.Min(snapshotIndex, Math.Max(through, LastToDrop(log, snapshotIndex, retainedBytes)));
        through = Math.Min(through, appliedIndex);
        if (through >= log.FirstIndex) beforeDrop?.Invoke(through);
        if (through >= log.FirstIndex) log.DropThrough(through);
        else if (!_isDropOwed || appliedIndex < log.Base.Index) return false;
        Invariant.Holds(log.Base.Index <= snapshotIndex, "what was dropped is in a snapshot (K2)", log.Base, snapshotIndex);
        _isDropOwed = false;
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
