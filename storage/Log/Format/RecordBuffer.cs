using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Wal.Format;

/// <summary>Holds the consecutive, checksum-chained records of one write. The buffer is reused for later writes, unless it is unusually large.</summary>
/// <param name="keptBytesMax">The largest buffer that is kept for a write that needs no more than that.</param>
internal sealed class RecordBuffer(long keptBytesMax)
{
    private byte[] _bytes = new byte[4 << 10];
    private LogAddress _start;
    private long _syncedThrough;

    /// <summary>The checksum of the last record so far, to which the next record is chained.</summary>
    public uint Chain { get; private set; }

    public int Length { get; private set; }

    /// <summary>The size of the buffer, including its unused part.</summary>
    public int Capacity => _bytes.Length;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Length);

    /// <summary>Empties the buffer for a new write.</summary>
    /// <param name="start">Where the first record will be.</param>
    /// <param name="chain">Checksum of the record before it.</param>
    /// <param name="syncedThrough">Everything before this address is durable.</param>
    /// <param name="bytes">The total size of the records that will be appended.</param>
    public void Begin(LogAddress start, uint chain, LogAddress syncedThrough, long bytes)
    {
        Invariant.Holds(bytes <= Array.MaxLength, "one write fits in one buffer");
        long most = bytes <= keptBytesMax ? keptBytesMax : Array.MaxLength;
        if (bytes > _bytes.Length || _bytes.Length > most) _bytes = new byte[Math.Min(most, bytes + (bytes / 4))];
        _start = start;
        _syncedThrough = syncedThrough.Packed;
        Chain = chain;
        Length = 0;
    }

    public void Append(RecordKind kind, long index, long term) => Append(new RecordHeader(0, Chain, 0, kind, 0, index, term, _syncedThrough), default);

    public void Append(RecordKind kind, in Entry entry) => Append(
        new RecordHeader(0, Chain, entry.Payload.Length, kind, entry.Kind, entry.Index, entry.Term, _syncedThrough, entry.Stamp), entry.Payload.Span);

    private void Append(in RecordHeader header, ReadOnlySpan<byte> payload)
    {
        Chain = header.Write(_bytes.AsSpan(Length), payload, LogAddress.At(_start.Sequence, _start.Offset + Length));
        Length += (int)header.Total;
    }
}
