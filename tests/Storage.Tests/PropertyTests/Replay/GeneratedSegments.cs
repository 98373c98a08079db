using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal.Format;
using DEngine.Tests.Shared;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>The files of a random log history, written without the engine. The segments are short, so most records are at a boundary.</summary>
internal sealed class GeneratedSegments
{
    private readonly TestDice _dice;
    private readonly Dictionary<long, long> _segmentOfEntry = [];
    private WriterState _state = new([], 1, 1, default, default);
    private long _term = 1;
    private long _nextEntry = 1;
    private long _firstNeeded = 1;
    private long _keptFrom = long.MaxValue;
    private long _synced;
    private uint _chain;

    /// <param name="dice">Generates the history.</param>
    /// <param name="wasCorrupted">Whether earlier startups may have found corruption and marked it.</param>
    public GeneratedSegments(TestDice dice, bool wasCorrupted)
    {
        _dice = dice;
        Rotate();
        for (int steps = dice.Between(1, 18); steps > 0; steps--)
        {
            switch (dice.Below(wasCorrupted ? 19 : 17))
            {
                case < 5:
                    Append();
                    break;
                case 5 when _state.Entries.Length > 0:
                    (_nextEntry, _term) = (dice.Among(_state.Entries).Index, _term + 1);
                    Append();
                    break;
                case 6:
                    Vote(new HardState(++_term, new NodeId((uint)dice.Below(3))));
                    break;
                case 7 when _state.Entries.Length > 0:
                    _nextEntry = dice.Among(_state.Entries).Index;
                    Add(RecordKind.Truncate, LogBytes.ControlContent(_nextEntry, 0), _state with { Entries = Before(_nextEntry), Next = _nextEntry });
                    _term++;
                    break;
                case 8:
                    StartOver();
                    break;
                case 9 or 10 or 11 when !Parts[^1].IsHeader:
                    Rotate();
                    if (dice.Chance(0.1)) DropAllBefore();
                    break;
                case 12 or 13:
                    Drop();
                    break;
                case 14 or 15:
                    AddIncarnation(dice.OneOf(RecoveryReason.None, RecoveryReason.None, RecoveryReason.UnsyncedLost, RecoveryReason.Damaged));
                    break;
                case 16 when _state.Entries is [.., var last]:
                    Add(RecordKind.Fill, last, _state);
                    break;
                case > 16:
                    MarkRegionAsLost();
                    break;
                default:
                    break;
            }
        }
    }

    /// <summary>The headers and records of the existing files, in order.</summary>
    public List<LogPart> Parts { get; } = [];

    /// <summary>The address of the next record.</summary>
    public long End { get; private set; }

    /// <summary>The end of the log at the last startup that found corruption. The hard-state file records at least this address.</summary>
    public long OpenedAt { get; private set; }

    /// <summary>Writes the files. After its records, a file has zeros, or old bytes if it is recycled, or nothing.</summary>
    public Dictionary<long, byte[]> PutOn(IDisk disk)
    {
        Dictionary<long, byte[]> files = [];
        foreach (LogPart header in Parts.FindAll(part => part.IsHeader))
        {
            List<LogPart> parts = Parts.FindAll(part => part.Sequence == header.Sequence);
            LogPart last = parts[^1];
            byte[] bytes = new byte[last.Offset + last.OnDisk.Length + (header.IsFull || last.OnDisk.Length < last.Length ? 0 : _dice.OneOf(0, 8, 48, 200))];
            if (header.IsRecycled) bytes.AsSpan().Fill(0xA5);
            foreach (LogPart part in parts) part.OnDisk.CopyTo(bytes, part.Offset);
            using IDiskFile file = disk.Create(SegmentName.Of(header.Sequence));
            file.Write(0, bytes);
            files[header.Sequence] = bytes;
        }

        return files;
    }

    public override string ToString() => string.Join("; ", Parts);

    private Entry[] Before(long index) => Array.FindAll(_state.Entries, entry => entry.Index < index);

    private void Rotate()
    {
        long sequence = (End >> 32) + 1;
        var header = new SegmentHeader(sequence, _state.Next, _state.Vote, _chain, (uint)End, _state.Incarnation, _dice.Chance(0.4));
        Parts.Add(new LogPart(sequence << 32, LogBytes.Header(header), _state));
        _synced = End = (sequence << 32) + LogBytes.SectorBytes;
    }

    private void Add(RecordKind kind, in Entry content, WriterState after)
    {
        if (_dice.Chance(0.4)) _synced = End;
        var part = new LogPart(End, LogBytes.Record(End, _chain, _synced, kind, content), after);
        Parts.Add(part);
        (End, _chain, _state) = (End + part.Length, part.Chain, after);
    }

    /// <summary>
    /// Appends an entry. Some records end exactly at a sector boundary or just after it, and some have sectors with at most one bit set.
    /// </summary>
    private void Append()
    {
        int toBorder = (int)(-(End + LogBytes.RecordBytes) & (LogBytes.SectorBytes - 1));
        int length = _dice.OneOf(0, _dice.Below(17), _dice.Below(17), toBorder, toBorder + _dice.Below(17), _dice.Between(300, 1100));
        byte[] payload = length <= 16 ? _dice.Bytes(length) : new byte[length];
        if (length > 16 && _dice.Chance(0.4)) payload.AsSpan().Fill(0xC3);
        for (int bits = length > 16 ? _dice.Below(4) : 0; bits > 0; bits--) LogBytes.Flip(payload, 8 * _dice.OneOf(_dice.Below(length), toBorder % length));
        if (_dice.Chance(0.2)) _term++;
        long index = _nextEntry++;
        var entry = new Entry(new LogPosition(_term, index), (EntryKind)_dice.Between(1, 5), payload, new EntryStamp((ulong)_dice.Bits() >> 14));
        _segmentOfEntry[index] = End >> 32;
        WriterState after = _state with { Entries = [.. Before(index), entry], Next = index + 1, RestsBefore = Math.Min(_state.RestsBefore, index) };
        Add(index > _state.Next ? RecordKind.Restart : RecordKind.Entry, entry, after);
    }

    private void Vote(HardState vote) => Add(RecordKind.HardState, LogBytes.ControlContent(vote.VotedFor.Value, vote.Term), _state with { Vote = vote });

    private void AddIncarnation(RecoveryReason recovery)
    {
        var incarnation = new LogIncarnation(_dice.Below(2), recovery);
        Add(RecordKind.Life, LogBytes.ControlContent(incarnation.BootId, (long)recovery), _state with { Incarnation = incarnation });
    }

    /// <summary>Restarts the log after a newer snapshot, or from the first entry, as after the loss of the only snapshot.</summary>
    private void StartOver()
    {
        long snapshot = _dice.Chance(0.2) ? 0 : _dice.Between(_state.RestsBefore, _nextEntry + 3);
        WriterState after = _state with { Entries = [], Next = 1, RestsBefore = snapshot > 0 ? snapshot + 1 : _state.RestsBefore };
        Add(RecordKind.Truncate, LogBytes.ControlContent(1, snapshot), after);
        (_nextEntry, _term) = (snapshot + 1, _term + 1);
        if (snapshot > 0) return;
        _keptFrom = Math.Min(_keptFrom, End >> 32);
        Append();
    }

    /// <summary>Writes a drop record. The dropped files are all removed, or all kept, or only the last of them is removed.</summary>
    private void Drop()
    {
        long index = _dice.Chance(0.4) ? _nextEntry : _dice.Between(_state.RestsBefore, _nextEntry);
        Entry[] kept = Array.FindAll(_state.Entries, entry => entry.Index >= index);
        long firstNeeded = Math.Max(_firstNeeded, Math.Min(_keptFrom, kept.Length > 0 ? _segmentOfEntry[kept[0].Index] : End >> 32));
        Add(RecordKind.Drop, LogBytes.ControlContent(index, firstNeeded),
            _state with { Entries = kept, Next = Math.Max(_state.Next, index), RestsBefore = index });
        long firstGone = _dice.OneOf(1, firstNeeded - 1, firstNeeded, firstNeeded);
        Parts.RemoveAll(part => part.Sequence >= firstGone && part.Sequence < firstNeeded);
        _firstNeeded = firstNeeded;
    }

    /// <summary>Writes the drop record without an index that a startup writes if the first segments are gone and their drop record is lost.</summary>
    private void DropAllBefore()
    {
        if (_state.Next != _nextEntry) return;
        _firstNeeded = End >> 32;
        Add(RecordKind.Drop, LogBytes.ControlContent(0, _firstNeeded), _state with { Entries = [], RestsBefore = _nextEntry });
        Parts.RemoveAll(part => part.Sequence < _firstNeeded);
    }

    /// <summary>
    /// Simulates a startup that has overwritten an unreadable record with a lost record, or an unreadable header with a guessed one. A leader then
    /// sends a new log. The replacement stores where the log ended at that time, and that end may since have been lost too.
    /// </summary>
    private void MarkRegionAsLost()
    {
        LogPart part = _dice.Among(Parts.FindAll(part => part.Sequence >= _firstNeeded));
        long end = End + (_dice.Chance(0.6) ? 0 : LogBytes.RecordBytes * _dice.Between(1, 6));
        if (part.IsHeader)
        {
            var guess = new SegmentHeader(part.Sequence, 1, default, part.Previous, BitConverter.ToInt64(part.Written, 48), default, true, GuessedAt: end);
            part.Rewrite(LogBytes.Header(guess));
        }
        else
        {
            Entry mark = LogBytes.ControlContent(end, part.Chain) with { Payload = new byte[part.Length - LogBytes.RecordBytes] };
            part.Rewrite(LogBytes.Record(part.Address, part.Previous, part.Address, RecordKind.Lost, mark));
        }

        _synced = OpenedAt = End;
        AddIncarnation(RecoveryReason.Damaged);
        Vote(_state.Vote);
        StartOver();
    }
}
