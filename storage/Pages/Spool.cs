using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;

namespace DEngine.Storage.Pages;

/// <summary>One long scratch file in segments, so that the disk space of its front can be freed while the rest is still to be read. One thread.</summary>
/// <param name="disk">Stays the caller's.</param>
/// <param name="purpose">In the names of the segments.</param>
/// <param name="segmentBytes">Of each segment but the last.</param>
internal sealed class Spool(IDisk disk, string purpose, long segmentBytes) : IDiskFile
{
    private readonly SortedSet<long> _segments = [];
    private IDiskFile? _open;
    private long _openSegment;
    private bool _isUnsynced;

    public long Length { get; private set; }

    /// <summary>The disk space that it takes, at most.</summary>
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

    /// <summary>No start reads a spool. It is synced only so that the log's syncs do not wait behind its bytes.</summary>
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
