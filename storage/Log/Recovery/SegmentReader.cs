using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>Reads a segment through a window that moves with what is asked for.</summary>
/// <param name="file">The segment.</param>
/// <param name="aheadBytesMax">The window begins at 1/32 of this, and doubles up to it; 32 and up.</param>
/// <param name="before">A reader that is not used any more, and leaves its window to this one.</param>
internal sealed class SegmentReader(IDiskFile file, int aheadBytesMax, SegmentReader? before = null)
{
    private byte[] _window = before?._window is { } left && left.Length <= aheadBytesMax ? left : [];
    private long _start;
    private int _count;
    private int _ahead = aheadBytesMax / 32;

    /// <summary>Length of the file, in bytes, when reading began.</summary>
    public long Length { get; } = file.Length;

    /// <summary>Bytes from <paramref name="offset"/>, fewer only at the end of the file. Valid until the next call.</summary>
    public ReadOnlySpan<byte> Read(long offset, int count)
    {
        if (offset < _start || offset + count > _start + _count) Fill(offset, count);
        int within = (int)(offset - _start);
        return _window.AsSpan(within, Math.Min(count, _count - within));
    }

    /// <summary>
    /// Reads the record at an address, when a whole one is there, before <paramref name="end"/>, and its checksum is right.
    /// </summary>
    public bool TryReadRecord(LogAddress address, long end, out RecordHeader header, out ReadOnlySpan<byte> payload)
    {
        payload = default;
        if (!RecordHeader.TryRead(Read(address.Offset, RecordHeader.Bytes), address.Sequence, out header)) return false;
        if (header.Total > end - address.Offset) return false;
        ReadOnlySpan<byte> record = Read(address.Offset, (int)header.Total);
        if (record.Length < header.Total || RecordHeader.ChecksumOf(record, address) != header.Checksum) return false;
        payload = record.Slice(RecordHeader.Bytes, header.PayloadLength);
        return true;
    }

    private void Fill(long offset, int count)
    {
        long available = Math.Max(0, Length - offset);
        int wanted = (int)Math.Min(available, Math.Max(count, _ahead));
        if (_window.Length < wanted) _window = new byte[wanted];

        // What has been read so far is mostly read to its end.
        _ahead = Math.Min(_ahead * 2, aheadBytesMax);
        _start = offset;
        _count = file.Read(offset, _window.AsSpan(0, wanted));
    }
}
