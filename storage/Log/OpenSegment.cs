using DEngine.Core.Persistence;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

/// <summary>
/// The segment that is written to. 0 &lt; End &lt;= ZeroedThrough: what is behind the end has been written once already, with zeros or, in
/// a recycled file, in its former life, so that a sync has no file size or extent to make durable.
/// </summary>
internal sealed class OpenSegment(IDiskFile file, SegmentHeader header, long end, long zeroedThrough, WriteAheadLogOptions options) : IDisposable
{
    /// <summary>
    /// Bytes behind the end that are for notes alone: that entries are not needed, how the node lives. What makes room needs none of its own then (D7).
    /// </summary>
    public static readonly int NoteBytes = 16 * (int)RecordHeader.TotalBytes(0);

    private static readonly byte[] Zeros = new byte[256 << 10];

    private long _zeroedThrough = zeroedThrough;
    private long _refusedThrough;
    private ISyncThread? _syncing;

    public long Sequence => header.Sequence;

    /// <summary>What its first bytes say.</summary>
    public SegmentHeader Header => header;

    /// <summary>Where the next record goes.</summary>
    public LogAddress End { get; private set; } = LogAddress.At(header.Sequence, end);

    /// <summary>Highest index of an entry in this segment; 0: none.</summary>
    public long HighestIndex { get; set; }

    /// <summary>The offset at which the log last checked whether to close this segment early for lack of disk space.</summary>
    public long SpaceCheckedAt { get; set; }

    /// <summary>Whether so many bytes belong here; a segment without records takes any number.</summary>
    public bool HasRoomFor(long bytes) => End.Offset + bytes + NoteBytes <= options.SegmentBytes || End.Offset == SegmentHeader.Bytes;

    /// <summary>Whether a note of so many bytes belongs here.</summary>
    public bool HasRoomForNote(long bytes) => End.Offset + bytes <= Math.Max(options.SegmentBytes, _zeroedThrough) || End.Offset == SegmentHeader.Bytes;

    /// <summary>Writes records behind the last ones, as one operation.</summary>
    /// <exception cref="DiskFullException">The end is where it was. What may have been written behind it is gone before anything else is
    /// written there.</exception>
    public void Append(ReadOnlySpan<byte> records, bool isNote = false)
    {
        EraseRefused();
        long newEnd = End.Offset + records.Length;
        ZeroAhead(isNote ? newEnd : newEnd + NoteBytes);
        if (header.IsRecycled) ZeroLastBlock(newEnd);
        try
        {
            file.Write(End.Offset, records);
        }
        catch (DiskFullException)
        {
            _refusedThrough = newEnd;
            TryEraseRefused();
            throw;
        }
        End = LogAddress.At(header.Sequence, newEnd);
    }

    public void Sync()
    {
        WaitForSync();
        TryEraseRefused();
        SyncFile();
    }

    /// <summary>Has another thread sync what has been appended so far.</summary>
    public void BeginSync(ISyncThread thread)
    {
        TryEraseRefused();
        _syncing = thread;
        thread.Begin(SyncFile);
    }

    /// <summary>Comes before every other sync: the system reports a failure to only one of two that overlap (D6).</summary>
    public void WaitForSync()
    {
        ISyncThread? thread = _syncing;
        _syncing = null;
        thread?.Wait();
    }

    /// <summary>
    /// Overwrites what a refused write may have left behind the end, so that it cannot be taken for part of the log. Synced, because a
    /// later record in its place may happen to carry on the very chain that the leftovers hang on.
    /// </summary>
    public void EraseRefused()
    {
        if (_refusedThrough <= End.Offset) return;
        WaitForSync();
        WriteZeros(file, End.Offset, _refusedThrough);

        // It syncs the records before it too, so it is final like their own sync (D6).
        SyncFile();
        _refusedThrough = 0;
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

    private void TryEraseRefused()
    {
        try
        {
            EraseRefused();
        }
        catch (DiskFullException)
        {
            // Overwriting needs no room on most file systems. Where it does, the next append tries again, and refuses until it has succeeded.
        }
    }

    /// <summary>
    /// A write that ends inside a block which is not cached waits until the system has read that block. In a recycled file that is nearly every new block, so
    /// it is first written whole.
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
