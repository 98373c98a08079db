using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>Builds headers and records as docs/internals/wal-format.md describes them, without the engine's encoders.</summary>
internal static class LogBytes
{
    public const int SectorBytes = 512, RecordBytes = 48;

    public static byte[] Header(in SegmentHeader header)
    {
        byte[] bytes = new byte[SectorBytes];
        "DENGWAL1"u8.CopyTo(bytes);
        Put(bytes, 12, 4, 3);
        Put(bytes, 16, 8, header.Sequence);
        Put(bytes, 24, 8, header.NextIndex);
        Put(bytes, 32, 8, header.HardState.Term);
        Put(bytes, 40, 4, header.HardState.VotedFor.Value);
        Put(bytes, 44, 4, header.PreviousChecksum);
        Put(bytes, 48, 8, header.PreviousEnd);
        Put(bytes, 56, 4, (header.IsRecycled ? 1 : 0) + (header.GuessedAt != 0 ? 2 : 0));
        Put(bytes, 60, 1, (long)header.Incarnation.Recovery);
        Put(bytes, 64, 8, header.Incarnation.BootId);
        Put(bytes, 72, 8, (long)header.Owner.Value);
        Put(bytes, 80, 8, header.GuessedAt);
        return Seal(bytes, address: 0);
    }

    /// <summary>A record that holds no entry has its two numbers in the position of <paramref name="content"/>.</summary>
    public static byte[] Record(long address, uint previous, long synced, RecordKind kind, in Entry content)
    {
        byte[] bytes = new byte[(RecordBytes + content.Payload.Length + 7) / 8 * 8];
        Put(bytes, 4, 4, previous);
        Put(bytes, 8, 4, content.Payload.Length);
        Put(bytes, 12, 1, (long)kind);
        Put(bytes, 13, 1, (long)content.Kind);
        Put(bytes, 14, 2, 0x57A1 ^ (address >> 32));
        Put(bytes, 16, 8, content.Index);
        Put(bytes, 24, 8, content.Term);
        Put(bytes, 32, 8, synced);
        Put(bytes, 40, 8, (long)content.Stamp.Value);
        content.Payload.Span.CopyTo(bytes.AsSpan(RecordBytes));
        return Seal(bytes, address);
    }

    public static Entry ControlContent(long index, long term) => new(new LogPosition(term, index), 0, default);

    /// <summary>Writes the checksum into the bytes. Bytes at the beginning of a segment are treated as a header.</summary>
    public static byte[] Seal(byte[] bytes, long address)
    {
        if ((uint)address == 0) Put(bytes, 8, 4, Crc32C.Compute(bytes.AsSpan(12)));
        else Put(bytes, 0, 4, Crc32C.Compute(bytes.AsSpan(4), Crc32C.Compute(BitConverter.GetBytes(address))));
        return bytes;
    }

    public static void Put(byte[] bytes, int at, int count, long value)
    {
        for (int i = 0; i < count; i++) bytes[at + i] = (byte)(value >> (8 * i));
    }

    public static void Flip(byte[] bytes, int bit) => bytes[bit / 8] ^= (byte)(1 << (bit % 8));

    public static bool AreSame(ReadOnlySpan<Entry> one, ReadOnlySpan<Entry> other)
    {
        if (one.Length != other.Length) return false;
        for (int i = 0; i < one.Length; i++)
        {
            if ((one[i] with { Payload = other[i].Payload }) != other[i] || !one[i].Payload.Span.SequenceEqual(other[i].Payload.Span)) return false;
        }

        return true;
    }
}
