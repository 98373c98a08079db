using DEngine.Core.Persistence;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Determines which segments a replay must read. Dropped segments may still exist, and are not relied on (S3), because such a segment may seem to follow a
/// corrupted region, may have lost the record that truncates its entries, or may fill a gap in a segment that is gone.
/// </summary>
/// <param name="disk">The directory.</param>
/// <param name="reach">Everything before this address was once durable. The default value means that this is unknown.</param>
/// <param name="options">The options, which determine what may be repaired.</param>
internal sealed class NeededSegments(IDisk disk, LogAddress reach, WriteAheadLogOptions options)
{
    /// <summary>Runs a replay over all existing segments.</summary>
    /// <returns>The segments that a new replay has to read instead, or null if this replay is valid.</returns>
    /// <exception cref="StorageDamagedException">The log is rejected, and a dropped segment is not the cause.</exception>
    public List<long>? TryAll(LogReplay replay, List<long> sequences)
    {
        long firstNeeded = 0;
        try
        {
            replay.Run(sequences);
            if (!replay.WasCorrupted || sequences[0] >= replay.FirstNeeded) return null;
            firstNeeded = replay.FirstNeeded;
        }
        catch (StorageDamagedException)
        {
            for (int i = sequences.Count - 1; i >= 0 && firstNeeded == 0; i--) firstNeeded = FindFirstNeeded(sequences[i], isLast: i == sequences.Count - 1);
            if (sequences[0] >= firstNeeded) throw;
        }

        return sequences.FindAll(sequence => sequence >= firstNeeded);
    }

    /// <summary>
    /// Returns the first needed segment according to the last drop record in a segment that a replay would accept, or 0 if there is none. That record may have
    /// a flipped bit or follow corruption, but may not follow an incomplete write.
    /// </summary>
    private long FindFirstNeeded(long sequence, bool isLast)
    {
        using IDiskFile file = disk.Open(SegmentName.Of(sequence));
        var reader = new SegmentReader(file, options.ReadAheadBytes);
        byte[] block = reader.Read(0, SegmentHeader.Bytes).ToArray();
        bool isKnown = SegmentHeader.TryRead(block, out SegmentHeader header) || SegmentHeader.TryRepair(block, out header, out _);
        bool isRecycled = !isKnown || header.IsRecycled;
        uint chain = header.PreviousChecksum;
        long firstNeeded = 0;
        for (long offset = SegmentHeader.Bytes; offset < reader.Length;)
        {
            LogAddress address = LogAddress.At(sequence, offset);
            bool isBelieved = reader.TryReadRecord(address, reader.Length, out RecordHeader record, out _);
            if (!isBelieved)
            {
                TailScan behind = TailScan.Run(reader, address, isRecycled);
                bool wasDurable = !isLast || behind.IsCorruption || address.Packed < reach.Packed;
                var place = new RecordLocation(address, reader.Length, chain, !wasDurable, isRecycled, options.MaxRepairBytes);
                RecordCorruption corruption = RecordRepair.Examine(reader, place, out byte[] repaired, out _);
                if (corruption == RecordCorruption.Unknown)
                {
                    offset = wasDurable && behind.HasRecords ? FindRecordAfter(reader, address) : reader.Length;
                    continue;
                }

                RecordHeader.TryRead(repaired, sequence, out record);
                isBelieved = corruption == RecordCorruption.Bit;
            }

            if (isBelieved && record.Kind == RecordKind.Drop) firstNeeded = Math.Min(record.Term, sequence);
            chain = record.Kind == RecordKind.Lost ? (uint)record.Term : record.Checksum;
            offset += record.Total;
        }

        return firstNeeded;
    }

    /// <returns>The offset of the next valid record, or an offset at or beyond the end of the file if there is none.</returns>
    private static long FindRecordAfter(SegmentReader reader, LogAddress bad)
    {
        long offset = bad.Offset + RecordHeader.Bytes;
        while (offset < reader.Length && !reader.TryReadRecord(LogAddress.At(bad.Sequence, offset), reader.Length, out _, out _))
        {
            offset += RecordHeader.Alignment;
        }

        return offset;
    }
}
