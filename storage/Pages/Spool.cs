using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>
/// A long scratch file that is split into segments, so that the disk space at its start can be freed before the rest has been read. Not thread-safe.
/// </summary>
/// <param name="disk">The disk. The caller keeps ownership of it.</param>
/// <param name="purpose">A label that is used in the file names of the segments.</param>
/// <param name="segmentBytes">The size of each segment except the last.</param>
internal sealed class Spool(IDisk disk, string purpose, long segmentBytes) : IDiskFile
{
    private readonly SortedSet<long> _segments = [];
    private IDiskFile? _open;
    private long _openSegment;
    private bool _isUnsynced;

    public long Length { get; private set; }

    /// <summary>An upper bound on the disk space that the spool uses.</summary>
    public long HeldBytes => Math.Min(Length, _segments.Count * segmentBytes);

    public int Read(long offset, Span<byte> buffer)
    {
        int total = 0;
        while (total < buffer.Length && offset + total < Length)
        {
            (long segment, long at) = Math.DivRem(offset + total, segmentBytes);
            int count = Open(segment).Read(at, buffer.Slice(total, (int)Math.Min(buffer.Length - total, segmentBytes - at)));
            if (count == 0) break;
            total += count;
        }

        return total;
    }

    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            (long segment, long at) = Math.DivRem(offset, segmentBytes);
            int count = (int)Math.Min(bytes.Length, segmentBytes - at);
            Open(segment).Write(at, bytes[..count]);
            _isUnsynced = true;
            bytes = bytes[count..];
            offset += count;
            Length = Math.Max(Length, offset);
        }
    }

    public void SetLength(long length) => throw new NotSupportedException("A spool is only freed from its front.");

    /// <summary>Syncs the open segment. Startup never reads a spool, so this only keeps the log's syncs from waiting for the spool's bytes.</summary>
    public void Sync()
    {
        if (_isUnsynced) SnapshotFiles.Sync(_open!);
        _isUnsynced = false;
    }

    /// <summary>Deletes the segments that end at or before an offset.</summary>
    public void FreeBefore(long offset)
    {
        while (_segments.Count > 0 && _segments.Min is var first && first < offset / segmentBytes)
        {
            if (_openSegment == first) Dispose();
            disk.Delete(PageName.Scratch(purpose, first));
            _segments.Remove(first);
        }
    }

    public void Delete() => FreeBefore(long.MaxValue);

    /// <summary>Closes the open segment, and deletes nothing.</summary>
    public void Dispose()
    {
        _open?.Dispose();
        (_open, _isUnsynced) = (null, false);
    }

    private IDiskFile Open(long segment)
    {
        if (_open is not null && _openSegment == segment) return _open;
        Sync();
        Dispose();
        string name = PageName.Scratch(purpose, segment);
        (_open, _openSegment) = (_segments.Contains(segment) ? disk.Open(name) : disk.Create(name), segment);
        _segments.Add(segment);
        return _open;
    }
}
