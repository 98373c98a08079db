using System.Buffers.Binary;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Faster.Log;

/// <summary>The kind of a record in a <see cref="FasterLogStorage"/>. These values are stored on disk, so never renumber them.</summary>
internal enum FasterRecordKind : byte
{
    /// <summary>The entry at this index. It supersedes any earlier entry at this index and all entries after that.</summary>
    Entry = 1,

    /// <summary>The entry at this index, which is the first of a log that starts again from scratch.</summary>
    Restart = 2,

    /// <summary>Every entry from this index on is superseded.</summary>
    Truncate = 3,

    /// <summary>The next bytes of the previous record's payload.</summary>
    Continuation = 4,
}

/// <summary>
/// The header of a record (docs/internals/wal-format.md), in little-endian order. Its CRC-32C covers the entire record and continues from the previous record's
/// checksum, so that a misplaced or stale record is rejected.
/// </summary>
/// <param name="Kind">The kind of record.</param>
/// <param name="EntryKind">The entry's kind, if the record holds an entry.</param>
/// <param name="PayloadBytes">
/// For an entry, the size of the entire payload, of which this record holds the beginning. For a continuation, the size of the part that it and its successors
/// hold.
/// </param>
/// <param name="Index">The index of the entry or the truncation.</param>
/// <param name="Term">The entry's term.</param>
/// <param name="Stamp">The entry's stamp.</param>
internal readonly record struct FasterRecord(FasterRecordKind Kind, EntryKind EntryKind, int PayloadBytes, long Index, long Term, EntryStamp Stamp = default)
{
    public const int HeaderBytes = 36;

    private const int ChecksumBytes = sizeof(uint);

    /// <summary>
    /// Writes the header in front of the payload, which must already be in place. Returns the checksum, from which the next record's checksum continues.
    /// </summary>
    public uint Seal(Span<byte> record, uint chain)
    {
        record[4] = (byte)Kind;
        record[5] = (byte)EntryKind;
        record[6] = 0;
        record[7] = 0;
        BinaryPrimitives.WriteInt32LittleEndian(record[8..], PayloadBytes);
        BinaryPrimitives.WriteInt64LittleEndian(record[12..], Index);
        BinaryPrimitives.WriteInt64LittleEndian(record[20..], Term);
        BinaryPrimitives.WriteUInt64LittleEndian(record[28..], Stamp.Value);
        uint checksum = Crc32C.Compute(record[ChecksumBytes..], chain);
        BinaryPrimitives.WriteUInt32LittleEndian(record, checksum);
        return checksum;
    }

    /// <summary>Reads a record. Returns false if it is not the next record in the checksum chain.</summary>
    public static bool TryRead(ReadOnlySpan<byte> record, uint chain, out FasterRecord read, out uint checksum)
    {
        read = default;
        checksum = 0;
        if (record.Length < HeaderBytes) return false;
        checksum = BinaryPrimitives.ReadUInt32LittleEndian(record);
        if (Crc32C.Compute(record[ChecksumBytes..], chain) != checksum) return false;
        read = new FasterRecord(
            (FasterRecordKind)record[4],
            (EntryKind)record[5],
            BinaryPrimitives.ReadInt32LittleEndian(record[8..]),
            BinaryPrimitives.ReadInt64LittleEndian(record[12..]),
            BinaryPrimitives.ReadInt64LittleEndian(record[20..]),
            new EntryStamp(BinaryPrimitives.ReadUInt64LittleEndian(record[28..])));
        return record.Length - HeaderBytes <= read.PayloadBytes;
    }
}
