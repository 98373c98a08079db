using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Reads a log from its files without changing anything, and determines what survives, where it ends, and what has to be repaired. A flipped bit is located by
/// its checksum. Data that cannot be read at all is skipped, and whatever the log can no longer guarantee is reported.
/// </summary>
/// <param name="disk">The directory.</param>
/// <param name="reach">
/// Everything before this address was once durable, according to the hard-state file (the second copy of the term and vote). The default value means that
/// this is unknown.
/// </param>
/// <param name="options">The options, which give the log's owner and what may be repaired.</param>
internal sealed partial class LogReplay(IDisk disk, LogAddress reach, WriteAheadLogOptions options)
{
    private readonly SparseLog _entries = new();
    private readonly List<SegmentSummary> _segments = [];
    private readonly IntactLogTruncation _cut = new();
    private LogExtent _extent = LogExtent.New;
    private DroppedPrefix _dropped;
    private long _highestClosed;
    private bool _isStartKnown;

    /// <summary>Surviving entries, in order of index, without gaps.</summary>
    public ReadOnlySpan<Entry> Entries => _entries.BeforeFirstGap(_extent.First);

    /// <summary>Segments read, in order.</summary>
    public IReadOnlyList<SegmentSummary> Segments => _segments;

    public LogExtent Extent => _extent;

    /// <summary>Tracks the segments that have to be dropped together.</summary>
    public FilledGaps Gaps { get; } = new();

    /// <inheritdoc cref="DroppedPrefix.Before"/>
    /// <remarks>The record of a drop may have been lost. If the first segments are gone, an intact log shows the drop by where it begins (D10).</remarks>
    public long DroppedBefore => IsCorrupted || FirstNeeded == 1 ? _dropped.Before : Math.Max(_dropped.Before, _extent.First);

    /// <inheritdoc cref="LogRecovery.CompleteThroughBeforeTruncation"/>
    public long CompleteThroughBeforeTruncation => IsCorrupted || MayLackEnd ? 0 : _cut.LastIndex;

    public HardState HardState { get; private set; }

    /// <summary>The durability mode and recovery reason of the node that wrote the log.</summary>
    public LogIncarnation Incarnation { get; private set; }

    /// <summary>The checksum of the last accepted record.</summary>
    public uint Chain { get; private set; }

    /// <summary>Where the records end, in the last segment.</summary>
    public LogAddress End { get; private set; }

    /// <summary>The last record says that everything before this address had been synced when it was written.</summary>
    public LogAddress SyncedThrough { get; private set; }

    /// <summary>Lowest segment that is still needed.</summary>
    public long FirstNeeded { get; private set; } = 1;

    public long TornBytes { get; private set; }

    public long RecordCount { get; private set; }

    /// <summary>
    /// Whether a part of the hard-state file is corrupted. That part may have recorded a later durable end of the log, so what looks like a torn write at the
    /// end of the log may have been a durable vote.
    /// </summary>
    public bool IsReachUncertain { get; init; }

    /// <summary>Where the newest intact snapshot ends, or the origin if there is none.</summary>
    public LogPosition Snapshot { get; init; }

    /// <summary>Whether entries keep their payloads. It is false for a reader that only checks the log.</summary>
    public bool KeepsPayloads { get; init; } = true;

    /// <summary>Receives each accepted record before it is applied.</summary>
    public LoggedRecordReader? OnRecord { get; init; }

    /// <summary>Reads the segments with these numbers (ascending, at least one).</summary>
    /// <exception cref="StorageDamagedException">See <see cref="ILogStorage.Open"/>.</exception>
    public void Run(IReadOnlyList<long> sequences)
    {
        // Segments before a gap in the numbering can only be left over from an interrupted drop, which the record of that drop must confirm.
        int first = sequences.Count - 1;
        while (first > 0 && sequences[first - 1] == sequences[first] - 1) first--;

        SegmentHeader? header = ReadHeader(sequences[first]);
        if (header is { } begins)
        {
            HardState = begins.HardState;
            Incarnation = begins.Incarnation;
            Chain = begins.PreviousChecksum;
            if (!begins.IsGuess) _extent = new LogExtent(begins.NextIndex, begins.NextIndex - 1);
        }

        _isStartKnown = header is { IsGuess: false };
        for (int i = first; i < sequences.Count; i++)
        {
            bool isLast = i + 1 == sequences.Count;
            SegmentHeader? next = isLast ? null : ReadHeader(sequences[i + 1]);
            uint? chain = isLast || next is not null ? null : ChainOfFirst(SegmentName.Of(sequences[i + 1]), sequences[i + 1]);
            ReadSegment(sequences[i], header, next, chain, i == first, isLast);
            header = next;
        }

        bool isEndUncertain = End.Packed < reach.Packed || (IsReachUncertain && TornBytes > 0);
        if (isEndUncertain && !IsTailLost) LoseTail(End);
        RewriteOutdatedLossMarks();
        SetEndAddressInRebuiltHeaders();

        // Missing first segments are an error unless a drop record says that they are not needed. That record may be among the unreadable data, which this
        // startup found, or an earlier one that ended before it rewrote the record. Corruption that the node has fully recovered from does not explain
        // missing segments, because the startup that found it rewrote the drop record first.
        bool mayLackDropRecord = IsCorrupted || Incarnation.Recovery == RecoveryReason.Damaged;
        if (sequences[first] > FirstNeeded && !mayLackDropRecord) OnMissingSegment(sequences[first] - 1);
        if (!IsCorrupted) return;
        DropEntriesCoveredBySnapshot();
        KeepEntriesBeforeGap();
    }

    /// <summary>Rejects the log, unless it is only read for a backup. A backup saves what is left, as it does after any other corruption.</summary>
    private void OnMissingSegment(long sequence)
    {
        if (!options.IsForReading) throw LogErrors.Missing(SegmentName.Of(sequence), FirstNeeded, sequence + 1);
        IsCorrupted = true;
        _corruptions.Add((sequence, $"{SegmentName.Of(sequence)} is missing"));
    }

    private void ReadSegment(long sequence, SegmentHeader? found, SegmentHeader? next, uint? chainOfNext, bool isFirst, bool isLast)
    {
        string name = SegmentName.Of(sequence);
        SegmentHeader header = Join(name, sequence, found, isFirst);
        using IDiskFile file = disk.Open(name);
        var reader = new SegmentReader(file, options.ReadAheadBytes);
        // A segment was synced before its successor became visible, so every record must be present up to the end that the successor names.
        var end = new SegmentEnd(
            next?.PreviousEnd ?? reader.Length,
            next?.PreviousChecksum ?? chainOfNext ?? 0,
            IsAtChecksum: chainOfNext is not null,
            IsTail: next is null && chainOfNext is null,
            isLast);
        LogAddress address = LogAddress.At(sequence, SegmentHeader.Bytes);
        long highestIndex = 0;
        _tailScan = default;
        while (address.Offset < end.Limit && TryReadNext(reader, ref address, end, header.IsRecycled, out RecordHeader record, out ReadOnlySpan<byte> payload))
        {
            OnRecord?.Invoke(new LoggedRecord(name, address.Offset, record, payload));
            Apply(record, KeepsPayloads ? payload : [], name, address);
            if (record.Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Fill) highestIndex = Math.Max(highestIndex, record.Index);
            address = LogAddress.At(address.Sequence, address.Offset + record.Total);
            RecordCount++;
        }

        _segments.Add(new SegmentSummary(header, address.Offset, highestIndex));
        _highestClosed = Math.Max(_highestClosed, highestIndex);
        End = address;
        if (!isLast) return;
        TornBytes = IsTailLost ? 0 : Math.Max(0, _tailScan.TornEnd - address.Offset);

        // Only the lost header could show that the data after the end is from the file's previous use, and is not a vote.
        if (IsReachUncertain && found is null && !IsTailLost && TailScan.Run(reader, address, isRecycled: false).TornEnd > address.Offset) LoseTail(address);

        // A segment that is not full has space after its last record. Without that space, the file was truncated, and a vote may be lost.
        long nextEnd = address.Offset + RecordHeader.Bytes;
        if (IsReachUncertain && !IsTailLost && reader.Length < nextEnd && nextEnd + OpenSegment.ControlRecordBytes <= options.SegmentBytes) LoseTail(address);

        // The header was synced before the segment became visible, so everything in a segment without records is known to be synced.
        if (address.Offset == SegmentHeader.Bytes) SyncedThrough = address;
    }

    private void Apply(in RecordHeader record, ReadOnlySpan<byte> payload, string name, LogAddress address)
    {
        _entries.WriterKnewAllCorruption = address.Packed >= _corruptedAt;
        Chain = record.Checksum;
        SyncedThrough = LogAddress.Unpack(record.SyncedThrough);
        if (record.Stamp.Level.IsNewer) throw new IOException(record.Stamp.Level.Refusal("The log"));
        _cut.OnRecord(record, IsCorrupted ? RecoveryReason.Damaged : Incarnation.Recovery, _extent);
        switch (record.Kind)
        {
            case RecordKind.Entry:
                if (!_isAfterCorruption && _isStartKnown && (record.Index < 1 || record.Index > _extent.Last + 1))
                {
                    // The record is valid but impossible here, so the records that should precede it are missing.
                    throw LogErrors.Entry(name, address.Offset, _extent.Last + 1, record.Index);
                }

                _extent.Truncate(record.Index);
                Supersede(record.Index);
                AddEntry(record, payload);
                _dropped.Append(record.Index);
                break;
            case RecordKind.Restart:
                _isAfterCorruption = false;

                // This record was written to an empty log. The records that emptied the log may be in segments that have been dropped since.
                _entries.Clear();
                Supersede(record.Index);
                _extent = new LogExtent(record.Index, record.Index - 1);
                _dropped.Restart(record.Index);
                AddEntry(record, payload);
                break;
            case RecordKind.Truncate:
                Truncate(record.Index);
                Supersede(record.Index);
                _dropped.Cut(restartsAfter: record.Term);
                break;
            case RecordKind.HardState:
                HardState = new HardState(record.Term, new NodeId((uint)record.Index));
                IsHardStateCertain = true;
                break;
            case RecordKind.Drop:
                _extent.Drop(record.Index);
                _dropped.Drop(record.Index);
                _entries.Drop(record.Index);
                FirstNeeded = record.Term;
                Gaps.Drop(FirstNeeded);
                ForgetCorruptionBefore(FirstNeeded);
                break;
            case RecordKind.Lost:
                Chain = (uint)record.Term;

                // This record holds the address at which the log ended when the region was marked as lost. Records before that address were written
                // without knowledge of this corruption.
                _corruptedAt = Math.Max(_corruptedAt, record.Index);
                _marked.Add((new LostRegion(address, (int)record.Total, record.PreviousChecksum, (uint)record.Term), LogAddress.Unpack(record.Index)));
                ReportLost(address.Sequence, address.Offset, "this data was previously marked as lost");
                break;
            case RecordKind.Fill:
                Gaps.Fill(address.Sequence);
                Fill(EntryOf(record, payload));
                break;
            case RecordKind.Life:
                OnIncarnation(new LogIncarnation(record.Index, (RecoveryReason)record.Term), address);
                break;
            default:
                Invariant.Broken($"unknown record kind {record.Kind} passed header validation");
                break;
        }
    }

    /// <summary>
    /// Records that the entries from an index onward in earlier segments have been replaced or truncated, so that they no longer keep those segments in the
    /// log.
    /// </summary>
    private void Supersede(long from)
    {
        if (from > _highestClosed) return;
        _highestClosed = from - 1;
        for (int i = 0; i < _segments.Count; i++) _segments[i] = _segments[i] with { HighestIndex = Math.Min(_segments[i].HighestIndex, from - 1) };
    }

    private void Truncate(long from)
    {
        _extent.Truncate(from);
        _entries.Truncate(from, IsCorrupted);
    }

    private void Fill(in Entry entry)
    {
        // This entry was restored from a peer. If the node had no entry before the gap, the restored entries begin right after its snapshot. Any readable
        // entries before them are dropped, because they may be ones that a leader had replaced (Y5).
        if (!_entries.ContinuesFills(entry.Index) && _entries.WriterKnewAllCorruption && Entries.IsEmpty)
        {
            _entries.Drop(entry.Index);
            _extent.Drop(entry.Index);
        }

        if (_extent.IsEmpty) _extent = new LogExtent(entry.Index, entry.Index);
        _extent.First = Math.Min(_extent.First, entry.Index);
        _entries.Fill(entry);
        _isStartKnown = true;
    }

    private Entry EntryOf(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        Entry entry = record.ToEntry(payload);
        return options.KeepEntry?.Invoke(entry) ?? entry;
    }

    private void AddEntry(in RecordHeader record, ReadOnlySpan<byte> payload)
    {
        _entries.Add(EntryOf(record, payload));
        if (!_isStartKnown) _extent = new LogExtent(record.Index, record.Index);
        else if (record.Index == _extent.Last + 1) _extent.Append(record.Index);
        else _extent = new LogExtent(_extent.First, record.Index);
        (_isAfterCorruption, _isStartKnown) = (false, true);
    }
}

/// <summary>Summarizes a segment that is no longer written to.</summary>
/// <param name="Header">The segment's header.</param>
/// <param name="End">Where its records end, in bytes.</param>
/// <param name="HighestIndex">The highest index of an entry in it that later segments have not replaced, or 0 if there is none.</param>
internal readonly record struct SegmentSummary(SegmentHeader Header, long End, long HighestIndex)
{
    /// <summary>The segment's number.</summary>
    public long Sequence => Header.Sequence;
}
