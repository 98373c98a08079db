using DEngine.Core.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>
/// Writes segments record by record from a script. Each record has 48 bytes, and everything before it was synced unless it begins with "~".
/// "2:5" is the entry with term 2 and index 5, "+2:5" a fill record (that entry, repaired from a peer), "^2:5" a restart record (that entry,
/// which begins the log again), and "|" a new segment. "cut=I", "drop=I=SEGMENT" and "term=T" are truncate, drop and hard state records.
/// "well", "unsynced" and "damaged" are incarnation records, with the recovery reasons <c>None</c>, <c>UnsyncedLost</c> and <c>Damaged</c>.
/// A step that ends in "?" is unreadable. A step that ends in "!" was unreadable, and an earlier Open has marked the record as lost or has
/// rebuilt the header. That Open ran when the log ended at the next "@". Without an "@", it ran when the log was longer than it is now.
/// </summary>
internal sealed class ScriptedSegments : IDisposable
{
    private readonly List<SegmentHeader> _headers = [];
    private readonly List<Action<long>> _marks = [];
    private readonly List<LostRegion> _places = [];
    private long _nextIndex = 1;
    private HardState _hardState;
    private LogIncarnation _incarnation;
    private long _synced;

    public ScriptedSegments(string script)
    {
        foreach (string step in (script.StartsWith('|') ? script : "| " + script).Split(' '))
        {
            if (step == "@") Mark(End.Packed);
            else if (step[0] == '|') AddSegment(step[^1]);
            else AddRecord(step);
        }

        Mark(End.Packed + RecordHeader.Bytes);
    }

    public SimulatedDisk Disk { get; } = new();

    public LogAddress End { get; private set; }

    public uint Chain { get; private set; }

    /// <summary>The region that each record would become if it were lost.</summary>
    public IReadOnlyList<LostRegion> Regions => _places;

    public IReadOnlyList<SegmentHeader> Headers => _headers;

    public LogReplay Replay(LogAddress reach = default, LogPosition snapshot = default, bool isReachUncertain = false)
    {
        var replay = new LogReplay(Disk, reach, LogHarness.Tiny) { Snapshot = snapshot, IsReachUncertain = isReachUncertain };
        replay.Run([.. _headers.Select(header => header.Sequence).Where(sequence => Disk.Exists(SegmentName.Of(sequence)))]);
        return replay;
    }

    public void Write(SegmentHeader header)
    {
        byte[] block = new byte[SegmentHeader.Bytes];
        header.Write(block);
        Write(LogAddress.At(header.Sequence, 0), block);
    }

    public void CutFile(LogAddress at)
    {
        using IDiskFile file = Disk.Open(SegmentName.Of(at.Sequence));
        file.SetLength(at.Offset);
    }

    public void Write(LogAddress at, ReadOnlySpan<byte> bytes)
    {
        using IDiskFile file = Disk.Open(SegmentName.Of(at.Sequence));
        file.Write(at.Offset, bytes);
        file.Sync();
    }

    public void Dispose() => Disk.Dispose();

    private void Mark(long end)
    {
        foreach (Action<long> mark in _marks) mark(end);
        _marks.Clear();
    }

    private void AddSegment(char fate)
    {
        var header = new SegmentHeader(End.Sequence + 1, _nextIndex, _hardState, Chain, End.Offset, _incarnation, IsRecycled: false);
        _headers.Add(header);
        Disk.Create(SegmentName.Of(header.Sequence)).Dispose();
        Write(LogAddress.At(header.Sequence, 0), new byte[2048]);
        End = LogAddress.At(header.Sequence, SegmentHeader.Bytes);
        if (fate == '!') _marks.Add(end => Write(header with { NextIndex = 1, HardState = default, GuessedAt = end }));
        else if (fate != '?') Write(header);
    }

    private void AddRecord(string step)
    {
        (RecordKind kind, long index, long term) = Parse(step.Trim('~', '?', '!'));
        if (kind is RecordKind.Entry or RecordKind.Restart) _nextIndex = index + 1;
        if (kind == RecordKind.Truncate) _nextIndex = index;
        if (kind == RecordKind.HardState) _hardState = new HardState(term, default);
        if (kind == RecordKind.Life) _incarnation = new LogIncarnation(0, (RecoveryReason)term);
        if (step[0] != '~') _synced = End.Packed;
        var record = new RecordHeader(0, Chain, 0, kind, 0, index, term, _synced);
        byte[] bytes = new byte[RecordHeader.Bytes];
        var place = new LostRegion(End, bytes.Length, Chain, record.Write(bytes, default, End));
        if (step[^1] == '?') bytes.AsSpan(16, 8).Fill(0xA7);
        Write(End, bytes);
        if (step[^1] == '!') _marks.Add(end => MarkAsLost(record, place, end));
        _places.Add(place);
        Chain = place.Next;
        End = LogAddress.At(End.Sequence, End.Offset + bytes.Length);
    }

    private void MarkAsLost(RecordHeader record, LostRegion place, long end)
    {
        byte[] bytes = new byte[place.Bytes];
        (record with { Kind = RecordKind.Lost, Index = end, Term = place.Next }).Write(bytes, default, place.Address);
        Write(place.Address, bytes);
    }

    private static (RecordKind Kind, long Index, long Term) Parse(string step) => step.Split('=') switch
    {
        ["well"] => (RecordKind.Life, 0, (long)RecoveryReason.None),
        ["unsynced"] => (RecordKind.Life, 0, (long)RecoveryReason.UnsyncedLost),
        ["damaged"] => (RecordKind.Life, 0, (long)RecoveryReason.Damaged),
        ["term", string term] => (RecordKind.HardState, 0, EntryText.Number(term)),
        ["cut", string from] => (RecordKind.Truncate, EntryText.Number(from), 0),
        ["drop", string before, string segment] => (RecordKind.Drop, EntryText.Number(before), EntryText.Number(segment)),
        [['+', .. string fill]] => Of(RecordKind.Fill, EntryText.Position(fill)),
        [['^', .. string restart]] => Of(RecordKind.Restart, EntryText.Position(restart)),
        _ => Of(RecordKind.Entry, EntryText.Position(step)),
    };

    private static (RecordKind Kind, long Index, long Term) Of(RecordKind kind, LogPosition position) => (kind, position.Index, position.Term);
}
