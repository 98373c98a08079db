using System.Buffers.Binary;
using System.Numerics;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>A byte of a segment that has to be repaired.</summary>
/// <param name="Sequence">The segment.</param>
/// <param name="Offset">The offset in bytes from the beginning of the segment.</param>
/// <param name="Value">What the byte was when it was written.</param>
internal readonly record struct ByteRepair(long Sequence, long Offset, byte Value);

/// <summary>A location where a record should be, and what is known about it.</summary>
/// <param name="Address">Where it begins.</param>
/// <param name="End">The offset before which all records end.</param>
/// <param name="Chain">Checksum of the record before.</param>
/// <param name="MayBeTorn">Whether nothing shows yet that this location was ever synced.</param>
/// <param name="IsRecycled">Whether the file is recycled, so that the parts that a torn write skips are not zeros.</param>
/// <param name="RepairBytesMax">The size of the longest record that may be repaired.</param>
internal readonly record struct RecordLocation(LogAddress Address, long End, uint Chain, bool MayBeTorn, bool IsRecycled, int RepairBytesMax);

/// <summary>What is known about a record that cannot be read as it is.</summary>
internal enum RecordCorruption : byte
{
    /// <summary>More than one bit is wrong, or there is no record.</summary>
    Unknown,

    /// <summary>One bit has flipped, and its position is known.</summary>
    Bit,

    /// <summary>Either one bit has flipped, or the record was torn and the location's previous contents make it look like a flipped bit.</summary>
    BitOrTorn,
}

/// <summary>
/// Repairs a record with one flipped bit at any position, which its checksum locates. The repaired record must continue the checksum chain. If nothing after it
/// shows that the record was ever complete, a torn write must also be ruled out.
/// </summary>
internal static class RecordRepair
{
    private const int ChecksumBytes = sizeof(uint);
    private const int LengthOffset = 8;
    private const int SectorBytes = 512;

    /// <param name="reader">The segment.</param>
    /// <param name="place">Where a record should be.</param>
    /// <param name="record">
    /// The repaired bytes of the record, which the caller owns. If the record may be torn, they are what the bytes would be after a repair.
    /// </param>
    /// <param name="repair">The byte to be written.</param>
    public static RecordCorruption Examine(SegmentReader reader, in RecordLocation place, out byte[] record, out ByteRepair repair)
    {
        LogAddress address = place.Address;
        record = [];
        repair = default;
        ReadOnlySpan<byte> header = reader.Read(address.Offset, RecordHeader.Bytes);
        if (header.Length < RecordHeader.Bytes) return RecordCorruption.Unknown;
        if (!LooksLikeRecord(header, address.Sequence)) return RecordCorruption.Unknown;
        int stated = BinaryPrimitives.ReadInt32LittleEndian(header[LengthOffset..]);
        if (TryLength(reader, place, stated, out record) && FindFlip(record, address) is { } at and >= 0) return Accept(record, place, at, out repair);

        // The flipped bit may be in the length field. With the correct length, everything else matches.
        for (int bit = 0; bit < 32; bit++)
        {
            if (!TryLength(reader, place, stated ^ (1 << bit), out record)) continue;
            long flip = (LengthOffset * 8) + bit;
            record[flip / 8] ^= (byte)(1 << (int)(flip % 8));
            bool fits = RecordHeader.ChecksumOf(record, address) == BinaryPrimitives.ReadUInt32LittleEndian(record);
            record[flip / 8] ^= (byte)(1 << (int)(flip % 8));
            if (fits) return Accept(record, place, flip, out repair);
        }

        return RecordCorruption.Unknown;
    }

    /// <summary>Checks the mark, which rules out most locations without a record before anything more is read.</summary>
    private static bool LooksLikeRecord(ReadOnlySpan<byte> header, long sequence) =>
        BitOperations.PopCount((uint)(BinaryPrimitives.ReadUInt16LittleEndian(header[RecordHeader.MarkOffset..]) ^ RecordHeader.Mark(sequence))) <= 1;

    /// <summary>
    /// Reads a record with the given payload length, unless it is too long to repair. The longer a record is, the likelier it is that garbage looks like one
    /// flipped bit (D5, docs/internals/repair.md).
    /// </summary>
    private static bool TryLength(SegmentReader reader, in RecordLocation place, int payloadLength, out byte[] record)
    {
        record = [];
        if (payloadLength < 0 || RecordHeader.TotalBytes(payloadLength) > place.RepairBytesMax) return false;
        long total = RecordHeader.TotalBytes(payloadLength);
        if (total > place.End - place.Address.Offset) return false;
        record = reader.Read(place.Address.Offset, (int)total).ToArray();
        return record.Length == total;
    }

    /// <summary>Returns the position of the flipped bit in the record, or -1 if no single bit explains the checksum.</summary>
    private static long FindFlip(byte[] record, LogAddress address)
    {
        uint difference = RecordHeader.ChecksumOf(record, address) ^ BinaryPrimitives.ReadUInt32LittleEndian(record);
        if (difference == 0) return -1;
        if (BitOperations.IsPow2(difference)) return BitOperations.TrailingZeroCount(difference);
        long found = FlippedBit.Find(record.Length - ChecksumBytes, difference);
        return found < 0 ? -1 : found + (ChecksumBytes * 8);
    }

    private static RecordCorruption Accept(byte[] record, in RecordLocation place, long flip, out ByteRepair repair)
    {
        LogAddress address = place.Address;
        int at = (int)(flip / 8);
        repair = default;
        bool crossesSectors = address.Offset / SectorBytes != (address.Offset + record.Length - 1) / SectorBytes;
        if (place.MayBeTorn && crossesSectors && !place.IsRecycled && HasEmptySector(record, address)) return RecordCorruption.Unknown;
        record[at] ^= (byte)(1 << (int)(flip % 8));
        if (!RecordHeader.TryRead(record, address.Sequence, out RecordHeader header) || header.PreviousChecksum != place.Chain) return RecordCorruption.Unknown;
        if (header.Total != record.Length) return RecordCorruption.Unknown;
        repair = new ByteRepair(address.Sequence, address.Offset + at, record[at]);
        return place.MayBeTorn && crossesSectors && place.IsRecycled ? RecordCorruption.BitOrTorn : RecordCorruption.Bit;
    }

    /// <summary>
    /// Returns true if the record's part of some sector is all zeros. A torn write leaves at least one sector as it was before: zeros, or anything in a
    /// recycled file. A record within one sector cannot be torn.
    /// </summary>
    private static bool HasEmptySector(ReadOnlySpan<byte> record, LogAddress address)
    {
        long last = (address.Offset + record.Length - 1) / SectorBytes;
        for (long sector = address.Offset / SectorBytes; sector <= last; sector++)
        {
            int from = (int)Math.Max(0, (sector * SectorBytes) - address.Offset);
            int to = (int)Math.Min(record.Length, ((sector + 1) * SectorBytes) - address.Offset);
            if (record[from..to].IndexOfAnyExcept((byte)0) < 0) return true;
        }

        return false;
    }
}
