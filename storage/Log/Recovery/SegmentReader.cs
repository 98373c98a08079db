using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>Reads a segment through a sliding buffer.</summary>
/// <param name="file">The segment.</param>
/// <param name="aheadBytesMax">
/// The largest read-ahead, which must be at least 32. The read-ahead starts at 1/32 of this, and doubles until it reaches it.
/// </param>
/// <param name="before">A reader that is no longer used, and whose buffer this reader takes over.</param>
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
    /// Reads the record at an address. Returns false unless a complete record is there, ends by <paramref name="end"/>, and has a valid checksum.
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

        // A segment that has been read this far is usually read to its end.
        _ahead = Math.Min(_ahead * 2, aheadBytesMax);
        _start = offset;
        _count = file.Read(offset, _window.AsSpan(0, wanted));
    }
}
