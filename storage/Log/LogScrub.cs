using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Wal;

/// <summary>
/// Reads the durable part of a log again, segment by segment, some of it at a time. Driven by the log's own thread, so segments come and go between two steps
/// and never within one. One thread.
/// </summary>
/// <param name="disk">The directory.</param>
/// <param name="options">The log's.</param>
internal sealed class LogScrub(IDisk disk, WriteAheadLogOptions options)
{
    private LogAddress _at = new(0, 0);
    private uint _chain;
    private SegmentReader? _reader;

    /// <summary>Begins at the front.</summary>
    public void Begin() => _at = new LogAddress(0, 0);

    /// <summary>The segment to go on in; false when all have been read.</summary>
    /// <param name="closed">Segments that are not written to any more, in order.</param>
    /// <param name="open">Of the one that is written to, what is durable.</param>
    /// <param name="damaged">Those that are known to be damaged.</param>
    /// <param name="segment">Found.</param>
    public bool TryFind(List<SegmentSummary> closed, SegmentSummary open, HashSet<long> damaged, out SegmentSummary segment)
    {
        foreach (SegmentSummary candidate in closed)
        {
            segment = candidate;
            if (IsAhead(candidate, damaged)) return true;
        }

        segment = open;
        return IsAhead(open, damaged);
    }

    /// <summary>Reads on in a segment.</summary>
    /// <param name="segment">From <see cref="TryFind"/>.</param>
    /// <param name="isOpen">It is written to: what the system holds of it in memory is needed there.</param>
    /// <param name="bytesMax">Stops behind the record that reaches it.</param>
    /// <exception cref="IOException">Something could not be put right.</exception>
    public ScrubStep Step(SegmentSummary segment, bool isOpen, int bytesMax)
    {
        string name = SegmentName.Of(segment.Sequence);
        bool isNew = _at.Sequence != segment.Sequence;
        if (isNew)
        {
            _at = LogAddress.At(segment.Sequence, SegmentHeader.Bytes);
            _chain = segment.Header.PreviousChecksum;
        }

        long from = isNew ? 0 : _at.Offset;
        string repaired = "";
        try
        {
            if (isNew) repaired = CheckHeader(segment.Header, name, dropsCache: !isOpen);
        }
        catch (FileNotFoundException)
        {
            return Lose("its beginning: the file is missing");
        }
        catch (StorageDamagedException failure) when (failure.IsReadFailure)
        {
            return Leave() with { ReadFailure = failure.Message };
        }

        for (; ; )
        {
            ByteRepair? wrong;
            try
            {
                if (!TryRead(segment, from + bytesMax, out wrong)) return Lose($"offset {_at.Offset}: the data on disk differs from what was written");
            }
            catch (FileNotFoundException error)
            {
                return Lose($"offset {_at.Offset}: {error.Message}");
            }
            catch (Exception error) when (ReadFailure.Is(error))
            {
                return Leave() with { ReadFailure = ReadFailure.Of(name, error).Message };
            }

            if (wrong is not { } repair) return new ScrubStep(_at.Offset - from, EndsPass: false, repaired);
            PutRight(name, repair.Offset, [repair.Value]);
            repaired += $"{(repaired.Length == 0 ? "" : "; ")}{name} at offset {repair.Offset}";
        }

        ScrubStep Lose(string where) => Leave() with { Damage = $"{name} is corrupted at {where}" };

        ScrubStep Leave()
        {
            long bytes = _at.Offset - from;

            // Beyond any end: the open segment may grow, and the checksum that its next record follows is not known here.
            _at = LogAddress.At(segment.Sequence, int.MaxValue);
            return new ScrubStep(bytes, EndsPass: false, repaired);
        }
    }

    private bool IsAhead(SegmentSummary segment, HashSet<long> damaged) =>
        !damaged.Contains(segment.Sequence) && (segment.Sequence > _at.Sequence || (segment.Sequence == _at.Sequence && _at.Offset < segment.End));

    /// <summary>
    /// Reads records until an offset is reached or the segment ends. Everything here was synced, so nothing can be torn.
    /// </summary>
    /// <param name="segment">Where.</param>
    /// <param name="until">The offset.</param>
    /// <param name="wrong">A byte that has to be put right before it goes on.</param>
    /// <returns>False: what should be there is not.</returns>
    private bool TryRead(SegmentSummary segment, long until, out ByteRepair? wrong)
    {
        wrong = null;
        using IDiskFile file = disk.Open(SegmentName.Of(segment.Sequence));
        SegmentReader reader = _reader = new SegmentReader(file, options.ReadAheadBytes, _reader);
        while (_at.Offset < segment.End && _at.Offset < until)
        {
            bool isSound = reader.TryReadRecord(_at, segment.End, out RecordHeader record, out _) && record.PreviousChecksum == _chain;
            if (!isSound)
            {
                var place = new RecordPlace(_at, segment.End, _chain, MayBeTorn: false, segment.Header.IsRecycled, options.MendBytesMax);
                RecordDamage damage = RecordRepair.Examine(reader, place, out _, out ByteRepair repair);
                wrong = repair;
                return damage == RecordDamage.Bit;
            }

            // What follows a place that is marked as lost is chained to what was there before.
            _chain = record.Kind == RecordKind.Lost ? (uint)record.Term : record.Checksum;
            _at = LogAddress.At(_at.Sequence, _at.Offset + record.Total);
        }

        return true;
    }

    /// <summary>What a header says is known, so whatever has become of it is put right.</summary>
    private string CheckHeader(SegmentHeader header, string name, bool dropsCache)
    {
        Span<byte> expected = stackalloc byte[SegmentHeader.Bytes];
        header.Write(expected);
        if (IsAsWritten(name, expected, dropsCache)) return "";
        PutRight(name, 0, expected);
        return $"the header of {name}";
    }

    private bool IsAsWritten(string name, ReadOnlySpan<byte> expected, bool dropsCache)
    {
        Span<byte> found = stackalloc byte[SegmentHeader.Bytes];
        try
        {
            using IDiskFile file = disk.Open(name);
            if (dropsCache) file.DropCache();
            return file.Read(0, found) == found.Length && found.SequenceEqual(expected);
        }
        catch (Exception error) when (ReadFailure.Is(error))
        {
            throw ReadFailure.Of(name, error);
        }
    }

    private void PutRight(string name, long offset, ReadOnlySpan<byte> bytes)
    {
        using IDiskFile file = disk.Open(name);
        file.Write(offset, bytes);
        FinalSync.Of(file, name);
    }
}
