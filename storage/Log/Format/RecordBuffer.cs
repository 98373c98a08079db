using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Wal.Format;

/// <summary>The records of one write, one behind the other, chained. Reused from write to write; an unusually large one is not kept.</summary>
/// <param name="keptBytesMax">The most that is kept for a write that needs no more.</param>
internal sealed class RecordBuffer(long keptBytesMax)
{
    private byte[] _bytes = new byte[4 << 10];
    private LogAddress _start;
    private long _syncedThrough;

    /// <summary>Checksum of the last record so far: what the next one is chained to.</summary>
    public uint Chain { get; private set; }

    public int Length { get; private set; }

    /// <summary>Bytes that it takes, used or not.</summary>
    public int Capacity => _bytes.Length;

    public ReadOnlySpan<byte> Bytes => _bytes.AsSpan(0, Length);

    /// <summary>Starts over.</summary>
    /// <param name="start">Where the first record will be.</param>
    /// <param name="chain">Checksum of the record before it.</param>
    /// <param name="syncedThrough">Everything before this address is durable.</param>
    /// <param name="bytes">What all records together will take.</param>
    public void Begin(LogAddress start, uint chain, LogAddress syncedThrough, long bytes)
    {
        Invariant.Holds(bytes <= Array.MaxLength, "one write fits one buffer");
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
