using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Handles the records that a replay cannot read as they were written. Unreadable records leave a gap in the entries, which peers may fill later. Startup
/// overwrites each such region with a record that marks it as lost, so that later replays can tell known corruption from new corruption.
/// </summary>
internal sealed partial class LogReplay
{
    private readonly List<ByteRepair> _repairs = [];
    private readonly List<SegmentHeader> _headers = [];
    private readonly List<SegmentHeader> _lostHeaders = [];
    private readonly List<LostRegion> _lost = [];
    private readonly List<(LostRegion Place, LogAddress End)> _marked = [];
    private readonly List<(long Sequence, string Text)> _corruptions = [];
    private byte[] _repaired = [];
    private TailScan _tailScan;
    private bool _isAfterCorruption;
    private long _corruptedAt;

    /// <summary>The bytes that have a flipped bit, and have to be rewritten with their original values.</summary>
    public IReadOnlyList<ByteRepair> Repairs => _repairs;

    /// <summary>The unreadable headers that could be rebuilt, and have to be rewritten.</summary>
    public IReadOnlyList<SegmentHeader> Headers => _headers;

    /// <summary>
    /// The best guesses for unreadable headers, and earlier guesses whose address has been updated. They have to be written together with <see cref="Lost"/>.
    /// </summary>
    public IReadOnlyList<SegmentHeader> LostHeaders => _lostHeaders;

    /// <summary>The regions to mark as lost, once the log records that the node is recovering.</summary>
    public IReadOnlyList<LostRegion> Lost => _lost;

    /// <summary>Human-readable descriptions of each region that has become unreadable since the log was last complete.</summary>
    public IReadOnlyList<string> Corruptions => _corruptions.ConvertAll(corruption => corruption.Text);

    /// <summary>Whether a part of what was once durable cannot be read, and no later record says that the node lacks nothing.</summary>
    public bool IsCorrupted { get; private set; }

    /// <summary>Whether anything could not be read, even if it no longer matters by the end of the log.</summary>
    public bool WasCorrupted { get; private set; }

    /// <summary>Whether the log ends before data that was once durable. The number of lost entries is unknown.</summary>
    public bool IsTailLost { get; private set; }

    /// <summary>
    /// Whether the log may lack its end. A lost end leaves no trace in the log itself. Only the hard-state file records how far the log went, so the end is
    /// also uncertain if a part of that file is unreadable (D10).
    /// </summary>
    public bool MayLackEnd => IsTailLost || IsReachUncertain;

    /// <summary>
    /// The entries after the last gap, if no unreadable data can have followed them, so that they were the end of the log. It is empty if there is no gap, or
    /// if the end of the log is uncertain.
    /// </summary>
    public ReadOnlySpan<Entry> AfterLastGap => _isAfterCorruption ? [] : _entries.AfterLastGap(_extent.First);

    /// <summary>The other entries that can be read after the first gap, in contiguous pieces.</summary>
    public IReadOnlyList<IReadOnlyList<Entry>> Pieces => _entries.PiecesAfterGap(_extent.First);

    /// <summary>Whether the unreadable data is not needed, because every entry is present, except for those that the snapshot covers.</summary>
    public bool IsComplete => !IsTailLost && !_isAfterCorruption && _entries.IsComplete(_extent.First) && _extent.First <= Snapshot.Index + 1;

    /// <summary>
    /// Some or all entries before this index are missing, but are not needed because the snapshot covers them. It is 0 if there are no such entries.
    /// </summary>
    public long CoveredBefore { get; private set; }

    /// <summary>Whether it is certain that no unreadable record held a newer term or vote.</summary>
    public bool IsHardStateCertain { get; private set; } = true;

    /// <summary>
    /// Whether the writer may have had a different log, durability mode or recovery reason at this point than the replay has. This also holds after corruption
    /// in segments that have since been dropped.
    /// </summary>
    private bool IsUncertain => IsCorrupted || _isAfterCorruption;

    private SegmentHeader? ReadHeader(long sequence)
    {
        string name = SegmentName.Of(sequence);
        Span<byte> block = stackalloc byte[SegmentHeader.Bytes];
        using IDiskFile file = disk.Open(name);
        int count = file.Read(0, block);
        if (!SegmentHeader.TryRead(block[..count], out SegmentHeader header))
        {
            if (!SegmentHeader.TryRepair(block[..count], out header, out int at)) return null;
            _repairs.Add(new ByteRepair(sequence, at, block[at]));
        }

        if (header.Sequence != sequence) throw LogErrors.Misplaced(name, header.Sequence);
        return header;
    }

    /// <summary>
    /// Checks that a segment begins where the previous one ended, and returns its header. An unreadable header is rebuilt from that information.
    /// </summary>
    private SegmentHeader Join(string name, long sequence, SegmentHeader? header, bool isFirst)
    {
        var follows = new SegmentHeader(sequence, _extent.Last + 1, HardState, Chain, isFirst ? 0 : End.Offset, Incarnation, IsRecycled: true, options.Owner);
        if (header is not { } begins)
        {
            uint? chain = ChainOfFirst(name, sequence);
            if (!isFirst && chain is not null && chain != Chain) throw LogErrors.Header(name, follows.NextIndex);

            // A rebuilt header is trusted once the earlier segments are gone, so its index, durability mode and recovery reason have to be certain too.
            bool isVoteCertain = !isFirst && chain is not null && IsHardStateCertain;
            if (isVoteCertain && !IsUncertain)
            {
                _headers.Add(follows);
                return follows;
            }

            ReportLost(sequence, 0, "the segment header is unreadable");

            // The checksum chain shows that no record is missing here, and a header only repeats the last vote before it.
            IsHardStateCertain = isVoteCertain;
            _corruptedAt = long.MaxValue;
            Chain = chain ?? Chain;
            SegmentHeader guess = follows with { PreviousChecksum = Chain, GuessedAt = long.MaxValue };
            _lostHeaders.Add(guess);
            return guess;
        }

        // After a region with lost records, the header is the first source for the state of the log, so only its checksum is compared with the replay.
        bool isRight = begins.PreviousChecksum == Chain
            && (IsUncertain || begins.IsGuess || (begins.NextIndex == follows.NextIndex && begins.HardState == HardState && begins.Incarnation == Incarnation));
        if (!isRight) throw LogErrors.Chain(name, follows.NextIndex);
        if (begins.IsGuess)
        {
            // Records that were written before the header was rebuilt do not account for this corruption.
            _corruptedAt = Math.Max(_corruptedAt, begins.GuessedAt);
            ReportLost(sequence, 0, "the segment header had to be rebuilt");
            return begins;
        }

        // Take the starting index from this header, as a replay will once the earlier segments are dropped. Otherwise that later replay could find a gap
        // that this one has not reported (D10).
        if (!_isStartKnown) (_extent, _isStartKnown) = (new LogExtent(begins.NextIndex, begins.NextIndex - 1), true);
        HardState = begins.HardState;
        IsHardStateCertain = true;
        if (begins.Incarnation != Incarnation) OnIncarnation(begins.Incarnation, LogAddress.At(sequence, 0));
        return begins;
    }

    /// <summary>Records the current end of the log in the headers that are being rebuilt now.</summary>
    private void SetEndAddressInRebuiltHeaders()
    {
        for (int i = 0; i < _lostHeaders.Count; i++) _lostHeaders[i] = _lostHeaders[i] with { GuessedAt = End.Packed };
        for (int i = 0; i < _segments.Count; i++)
        {
            SegmentSummary segment = _segments[i];
            if (segment.Header.GuessedAt == long.MaxValue) _segments[i] = segment with { Header = segment.Header with { GuessedAt = End.Packed } };
        }
    }

    /// <summary>Returns the checksum to which a segment's first record is chained, or null if that record is not valid.</summary>
    private uint? ChainOfFirst(string name, long sequence)
    {
        using IDiskFile file = disk.Open(name);
        var reader = new SegmentReader(file, options.ReadAheadBytes);
        bool isThere = reader.TryReadRecord(LogAddress.At(sequence, SegmentHeader.Bytes), reader.Length, out RecordHeader first, out _);
        return isThere ? first.PreviousChecksum : null;
    }

    /// <summary>
    /// Reads the record at an address, and repairs it if it has a flipped bit. If the record is lost, it reads the next valid record instead, and moves the
    /// address there.
    /// </summary>
    private bool TryReadNext(
        SegmentReader reader, ref LogAddress address, SegmentEnd end, bool isRecycled, out RecordHeader record, out ReadOnlySpan<byte> payload)
    {
        if (reader.TryReadRecord(address, end.Limit, out record, out payload) && record.PreviousChecksum == Chain) return true;
        if (end.IsAtChecksum && Chain == end.Checksum) return false;
        _tailScan = TailScan.Run(reader, address, isRecycled);
        bool wasDurable = !end.IsTail || _tailScan.IsCorruption || (end.IsLast && address.Packed < reach.Packed);

        // A segment that has a successor was synced, even if corruption in the successor hides where it ends (D8).
        wasDurable |= !end.IsLast && _tailScan.HasRecords;
        var place = new RecordLocation(address, end.Limit, Chain, !wasDurable && end.IsLast, isRecycled, options.MaxRepairBytes);
        switch (RecordRepair.Examine(reader, place, out _repaired, out ByteRepair repair))
        {
            case RecordCorruption.Bit:
                _repairs.Add(repair);
                RecordHeader.TryRead(_repaired, address.Sequence, out record);
                payload = _repaired.AsSpan(RecordHeader.Bytes, record.PayloadLength);
                return true;
            case RecordCorruption.BitOrTorn:
                SkipAmbiguousRecord(ref address);
                return TryReadNext(reader, ref address, end, isRecycled, out record, out payload);
            default:
                return wasDurable && TrySkipCorruption(reader, ref address, end, out record, out payload);
        }
    }

    /// <summary>
    /// Skips a record at the end that either has one flipped bit, or is torn and was never acknowledged. It is neither accepted nor dropped: it counts as lost,
    /// and a peer that has it restores it.
    /// </summary>
    private void SkipAmbiguousRecord(ref LogAddress address)
    {
        RecordHeader.TryRead(_repaired, address.Sequence, out RecordHeader record);
        bool isEntry = record.Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Fill;
        if (isEntry) _tailScan = _tailScan with { HighestIndex = Math.Max(_tailScan.HighestIndex, record.Index) };
        ReportLost(address.Sequence, address.Offset, "the record is intact except for one bit");
        _corruptedAt = long.MaxValue;
        _lost.Add(new LostRegion(address, (int)record.Total, Chain, record.Checksum));
        Chain = record.Checksum;
        address = LogAddress.At(address.Sequence, address.Offset + record.Total);
    }

    private bool TrySkipCorruption(SegmentReader reader, ref LogAddress address, SegmentEnd end, out RecordHeader record, out ReadOnlySpan<byte> payload)
    {
        LogAddress bad = address;
        record = default;
        payload = default;
        bool isFound = false;
        long offset = bad.Offset + RecordHeader.Bytes;
        for (; !isFound && offset < end.Limit; offset += RecordHeader.Alignment)
        {
            address = LogAddress.At(bad.Sequence, offset);
            isFound = reader.TryReadRecord(address, end.Limit, out record, out payload);
        }

        if (!isFound && end.IsLast)
        {
            // Nothing can be read from here on, so there is no region to mark. The log ends here, and the next write records that it has lost data.
            address = bad;
            LoseTail(bad);
            return false;
        }

        ReportLost(bad.Sequence, bad.Offset, _tailScan.IsCorruption
            ? $"the record at offset {_tailScan.WitnessOffset} shows that this data had been fsynced"
            : end.IsLast ? EvidenceFromCopy : "a later segment shows that this data had been fsynced");
        _corruptedAt = long.MaxValue;
        if (!isFound) address = LogAddress.At(bad.Sequence, Math.Max(end.Limit, bad.Offset + RecordHeader.Bytes));
        uint next = isFound ? record.PreviousChecksum : end.Checksum;
        _lost.Add(new LostRegion(bad, (int)(address.Offset - bad.Offset), Chain, next));
        Chain = next;
        return isFound;
    }

    private string EvidenceFromCopy => reach == HardStateFile.LostReach
        ? $"the log may have been longer: an earlier startup found its end missing, or found {HardStateFile.Name} corrupted"
        : $"{HardStateFile.Name} shows that the log was durable up to offset {reach.Offset} of {SegmentName.Of(reach.Sequence)}";

    /// <summary>
    /// Records that the durable data after an address is gone, because it was cut off or overwritten, or its segments are missing. Nothing in the log itself
    /// distinguishes this from a log that never went further (D10).
    /// </summary>
    private void LoseTail(LogAddress from)
    {
        IsTailLost = true;
        ReportLost(from.Sequence, from.Offset, EvidenceFromCopy);
    }

    /// <summary>
    /// Schedules the rewriting of lost-region records and rebuilt headers. Each stores the address at which the log ended when it was written, and only records
    /// after that address can declare the corruption resolved. If the log's end has been lost since, that address is beyond the current end. New records would
    /// then count as older than the corruption, and the log would never be complete again.
    /// </summary>
    private void RewriteOutdatedLossMarks()
    {
        if (!IsCorrupted) return;
        foreach ((LostRegion place, LogAddress end) in _marked)
        {
            if (end.Packed > End.Packed && place.Address.Sequence >= FirstNeeded) _lost.Add(place);
        }

        for (int i = 0; i < _segments.Count; i++)
        {
            SegmentHeader header = _segments[i].Header;
            if (header.GuessedAt <= End.Packed || header.GuessedAt == long.MaxValue || header.Sequence < FirstNeeded) continue;
            _segments[i] = _segments[i] with { Header = header with { GuessedAt = long.MaxValue } };
            _lostHeaders.Add(_segments[i].Header);
        }
    }

    private void ReportLost(long sequence, long offset, string witness)
    {
        _entries.OnUnreadableRegion();
        IsCorrupted = true;
        WasCorrupted = true;
        _isAfterCorruption = true;
        Gaps.Open(sequence);
        IsHardStateCertain = false;
        long highest = Math.Max(_tailScan.HighestIndex, _extent.Last);
        _corruptions.Add((sequence, LogErrors.Describe(SegmentName.Of(sequence), offset, _extent.Last + 1, highest, witness)));
    }

    /// <summary>
    /// Forgets the corruption in the segments before the given one. They are not needed, nor is what was lost in them, because a snapshot covers it or later
    /// records have replaced it. Such segments remain after a crash between the drop record and the deletion of the files.
    /// </summary>
    private void ForgetCorruptionBefore(long firstNeeded)
    {
        if (!IsCorrupted) return;
        _corruptions.RemoveAll(corruption => corruption.Sequence < firstNeeded);
        _lost.RemoveAll(place => place.Address.Sequence < firstNeeded);
        _lostHeaders.RemoveAll(header => header.Sequence < firstNeeded);
        if (_corruptions.Count > 0) return;
        IsCorrupted = false;
        _corruptedAt = 0;
        _entries.ForgetPieces();
        KeepEntriesBeforeGap();
    }

    /// <summary>Drops the entries that the snapshot covers if there is a gap among them, so that they do not count as missing.</summary>
    private void DropEntriesCoveredBySnapshot()
    {
        if (!_entries.ContinuesFrom(Snapshot, _extent.First)) return;
        CoveredBefore = Snapshot.Index + 1;
        _entries.Drop(CoveredBefore);
        _extent.Drop(CoveredBefore);
        _dropped.Drop(CoveredBefore);
    }

    /// <summary>Limits the log to the entries before the first gap.</summary>
    private void KeepEntriesBeforeGap()
    {
        ReadOnlySpan<Entry> sound = Entries;
        _extent = sound.IsEmpty ? new LogExtent(_extent.First, _extent.First - 1) : new LogExtent(sound[0].Index, sound[^1].Index);
    }

    /// <summary>
    /// Handles a record that says that the node has restarted, or that it has recovered its lost entries. Such a record resolves only the corruption that was
    /// already marked as lost when it was written. Any other unreadable data has been corrupted since, and still counts as lost (Y2).
    /// </summary>
    private void OnIncarnation(LogIncarnation incarnation, LogAddress at)
    {
        if (incarnation.Recovery == RecoveryReason.None) _entries.EndFill();
        if (incarnation.Recovery == RecoveryReason.Damaged) _entries.SetAsideEmptiedEntries();
        if (IsCorrupted && incarnation.Recovery == RecoveryReason.Damaged && !AfterLastGap.IsEmpty)
        {
            // The node began that incarnation knowing the entries after the gap. The first entry from a leader replaces them, and until then peers may fill the
            // gap.
            _entries.BeginIncarnation(_extent.First);
        }
        else if (IsCorrupted && at.Packed >= _corruptedAt)
        {
            // From here on, the log consisted of what the node had been given at startup: the entries before the first gap (damage-before-everything.scenario).
            _entries.SetAsideAfterGap(_extent.First);
            _entries.BeginIncarnation(_extent.First);
            KeepEntriesBeforeGap();
            _isAfterCorruption = false;
            if (incarnation.Recovery == RecoveryReason.None)
            {
                _corruptions.Clear();
                IsCorrupted = false;
            }
        }

        if (!IsCorrupted && incarnation.Recovery == RecoveryReason.None) _entries.ForgetPieces();
        if (!IsCorrupted && incarnation.Recovery == RecoveryReason.None) Gaps.EndRecovery(at.Sequence);
        else if (!IsCorrupted) Gaps.Close();
        Incarnation = incarnation;
    }
}

/// <summary>Where the records of a segment end.</summary>
/// <param name="Limit">The offset before which all records end.</param>
/// <param name="Checksum">The checksum of the last record, if the next segment records it.</param>
/// <param name="IsAtChecksum">Whether only that checksum shows where the records end, because the next segment's header cannot be read.</param>
/// <param name="IsTail">Whether the data after the last record may be torn.</param>
/// <param name="IsLast">Whether this is the last existing segment.</param>
internal readonly record struct SegmentEnd(long Limit, uint Checksum, bool IsAtChecksum, bool IsTail, bool IsLast);

/// <summary>A region in which no record can be read any longer.</summary>
/// <param name="Address">Where it begins.</param>
/// <param name="Bytes">The distance to the next valid record, which is at least the size of a record.</param>
/// <param name="Previous">Checksum of the record before it.</param>
/// <param name="Next">The checksum to which the record after the region is chained.</param>
internal readonly record struct LostRegion(LogAddress Address, int Bytes, uint Previous, uint Next);
