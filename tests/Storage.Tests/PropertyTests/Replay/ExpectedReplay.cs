using DEngine.Core.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>
/// Computes how a startup must treat each part (a segment header or a record) of a generated log, according to "Recovery" in
/// docs/internals/wal-format.md. It computes no checksum and searches no file, because it knows where the parts are and how many bits of each
/// are wrong.
/// </summary>
internal sealed class ExpectedReplay
{
    private readonly List<(long From, long Through)> _together = [];
    private readonly Dictionary<long, byte[]> _files;
    private readonly long _reach;
    private readonly int _repairBytesMax;
    private long _openGap;

    /// <summary>The address from which the writer knew of all corruption.</summary>
    private long _knownFrom;

    public ExpectedReplay(List<LogPart> parts, Dictionary<long, byte[]> files, long reach, int repairBytesMax)
    {
        (_files, _reach, _repairBytesMax) = (files, reach, repairBytesMax);
        long last = FirstRead = parts[^1].Sequence;
        while (files.ContainsKey(FirstRead - 1)) FirstRead--;
        State = parts[0].After;
        for (long sequence = FirstRead; sequence <= last; sequence++)
        {
            List<LogPart> segment = parts.FindAll(part => part.Sequence == sequence);
            TakeHeader(segment);
            TakeRecords(segment, parts.FindAll(part => part.Sequence == sequence + 1));
            Ends.Add((sequence, (uint)End));
        }

        if (End < reach && !IsTailLost) LoseTail();
        bool isHeaderLost = parts.Find(part => part.Sequence == last)!.WrongBits > 1;
        HasUnexplainedBytes = isHeaderLost && files[last].AsSpan().LastIndexOfAnyExcept((byte)0) >= (uint)End;
        IsCutShort = files[last].Length < (uint)End + RecordHeader.Bytes;
    }

    public long FirstRead { get; }

    /// <summary>Whether there are bytes after the end, and no header shows that the file is recycled.</summary>
    public bool HasUnexplainedBytes { get; }

    /// <summary>Whether the last file is too short for another record. No generated segment is full, so it must have been truncated.</summary>
    public bool IsCutShort { get; }

    /// <summary>The accepted records, in order.</summary>
    public List<LogPart> Accepted { get; } = [];

    public List<ByteRepair> Repairs { get; } = [];

    /// <summary>The regions that must now be marked as lost for the first time.</summary>
    public List<LostRegion> Lost { get; } = [];

    /// <summary>The headers that are rebuilt without loss.</summary>
    public List<LogPart> Rebuilt { get; } = [];

    public List<(long Sequence, uint Previous)> Guessed { get; } = [];

    /// <summary>The headers that earlier startups could not read or rebuild exactly, and therefore replaced with a guess.</summary>
    public List<LogPart> OldGuesses { get; } = [];

    /// <summary>The addresses that count as corrupted, each with words that its report must contain.</summary>
    public List<(long Address, string Words)> Corruptions { get; } = [];

    public List<(long Sequence, long End)> Ends { get; } = [];

    /// <summary>
    /// The range of bytes after the end to report as torn. In a recycled file, only bytes that look like records are certain to count.
    /// </summary>
    public (long Min, long Max) Torn { get; private set; }

    /// <summary>The writer's state at the last accepted part.</summary>
    public WriterState State { get; private set; }

    public HardState Vote { get; private set; }

    public LogIncarnation Incarnation { get; private set; }

    public long End { get; private set; }

    public uint Chain { get; private set; }

    public long FirstNeeded { get; private set; } = 1;

    public bool IsVoteCertain { get; private set; } = true;

    public bool IsTailLost { get; private set; }

    /// <summary>Whether any corruption was found, even if it no longer counts.</summary>
    public bool HasFoundCorruption { get; private set; }

    /// <summary>Whether the last corruption is followed neither by an entry nor by a startup that knew of it.</summary>
    public bool IsAfterCorruption { get; private set; }

    public void LoseTail()
    {
        IsTailLost = true;
        Report(End, "shows that the log was durable");
    }

    /// <summary>
    /// Returns the first segment to keep if those before the given one are not needed. A gap is dropped only with the segment that closed it.
    /// </summary>
    public long FirstToKeep(long sequence)
    {
        long first = _openGap > 0 ? Math.Min(sequence, _openGap) : sequence;
        while (_together.Exists(span => span.From < first && first <= span.Through)) first--;
        return first;
    }

    private static bool HasEmptySector(LogPart record) => record.OnDisk.Index().GroupBy(item => (record.Offset + item.Index) / LogBytes.SectorBytes)
        .Any(sector => sector.All(item => item.Item == 0));

    private void TakeHeader(List<LogPart> segment)
    {
        LogPart header = segment[0];
        bool isFirst = header.Sequence == FirstRead;
        if (header.WrongBits > 1)
        {
            bool isChainKnown = segment is [_, { WrongBits: 0 }, ..];
            if (isChainKnown) Chain = header.Previous;
            bool keepsVote = isChainKnown && !isFirst && IsVoteCertain;
            if (keepsVote && Corruptions.Count == 0 && !IsAfterCorruption)
            {
                Rebuilt.Add(header);
                State = header.After;
                return;
            }

            Guessed.Add((header.Sequence, Chain));
            Report(header.Address, "the segment header is unreadable");
            IsVoteCertain = keepsVote;
            return;
        }

        Repair(header);
        Chain = header.Previous;
        if (header.GuessedAt != 0)
        {
            OldGuesses.Add(header);
            Report(header.Address, "the segment header had to be rebuilt", header.GuessedAt);
            return;
        }

        (State, Vote, IsVoteCertain) = (header.After, header.After.Vote, true);
        if (State.Incarnation != Incarnation) TakeIncarnation(State.Incarnation, header.Address);
    }

    private void TakeRecords(List<LogPart> segment, List<LogPart> next)
    {
        (LogPart header, bool isLast) = (segment[0], next.Count == 0);
        bool isRecycled = header.IsRecycled || header.WrongBits > 1;
        bool isEndNamed = next is [{ WrongBits: <= 1 }, ..];
        bool isClosed = isEndNamed || next is [_, { WrongBits: 0 }, ..];
        End = header.Address + LogBytes.SectorBytes;
        while (segment.Find(part => part.Address == End) is { } record)
        {
            if (record.WrongBits == 0)
            {
                Accept(record);
                continue;
            }

            List<LogPart> sound = segment.FindAll(part => part.Address > End && part.WrongBits == 0);
            List<LogPart> syncProofs = sound.FindAll(part => part.SyncedThrough > End);
            bool wasDurable = isClosed || syncProofs.Count > 0 || (isLast ? End < _reach : sound.Count > 0);
            if (TryRepair(record, mayBeTorn: isLast && !wasDurable, isRecycled)) continue;
            if (!wasDurable)
            {
                if (isLast) Torn = TornFrom(segment, isRecycled);
                return;
            }

            if (isLast && sound.Count == 0)
            {
                LoseTail();
                return;
            }

            string witness = syncProofs.Count > 0 ? $"the record at offset {syncProofs[0].Offset} shows"
                : isLast ? "hard-state shows" : "a later segment shows";
            Report(End, $"{Range(syncProofs)} cannot be read ({witness}");
            long segmentEnd = isEndNamed ? segment[^1].Address + segment[^1].Length : header.Address + _files[header.Sequence].Length;
            PassOver(sound.Count > 0 ? sound[0].Address : segmentEnd, (sound.Count > 0 ? sound[0] : next[0]).Previous);
        }
    }

    /// <summary>Only a record of several sectors can be torn. An unwritten sector contains zeros, or arbitrary bytes in a recycled file.</summary>
    private bool TryRepair(LogPart record, bool mayBeTorn, bool isRecycled)
    {
        if (record.WrongBits > 1 || record.Length > _repairBytesMax || record.Previous != Chain) return false;
        mayBeTorn &= (record.Offset % LogBytes.SectorBytes) + record.Length > LogBytes.SectorBytes;
        if (mayBeTorn && isRecycled)
        {
            Report(End, $"{Range([record])} cannot be read (the record is intact except for one bit)");
            PassOver(End + record.Length, record.Chain);
            return true;
        }

        if (mayBeTorn && HasEmptySector(record)) return false;
        Repair(record);
        Accept(record);
        return true;
    }

    private (long Min, long Max) TornFrom(List<LogPart> segment, bool isRecycled)
    {
        long end = (uint)End;
        foreach (LogPart part in segment.Where(part => part.Address >= End))
        {
            if (part.WrongBits == 0) end = part.Offset + part.Length;
            else if (part.OnDisk.Length >= LogBytes.RecordBytes && part.OnDisk.AsSpan(8, 8).SequenceEqual(part.Written.AsSpan(8, 8))
                && part.OnDisk.AsSpan(0, 8).ContainsAnyExcept((byte)0)) end = part.Offset + 8;
        }

        long used = Math.Max(end, (_files[End >> 32].AsSpan().LastIndexOfAnyExcept((byte)0) + 8) & ~7);
        long written = segment[^1].Offset + segment[^1].Length;
        return isRecycled ? (end - (uint)End, written - (uint)End) : (used - (uint)End, used - (uint)End);
    }

    /// <summary>Describes the lost entries. After earlier corruption, the log's position is unknown, so the description is empty.</summary>
    private string Range(List<LogPart> behind)
    {
        long highest = behind.Where(part => part.HoldsEntry).Select(part => part.Index).DefaultIfEmpty().Max();
        return HasFoundCorruption ? "" : highest > State.Next ? $"entries {State.Next} to {highest}" : $"the data after index {State.Next - 1}";
    }

    private void PassOver(long to, uint chain)
    {
        Lost.Add(new LostRegion(LogAddress.Unpack(End), (int)(to - End), Chain, chain));
        (End, Chain) = (to, chain);
    }

    private void Repair(LogPart part)
    {
        int at = part.Written.AsSpan().CommonPrefixLength(part.OnDisk);
        if (at < part.Length) Repairs.Add(new ByteRepair(part.Sequence, part.Offset + at, part.Written[at]));
    }

    private void Report(long address, string words, long knownFrom = long.MaxValue)
    {
        Corruptions.Add((address, words));
        (HasFoundCorruption, IsAfterCorruption, IsVoteCertain, _knownFrom) = (true, true, false, Math.Max(_knownFrom, knownFrom));
        if (_openGap == 0) _openGap = address >> 32;
    }

    private void Accept(LogPart record)
    {
        Accepted.Add(record);
        (End, Chain, State) = (End + record.Length, record.Chain, record.After);
        if (record.Kind is RecordKind.Entry or RecordKind.Restart) IsAfterCorruption = false;
        if (record.Kind == RecordKind.HardState) (Vote, IsVoteCertain) = (new HardState(record.Term, new NodeId((uint)record.Index)), true);
        if (record.Kind == RecordKind.Life) TakeIncarnation(State.Incarnation, record.Address);
        if (record.Kind == RecordKind.Lost) Report(record.Address, "was previously marked as lost", record.Index);
        if (record.Kind == RecordKind.Fill && _openGap > 0) _together.Add((_openGap, record.Sequence));
        if (record.Kind != RecordKind.Drop) return;
        FirstNeeded = record.Term;
        if (_openGap < FirstNeeded) _openGap = 0;
        _together.RemoveAll(span => span.Through < FirstNeeded);
        Lost.RemoveAll(place => place.Address.Sequence < FirstNeeded);
        Guessed.RemoveAll(header => header.Sequence < FirstNeeded);
        if (Corruptions.RemoveAll(corruption => corruption.Address >> 32 < FirstNeeded) > 0 && Corruptions.Count == 0) _knownFrom = 0;
    }

    /// <summary>
    /// Applies an incarnation, which has the node's recovery reason. If it ends a recovery, it resolves the corruption found so far, but only if
    /// the node already knew of all that corruption when it wrote the incarnation (Y2).
    /// </summary>
    private void TakeIncarnation(LogIncarnation incarnation, long address)
    {
        Incarnation = incarnation;
        if (Corruptions.Count > 0 && address >= _knownFrom) IsAfterCorruption = false;
        if (incarnation.Recovery != RecoveryReason.None || (Corruptions.Count > 0 && address < _knownFrom)) return;
        Corruptions.Clear();
        if (_openGap > 0) _together.Add((_openGap, address >> 32));
        _openGap = 0;
    }
}
