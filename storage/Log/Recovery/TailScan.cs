using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Scans everything after the first invalid record of the last segment, to distinguish a torn tail from corruption. Any later valid record that was written
/// when the invalid location was known to be durable proves corruption (D5).
/// </summary>
internal readonly record struct TailScan(bool IsCorruption, long WitnessOffset, long HighestIndex, long TornEnd, bool HasRecords)
{
    private const int StepBytes = 64 << 10;
    private const int Word = RecordHeader.Alignment;

    /// <param name="reader">The last segment.</param>
    /// <param name="bad">Where reading stopped.</param>
    /// <param name="isRecycled">
    /// Whether the file is recycled, so that later data may be from its previous use, and then is neither torn nor a proof of corruption.
    /// </param>
    public static TailScan Run(SegmentReader reader, LogAddress bad, bool isRecycled)
    {
        long witness = 0, highest = 0, tornEnd = bad.Offset;
        long offset = bad.Offset;
        bool hasRecords = false;
        while (reader.Length - offset >= Word)
        {
            ReadOnlySpan<byte> step = reader.Read(offset, (int)Math.Min(StepBytes, (reader.Length - offset) & -Word));
            int zeros = step.IndexOfAnyExcept((byte)0);
            if (zeros < 0)
            {
                offset += step.Length;
                continue;
            }
            offset += zeros & -Word;
            var address = new LogAddress(bad.Sequence, offset);
            if (reader.TryReadRecord(address, reader.Length, out RecordHeader header, out _))
            {
                if (header.SyncedThrough > bad.Packed)
                {
                    if (witness == 0) witness = offset;
                    if (header.Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Fill) highest = Math.Max(highest, header.Index);
                }
                hasRecords = true;
                offset += header.Total;
                tornEnd = offset;
                continue;
            }
            offset += Word;
            if (!isRecycled || RecordHeader.TryRead(reader.Read(address.Offset, RecordHeader.Bytes), bad.Sequence, out _)) tornEnd = offset;
        }
        return new TailScan(witness != 0, witness, highest, tornEnd, hasRecords);
    }
}
