using DEngine.Core.Persistence;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Dropped segments may still be there, and are not counted on (S3). One may seem to follow a damaged place, have lost the record that cuts its entries, or
/// fill a gap in a segment that is gone.
/// </summary>
/// <param name="disk">The directory.</param>
/// <param name="reach">Everything before this address was durable once; the default: not known.</param>
/// <param name="options">What may be mended.</param>
internal sealed class NeededSegments(IDisk disk, LogAddress reach, WriteAheadLogOptions options)
{
    /// <summary>Runs a replay over all segments that are there.</summary>
    /// <returns>The segments that a new replay has to read instead; null: this one counts.</returns>
    /// <exception cref="StorageDamagedException">The log is refused, and not for a dropped segment.</exception>
    public List<long>? TryAll(LogReplay replay, List<long> sequences)
    {
        long firstNeeded = 0;
        try
        {
            replay.Run(sequences);
            if (!replay.WasDamaged || sequences[0] >= replay.FirstNeeded) return null;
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
    /// By the last drop in a segment that a replay would believe; 0: there is none. It may have a flipped bit or follow damage, but not an incomplete write.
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
                bool wasDurable = !isLast || behind.IsDamage || address.Packed < reach.Packed;
                var place = new RecordPlace(address, reader.Length, chain, !wasDurable, isRecycled, options.MendBytesMax);
                RecordDamage damage = RecordRepair.Examine(reader, place, out byte[] repaired, out _);
                if (damage == RecordDamage.Unknown)
                {
                    offset = wasDurable && behind.HasRecords ? FindRecordBehind(reader, address) : reader.Length;
                    continue;
                }

                RecordHeader.TryRead(repaired, sequence, out record);
                isBelieved = damage == RecordDamage.Bit;
            }

            if (isBelieved && record.Kind == RecordKind.Drop) firstNeeded = Math.Min(record.Term, sequence);
            chain = record.Kind == RecordKind.Lost ? (uint)record.Term : record.Checksum;
            offset += record.Total;
        }

        return firstNeeded;
    }

    /// <returns>Its offset; the end of the file or beyond, if there is none.</returns>
    private static long FindRecordBehind(SegmentReader reader, LogAddress bad)
    {
        long offset = bad.Offset + RecordHeader.Bytes;
        while (offset < reader.Length && !reader.TryReadRecord(LogAddress.At(bad.Sequence, offset), reader.Length, out _, out _))
        {
            offset += RecordHeader.Alignment;
        }

        return offset;
    }
}
