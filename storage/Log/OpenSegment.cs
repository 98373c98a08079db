using DEngine.Core.Persistence;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

/// <summary>
/// The segment that is being written to. 0 &lt; End &lt;= ZeroedThrough: the space after the end has already been written once, with zeros or by the previous
/// use of a recycled file, so that a sync has no file size or extent to make durable.
/// </summary>
internal sealed class OpenSegment(IDiskFile file, SegmentHeader header, long end, long zeroedThrough, WriteAheadLogOptions options) : IDisposable
{
    /// <summary>
    /// The bytes after the end that are reserved for control records, which drop entries or record the node's status. A write that frees space then needs no
    /// space of its own (D7).
    /// </summary>
    public static readonly int ControlRecordBytes = 16 * (int)RecordHeader.TotalBytes(0);

    private static readonly byte[] Zeros = new byte[256 << 10];

    private long _zeroedThrough = zeroedThrough;
    private long _rejectedThrough;
    private ISyncThread? _syncing;

    public long Sequence => header.Sequence;

    /// <summary>The segment's header.</summary>
    public SegmentHeader Header => header;

    /// <summary>Where the next record goes.</summary>
    public LogAddress End { get; private set; } = LogAddress.At(header.Sequence, end);

    /// <summary>The highest index of an entry in this segment, or 0 if there is none.</summary>
    public long HighestIndex { get; set; }

    /// <summary>The offset at which the log last checked whether to close this segment early for lack of disk space.</summary>
    public long SpaceCheckedAt { get; set; }

    /// <summary>Whether this many bytes fit into the segment. A segment without records accepts any number.</summary>
    public bool HasSpaceFor(long bytes) => End.Offset + bytes + ControlRecordBytes <= options.SegmentBytes || End.Offset == SegmentHeader.Bytes;

    /// <summary>Whether a control record of this many bytes fits into the segment.</summary>
    public bool HasSpaceForControlRecord(long bytes) =>
        End.Offset + bytes <= Math.Max(options.SegmentBytes, _zeroedThrough) || End.Offset == SegmentHeader.Bytes;

    /// <summary>Appends records with a single write.</summary>
    /// <exception cref="DiskFullException">
    /// The end is unchanged. Any bytes that were written after it are erased before anything else is written there.
    /// </exception>
    public void Append(ReadOnlySpan<byte> records, bool isControlRecord = false)
    {
        EraseRejectedWrite();
        long newEnd = End.Offset + records.Length;
        ZeroAhead(isControlRecord ? newEnd : newEnd + ControlRecordBytes);
        if (header.IsRecycled) ZeroLastBlock(newEnd);
        try
        {
            file.Write(End.Offset, records);
        }
        catch (DiskFullException)
        {
            _rejectedThrough = newEnd;
            TryEraseRejected();
            throw;
        }
        End = LogAddress.At(header.Sequence, newEnd);
    }

    public void Sync()
    {
        WaitForSync();
        TryEraseRejected();
        SyncFile();
    }

    /// <summary>Has another thread sync what has been appended so far.</summary>
    public void BeginSync(ISyncThread thread)
    {
        TryEraseRejected();
        _syncing = thread;
        thread.Begin(SyncFile);
    }

    /// <summary>
    /// Waits for a background sync. Call it before every other sync, because the system reports a failure to only one of two overlapping syncs (D6).
    /// </summary>
    public void WaitForSync()
    {
        ISyncThread? thread = _syncing;
        _syncing = null;
        thread?.Wait();
    }

    /// <summary>
    /// Overwrites what a rejected write may have left after the end, so that it cannot be mistaken for a part of the log. This is synced, because a later
    /// record in its place may happen to continue the same checksum chain that the leftovers depend on.
    /// </summary>
    public void EraseRejectedWrite()
    {
        if (_rejectedThrough <= End.Offset) return;
        WaitForSync();
        WriteZeros(file, End.Offset, _rejectedThrough);

        // This also syncs the earlier records, so a failure is final, as for their own sync (D6).
        SyncFile();
        _rejectedThrough = 0;
    }

    public void Dispose() => file.Dispose();

    /// <summary>Fills a part of a file with zeros.</summary>
    public static void WriteZeros(IDiskFile file, long start, long end)
    {
        for (long offset = start; offset < end;)
        {
            int count = (int)Math.Min(end - offset, Zeros.Length);
            file.Write(offset, Zeros.AsSpan(0, count));
            offset += count;
        }
    }

    private void SyncFile() => FinalSync.Of(file, "The log");

    private void TryEraseRejected()
    {
        try
        {
            EraseRejectedWrite();
        }
        catch (DiskFullException)
        {
            // On most file systems, overwriting needs no space. Where it does, the next append tries again, and fails until that has succeeded.
        }
    }

    /// <summary>
    /// Writes the entire last block first. A write that ends inside an uncached block waits until the system has read that block, and in a recycled file that
    /// is nearly every new block.
    /// </summary>
    private void ZeroLastBlock(long newEnd)
    {
        long start = newEnd - (newEnd % options.BlockBytes);
        if (start >= End.Offset && start < newEnd) WriteZeros(file, start, Math.Min(start + options.BlockBytes, _zeroedThrough));
    }

    private void ZeroAhead(long through)
    {
        if (through <= _zeroedThrough) return;
        long target = Math.Max(through, Math.Min(options.SegmentBytes, through + options.ZeroAheadBytes));
        WriteZeros(file, _zeroedThrough, target);
        _zeroedThrough = target;
    }
}
