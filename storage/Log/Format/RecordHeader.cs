using System.Buffers.Binary;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Wal.Format;

/// <summary>
/// The on-disk header of a record (docs/internals/wal-format.md). The checksum covers the entire record except itself, including the padding. It is seeded with
/// the record's address, so a record is valid only where it was meant to be written.
/// </summary>
internal readonly record struct RecordHeader(
    uint Checksum, uint PreviousChecksum, int PayloadLength, RecordKind Kind, EntryKind EntryKind, long Index, long Term, long SyncedThrough,
    EntryStamp Stamp = default)
{
    public const int Bytes = 48;
    public const int Alignment = 8;
    public const int MarkOffset = 14;

    /// <summary>The maximum payload size, which is what an array can hold, with space for a header.</summary>
    public const int PayloadBytesMax = 0x7000_0000;

    private const int ChecksumBytes = sizeof(uint);

    /// <summary>The entry that the record holds.</summary>
    public Entry ToEntry(ReadOnlySpan<byte> payload) => new(new LogPosition(Term, Index), EntryKind, payload.ToArray(), Stamp);

    /// <summary>Bytes that a record takes.</summary>
    public static long TotalBytes(int payloadLength) => (Bytes + (long)payloadLength + Alignment - 1) & -Alignment;

    /// <summary>Bytes that this record takes.</summary>
    public long Total => TotalBytes(PayloadLength);

    /// <summary>
    /// Returns two bytes that differ from segment to segment, so that the old records in a recycled file can be recognized without computing checksums.
    /// </summary>
    public static ushort Mark(long sequence) => (ushort)(0x57A1 ^ sequence);

    /// <summary>Reads a header. Returns false if its fixed fields show that the bytes are not a header. The checksum is not verified.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, long sequence, out RecordHeader header)
    {
        header = default;
        if (bytes.Length < Bytes || BinaryPrimitives.ReadUInt16LittleEndian(bytes[MarkOffset..]) != Mark(sequence)) return false;
        int length = BinaryPrimitives.ReadInt32LittleEndian(bytes[8..]);
        var kind = (RecordKind)bytes[12];
        if (length is < 0 or > PayloadBytesMax || kind is < RecordKind.Entry or > RecordKind.Fill) return false;
        header = new RecordHeader(
            BinaryPrimitives.ReadUInt32LittleEndian(bytes),
            BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]),
            length,
            kind,
            (EntryKind)bytes[13],
            BinaryPrimitives.ReadInt64LittleEndian(bytes[16..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[24..]),
            BinaryPrimitives.ReadInt64LittleEndian(bytes[32..]),
            new EntryStamp(BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..])));
        return true;
    }

    /// <summary>
    /// Writes a record to the start of <paramref name="target"/>, including its padding. The checksum is computed, and not taken from this header.
    /// </summary>
    /// <returns>The checksum.</returns>
    public uint Write(Span<byte> target, ReadOnlySpan<byte> payload, LogAddress address)
    {
        Invariant.Holds(payload.Length == PayloadLength, "a record's payload has the length in its header");
        int total = (int)Total;
        BinaryPrimitives.WriteUInt32LittleEndian(target[4..], PreviousChecksum);
        BinaryPrimitives.WriteInt32LittleEndian(target[8..], PayloadLength);
        target[12] = (byte)Kind;
        target[13] = (byte)EntryKind;
        BinaryPrimitives.WriteUInt16LittleEndian(target[MarkOffset..], Mark(address.Sequence));
        BinaryPrimitives.WriteInt64LittleEndian(target[16..], Index);
        BinaryPrimitives.WriteInt64LittleEndian(target[24..], Term);
        BinaryPrimitives.WriteInt64LittleEndian(target[32..], SyncedThrough);
        BinaryPrimitives.WriteUInt64LittleEndian(target[40..], Stamp.Value);
        payload.CopyTo(target[Bytes..]);
        target[(Bytes + PayloadLength)..total].Clear();
        uint checksum = ChecksumOf(target[..total], address);
        BinaryPrimitives.WriteUInt32LittleEndian(target, checksum);
        return checksum;
    }

    /// <summary>Computes the checksum that one complete record must have at this address.</summary>
    public static uint ChecksumOf(ReadOnlySpan<byte> record, LogAddress address)
    {
        Span<byte> packed = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(packed, (ulong)address.Packed);
        return Crc32C.Compute(record[ChecksumBytes..], Crc32C.Compute(packed));
    }
}
