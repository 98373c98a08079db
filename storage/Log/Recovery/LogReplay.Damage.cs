using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>What a replay does about records that cannot be read as they were written.</summary>
internal sealed partial class LogReplay
{
    private readonly List<ByteRepair> _repairs = [];
    private readonly List<SegmentHeader> _headers = [];
    private readonly List<SegmentHeader> _lostHeaders = [];
    private readonly List<LostPlace> _lost = [];
    private readonly List<(LostPlace Place, LogAddress End)> _marked = [];
    private readonly List<(long Sequence, string Text)> _damages = [];
    private byte[] _repaired = [];
    private TailScan _behind;
    private bool _isBehindDamage;
    private long _damagedAt;

    /// <summary>Bytes that have to be written as they were, a bit of each having turned over.</summary>
    public IReadOnlyList<ByteRepair> Repairs => _repairs;

    /// <summary>Headers that cannot be read and are to be written anew.</summary>
    public IReadOnlyList<SegmentHeader> Headers => _headers;

    /// <summary>Headers that cannot be read, as far as they are known, and guesses with a new date, to be written with <see cref="Lost"/>.</summary>
    public IReadOnlyList<SegmentHeader> LostHeaders => _lostHeaders;

    /// <summary>Places to be marked as lost, once it is written down that the node is recovering.</summary>
    public IReadOnlyList<LostPlace> Lost => _lost;

    /// <summary>What cannot be read any more, place by place, since the log was last as good as any; for people.</summary>
    public IReadOnlyList<string> Damages => _damages.ConvertAll(damage => damage.Text);

    /// <summary>Part of what was durable once cannot be read, and no later record says that the node lacks nothing.</summary>
    public bool IsDamaged { get; private set; }

    /// <summary>Something could not be read, be it of no account by the end of the log.</summary>
    public bool WasDamaged { get; private set; }

    /// <summary>The log ends before what was durable once: how many entries it has lost there is not known.</summary>
    public bool IsTailLost { get; private set; }

    /// <summary>What cannot be read of the copy may have said that the log went further: a lost end leaves no trace in the log itself (D10).</summary>
    public bool MayLackEnd => IsTailLost || IsReachInDoubt;

    /// <summary>
    /// Entries behind the last gap, when nothing that cannot be read can have come after them: what the log ended with. Empty: there is no gap, or where the
    /// log ended is in doubt.
    /// </summary>
    public ReadOnlySpan<Entry> BehindGaps => _isBehindDamage ? [] : _entries.BehindGaps(_extent.First);

    /// <summary>What else can be read behind the first gap, in pieces without gaps.</summary>
    public IReadOnlyList<IReadOnlyList<Entry>> Pieces => _entries.PiecesBehind(_extent.First);

    /// <summary>What cannot be read is not needed: every entry is there, but for those that the snapshot has.</summary>
    public bool IsWhole => !IsTailLost && !_isBehindDamage && _entries.IsWhole(_extent.First) && _extent.First <= Snapshot.Index + 1;

    /// <summary>Entries before this index are not there, or not all, and not needed: the snapshot has them. 0: there are none.</summary>
    public long CoveredBefore { get; private set; }

    /// <summary>Nothing that cannot be read can have been a newer term or vote.</summary>
    public bool IsHardStateCertain { get; private set; } = true;

    /// <summary>The writer may have had another log or life here than the replay has; also behind damage in segments that have been dropped since.</summary>
    private bool IsInDoubt => IsDamaged || _isBehindDamage;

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

        if (header.Sequence != sequence) throw LogDamage.Misplaced(name, header.Sequence);
        return header;
    }

    /// <summary>A segment begins where the one before it ended; a header that cannot be read is made anew from that.</summary>
    private SegmentHeader Join(string name, long sequence, SegmentHeader? header, bool isFirst)
    {
        var follows = new SegmentHeader(sequence, _extent.Last + 1, HardState, Chain, isFirst ? 0 : End.Offset, Life, IsRecycled: true, options.Owner);
        if (header is not { } begins)
        {
            uint? chain = ChainOfFirst(name, sequence);
            if (!isFirst && chain is not null && chain != Chain) throw LogDamage.Header(name, follows.NextIndex);

            // It is believed when the segments before it are gone, so index and life have to be certain too.
            bool isVoteCertain = !isFirst && chain is not null && IsHardStateCertain;
            if (isVoteCertain && !IsInDoubt)
            {
                _headers.Add(follows);
                return follows;
            }

            ReportLost(sequence, 0, "the segment header is unreadable");

            // The chain shows that no record is missing here, and a header only repeats the last vote before it.
            IsHardStateCertain = isVoteCertain;
            _damagedAt = long.MaxValue;
            Chain = chain ?? Chain;
            SegmentHeader guess = follows with { PreviousChecksum = Chain, GuessedAt = long.MaxValue };
            _lostHeaders.Add(guess);
            return guess;
        }

        // Behind a place where records are lost the header is the first to say how things stood.
        bool isRight = begins.PreviousChecksum == Chain
            && (IsInDoubt || begins.IsGuess || (begins.NextIndex == follows.NextIndex && begins.HardState == HardState && begins.Life == Life));
        if (!isRight) throw LogDamage.Chain(name, follows.NextIndex);
        if (begins.IsGuess)
        {
            // What was said before it was made anew does not stand for it.
            _damagedAt = Math.Max(_damagedAt, begins.GuessedAt);
            ReportLost(sequence, 0, "the segment header had to be rebuilt");
            return begins;
        }

        // As if the replay began here, which it does once the segments before are dropped: it must not find a gap then that it has not seen now (D10).
        if (!_isStartKnown) (_extent, _isStartKnown) = (new LogExtent(begins.NextIndex, begins.NextIndex - 1), true);
        HardState = begins.HardState;
        IsHardStateCertain = true;
        if (begins.Life != Life) OnLife(begins.Life, LogAddress.At(sequence, 0));
        return begins;
    }

    /// <summary>Headers that are made anew now say where the log ends now.</summary>
    private void DateGuesses()
    {
        for (int i = 0; i < _lostHeaders.Count; i++) _lostHeaders[i] = _lostHeaders[i] with { GuessedAt = End.Packed };
        for (int i = 0; i < _segments.Count; i++)
        {
            SegmentSummary segment = _segments[i];
            if (segment.Header.GuessedAt == long.MaxValue) _segments[i] = segment with { Header = segment.Header with { GuessedAt = End.Packed } };
        }
    }

    /// <summary>What the first record of a segment is chained to; null: it does not prove itself.</summary>
    private uint? ChainOfFirst(string name, long sequence)
    {
        using IDiskFile file = disk.Open(name);
        var reader = new SegmentReader(file, options.ReadAheadBytes);
        bool isThere = reader.TryReadRecord(LogAddress.At(sequence, SegmentHeader.Bytes), reader.Length, out RecordHeader first, out _);
        return isThere ? first.PreviousChecksum : null;
    }

    /// <summary>
    /// The next record at an address; put right, if a bit of it has turned over; or, if it is lost, the next one that proves itself, to which the
    /// address moves.
    /// </summary>
    private bool TryReadNext(
        SegmentReader reader, ref LogAddress address, SegmentEnd end, bool isRecycled, out RecordHeader record, out ReadOnlySpan<byte> payload)
    {
        if (reader.TryReadRecord(address, end.Limit, out record, out payload) && record.PreviousChecksum == Chain) return true;
        if (end.IsAtChecksum && Chain == end.Checksum) return false;
        _behind = TailScan.Run(reader, address, isRecycled);
        bool wasDurable = !end.IsTail || _behind.IsDamage || (end.IsLast && address.Packed < reach.Packed);

        // A segment that has a successor was synced, even if damage there hides where it ends (D8).
        wasDurable |= !end.IsLast && _behind.HasRecords;
        var place = new RecordPlace(address, end.Limit, Chain, !wasDurable && end.IsLast, isRecycled, options.MendBytesMax);
        switch (RecordRepair.Examine(reader, place, out _repaired, out ByteRepair repair))
        {
            case RecordDamage.Bit:
                _repairs.Add(repair);
                RecordHeader.TryRead(_repaired, address.Sequence, out record);
                payload = _repaired.AsSpan(RecordHeader.Bytes, record.PayloadLength);
                return true;
            case RecordDamage.BitOrTorn:
                PassOverDoubtful(ref address);
                return TryReadNext(reader, ref address, end, isRecycled, out record, out payload);
            default:
                return wasDurable && TryPassOver(reader, ref address, end, out record, out payload);
        }
    }

    /// <summary>
    /// A record at the end that is whole if one flipped bit is put right, and was never acknowledged if it is torn. It is neither believed nor dropped: it
    /// counts as lost, and a peer that has it gives it back.
    /// </summary>
    private void PassOverDoubtful(ref LogAddress address)
    {
        RecordHeader.TryRead(_repaired, address.Sequence, out RecordHeader record);
        bool isEntry = record.Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Fill;
        if (isEntry) _behind = _behind with { HighestIndex = Math.Max(_behind.HighestIndex, record.Index) };
        ReportLost(address.Sequence, address.Offset, "the record is intact except for one bit");
        _damagedAt = long.MaxValue;
        _lost.Add(new LostPlace(address, (int)record.Total, Chain, record.Checksum));
        Chain = record.Checksum;
        address = LogAddress.At(address.Sequence, address.Offset + record.Total);
    }

    private bool TryPassOver(SegmentReader reader, ref LogAddress address, SegmentEnd end, out RecordHeader record, out ReadOnlySpan<byte> payload)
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
            // Nothing can be read from here on, so there is no place to be marked: the log ends here, and what is written next says that it has lost something.
            address = bad;
            LoseTail(bad);
            return false;
        }

        ReportLost(bad.Sequence, bad.Offset, _behind.IsDamage
            ? $"the record at offset {_behind.WitnessOffset} shows that this data had been fsynced"
            : end.IsLast ? WitnessOfCopy : "a later segment shows that this data had been fsynced");
        _damagedAt = long.MaxValue;
        if (!isFound) address = LogAddress.At(bad.Sequence, Math.Max(end.Limit, bad.Offset + RecordHeader.Bytes));
        uint next = isFound ? record.PreviousChecksum : end.Checksum;
        _lost.Add(new LostPlace(bad, (int)(address.Offset - bad.Offset), Chain, next));
        Chain = next;
        return isFound;
    }

    private string WitnessOfCopy => reach == HardStateFile.LostReach
        ? $"the log may have been longer: an earlier startup found its end missing, or found {HardStateFile.Name} corrupted"
        : $"{HardStateFile.Name} shows that the log was durable up to offset {reach.Offset} of {SegmentName.Of(reach.Sequence)}";

    /// <summary>
    /// What was durable behind an address is gone: cut off, overwritten, or in segments that are missing. Nothing in the log tells it from a log that never
    /// went further (D10).
    /// </summary>
    private void LoseTail(LogAddress from)
    {
        IsTailLost = true;
        ReportLost(from.Sequence, from.Offset, WitnessOfCopy);
    }

    /// <summary>
    /// Marks and guessed headers that say that the log ended somewhere beyond where it ends now, for its end has been lost since: what is written from here on
    /// would count as older than they are, and the log would never be whole again.
    /// </summary>
    private void MarkAgain()
    {
        if (!IsDamaged) return;
        foreach ((LostPlace place, LogAddress end) in _marked)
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
        _entries.Doubt();
        IsDamaged = true;
        WasDamaged = true;
        _isBehindDamage = true;
        Gaps.Open(sequence);
        IsHardStateCertain = false;
        long highest = Math.Max(_behind.HighestIndex, _extent.Last);
        _damages.Add((sequence, LogDamage.Describe(SegmentName.Of(sequence), offset, _extent.Last + 1, highest, witness)));
    }

    /// <summary>
    /// Segments before one are not needed, nor is what was lost in them: a snapshot has it, or something later has taken its place (found by a crash between
    /// the note and the end of the files).
    /// </summary>
    private void ForgetDamageBefore(long firstNeeded)
    {
        if (!IsDamaged) return;
        _damages.RemoveAll(damage => damage.Sequence < firstNeeded);
        _lost.RemoveAll(place => place.Address.Sequence < firstNeeded);
        _lostHeaders.RemoveAll(header => header.Sequence < firstNeeded);
        if (_damages.Count > 0) return;
        IsDamaged = false;
        _damagedAt = 0;
        _entries.ForgetPieces();
        TakeSound();
    }

    /// <summary>Of what cannot be read nothing is missing that the snapshot has.</summary>
    private void Cover()
    {
        if (!_entries.GoesOnFrom(Snapshot, _extent.First)) return;
        CoveredBefore = Snapshot.Index + 1;
        _entries.Drop(CoveredBefore);
        _extent.Drop(CoveredBefore);
        _dropped.Drop(CoveredBefore);
    }

    /// <summary>The log is what precedes the first gap.</summary>
    private void TakeSound()
    {
        ReadOnlySpan<Entry> sound = Entries;
        _extent = sound.IsEmpty ? new LogExtent(_extent.First, _extent.First - 1) : new LogExtent(sound[0].Index, sound[^1].Index);
    }

    /// <summary>
    /// The node has begun another life, or holds again everything that was lost when that was written: what cannot be read and was not marked as lost then has
    /// been damaged since (Y2).
    /// </summary>
    private void OnLife(LogLife life, LogAddress at)
    {
        if (life.Recovery == RecoveryReason.None) _entries.EndFill();
        if (life.Recovery == RecoveryReason.Damaged) _entries.KeepEmptied();
        if (IsDamaged && life.Recovery == RecoveryReason.Damaged && !BehindGaps.IsEmpty)
        {
            // The node began that life knowing what is behind the gap. The first entry from a leader takes the place of that; until then peers may fill the
            // gap.
            _entries.BeginLife(_extent.First);
        }
        else if (IsDamaged && at.Packed >= _damagedAt)
        {
            // From here on the log was what had been given to the node: what precedes the first gap (damage-before-everything.scenario).
            _entries.ForgetBehindGap(_extent.First);
            _entries.BeginLife(_extent.First);
            TakeSound();
            _isBehindDamage = false;
            if (life.Recovery == RecoveryReason.None)
            {
                _damages.Clear();
                IsDamaged = false;
            }
        }

        if (!IsDamaged && life.Recovery == RecoveryReason.None) _entries.ForgetPieces();
        if (!IsDamaged && life.Recovery == RecoveryReason.None) Gaps.EndRecovery(at.Sequence);
        else if (!IsDamaged) Gaps.Close();
        Life = life;
    }
}

/// <summary>Where the records of a segment end.</summary>
/// <param name="Limit">Records end before it.</param>
/// <param name="Checksum">That of the last one, where the next segment says it.</param>
/// <param name="IsAtChecksum">Nothing says where they end but that checksum: the header of the next segment cannot be read.</param>
/// <param name="IsTail">What is behind the last record may be torn.</param>
/// <param name="IsLast">It is the last segment, as far as there are any.</param>
internal readonly record struct SegmentEnd(long Limit, uint Checksum, bool IsAtChecksum, bool IsTail, bool IsLast);

/// <summary>A place in which no record can be read any more.</summary>
/// <param name="Address">Where it begins.</param>
/// <param name="Bytes">How far it is to the next record that proves itself; the size of a record at least.</param>
/// <param name="Previous">Checksum of the record before it.</param>
/// <param name="Next">What the record behind it is chained to.</param>
internal readonly record struct LostPlace(LogAddress Address, int Bytes, uint Previous, uint Next);
