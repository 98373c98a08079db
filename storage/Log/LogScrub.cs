using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Wal;

/// <summary>
/// Rereads the durable part of a log, segment by segment, in small steps. It runs on the log's own thread, so segments are added and removed only between
/// steps. Not thread-safe.
/// </summary>
/// <param name="disk">The directory.</param>
/// <param name="options">The log's options.</param>
internal sealed class LogScrub(IDisk disk, WriteAheadLogOptions options)
{
    private LogAddress _at = new(0, 0);
    private uint _chain;
    private SegmentReader? _reader;

    /// <summary>Starts at the beginning of the log.</summary>
    public void Begin() => _at = new LogAddress(0, 0);

    /// <summary>Finds the segment to continue in. Returns false if all segments have been read.</summary>
    /// <param name="closed">The segments that are no longer written to, in order.</param>
    /// <param name="open">The durable part of the segment that is being written to.</param>
    /// <param name="corrupted">The segments that are known to be corrupted.</param>
    /// <param name="segment">The segment that was found.</param>
    public bool TryFind(List<SegmentSummary> closed, SegmentSummary open, HashSet<long> corrupted, out SegmentSummary segment)
    {
        foreach (SegmentSummary candidate in closed)
        {
            segment = candidate;
            if (IsAhead(candidate, corrupted)) return true;
        }

        segment = open;
        return IsAhead(open, corrupted);
    }

    /// <summary>Continues reading a segment.</summary>
    /// <param name="segment">The segment that <see cref="TryFind"/> returned.</param>
    /// <param name="isOpen">Whether the segment is being written to, in which case its cached pages are needed and are not evicted.</param>
    /// <param name="bytesMax">The step ends after the record that reaches this number of bytes.</param>
    /// <exception cref="IOException">A repair failed.</exception>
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
            Repair(name, repair.Offset, [repair.Value]);
            repaired += $"{(repaired.Length == 0 ? "" : "; ")}{name} at offset {repair.Offset}";
        }

        ScrubStep Lose(string where) => Leave() with { Damage = $"{name} is corrupted at {where}" };

        ScrubStep Leave()
        {
            long bytes = _at.Offset - from;

            // Move beyond any possible end, because the open segment may grow, and the checksum that its next record continues from is not known here.
            _at = LogAddress.At(segment.Sequence, int.MaxValue);
            return new ScrubStep(bytes, EndsPass: false, repaired);
        }
    }

    private bool IsAhead(SegmentSummary segment, HashSet<long> corrupted) =>
        !corrupted.Contains(segment.Sequence) && (segment.Sequence > _at.Sequence || (segment.Sequence == _at.Sequence && _at.Offset < segment.End));

    /// <summary>
    /// Reads records until an offset is reached or the segment ends. Everything here was synced, so nothing can be torn.
    /// </summary>
    /// <param name="segment">The segment to read.</param>
    /// <param name="until">The offset at which to stop.</param>
    /// <param name="wrong">A byte that has to be repaired before reading can continue, or null if there is none.</param>
    /// <returns>False if the data differs from what was written and cannot be repaired.</returns>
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
                var place = new RecordLocation(_at, segment.End, _chain, MayBeTorn: false, segment.Header.IsRecycled, options.MaxRepairBytes);
                RecordCorruption corruption = RecordRepair.Examine(reader, place, out _, out ByteRepair repair);
                wrong = repair;
                return corruption == RecordCorruption.Bit;
            }

            // The record after a region that is marked as lost is chained to the records that were there before.
            _chain = record.Kind == RecordKind.Lost ? (uint)record.Term : record.Checksum;
            _at = LogAddress.At(_at.Sequence, _at.Offset + record.Total);
        }

        return true;
    }

    /// <summary>
    /// Checks a segment's header, and returns a description if it was repaired. The header's contents are known, so any corruption can be repaired.
    /// </summary>
    private string CheckHeader(SegmentHeader header, string name, bool dropsCache)
    {
        Span<byte> expected = stackalloc byte[SegmentHeader.Bytes];
        header.Write(expected);
        if (IsAsWritten(name, expected, dropsCache)) return "";
        Repair(name, 0, expected);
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

    private void Repair(string name, long offset, ReadOnlySpan<byte> bytes)
    {
        using IDiskFile file = disk.Open(name);
        file.Write(offset, bytes);
        FinalSync.Of(file, name);
    }
}
