using System.Buffers.Binary;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Migration;

/// <summary>Reads a write-ahead log of format 1. Drops a torn tail, and repairs nothing.</summary>
/// <param name="disk">The directory.</param>
/// <param name="options">The options of the new log, including the machine's boot ID.</param>
internal sealed class OldWriteAheadLog(IDisk disk, WriteAheadLogOptions options) : IOldLog
{
    private const ulong HardStateMagic = 0x5453_4844_474E_4544; // "DENGDHST"

    /// <summary>Creates the new log in disk-first mode. The migration acknowledges nothing, so the new log does not depend on the machine's boot.</summary>
    public ILogStorage CreateSuccessor(IDisk target, NodeIdentity owner) =>
        new WriteAheadLog(target, options with { Owner = owner, AcknowledgesUnsynced = false });

    public OldLogEnd Read(Action<OldChange> onChange)
    {
        HardState copy = ReadHardStateCopy();
        List<long> sequences = ListSegments();
        if (sequences.Count == 0)
            return copy.Term == 0 ? default : throw new InvalidDataException($"{HardStateFile.Name} contains a vote, but all log segments are missing");
        var replay = new Replay(onChange);
        for (int i = 0; i < sequences.Count; i++)
        {
            using var segment = new OldSegment(disk, sequences[i]);
            replay.Begin(segment, isFirst: i == 0);
            while (segment.TryReadNext(out OldRecord record)) replay.Apply(record);
            replay.End(segment);
            if (i == sequences.Count - 1) segment.ThrowUnlessTailIsTorn();
        }

        // A lost record may have been the one that dropped the earlier segments.
        if (sequences[0] > replay.FirstNeeded && !replay.HasLostRecords) throw new InvalidDataException($"{SegmentName.Of(sequences[0] - 1)} is missing");
        RecoveryReason recovery = replay.Incarnation.Next(options, isCorrupted: false, hasFailed: false).Recovery;
        return new OldLogEnd(replay.HardState.IsOlderThan(copy) ? copy : replay.HardState, recovery, replay.DroppedBefore);
    }

    /// <summary>Returns the consecutive segments that end with the highest number. Segments before a gap are left over from an interrupted drop.</summary>
    private List<long> ListSegments()
    {
        var found = new SortedSet<long>();
        foreach (string name in disk.List())
        {
            if (SegmentName.TryParse(name, out long sequence) || SegmentName.TryParseTemporary(name, out sequence)) found.Add(sequence);
        }

        return [.. found.Reverse().TakeWhile((sequence, i) => sequence == found.Max - i).Reverse()];
    }

    /// <summary>
    /// Reads the newer of two copies, each of which has a magic number, an i64 version, an i64 term, a u32 vote, 4 more bytes and a CRC-32C. Returns the
    /// default if neither can be read.
    /// </summary>
    private HardState ReadHardStateCopy()
    {
        if (!disk.Exists(HardStateFile.Name)) return default;
        using IDiskFile file = disk.Open(HardStateFile.Name);
        HardState newest = default;
        Span<byte> copy = stackalloc byte[36];
        foreach (int offset in (ReadOnlySpan<int>)[0, 512])
        {
            bool isIntact = file.Read(offset, copy) == copy.Length && BinaryPrimitives.ReadUInt64LittleEndian(copy) == HardStateMagic
                && BinaryPrimitives.ReadUInt32LittleEndian(copy[32..]) == Crc32C.Compute(copy[..32]);
            var found = new HardState(BinaryPrimitives.ReadInt64LittleEndian(copy[16..]), new NodeId(BinaryPrimitives.ReadUInt32LittleEndian(copy[24..])));
            if (isIntact && newest.IsOlderThan(found)) newest = found;
        }

        return newest;
    }

    private sealed class Replay(Action<OldChange> onChange)
    {
        private (string Name, long End, uint Chain) _previous;
        private bool _isAfterGap;
        private long _gapMarkedAt;

        public HardState HardState { get; private set; }

        public LogIncarnation Incarnation { get; private set; }

        public long DroppedBefore { get; private set; }

        public long FirstNeeded { get; private set; } = 1;

        public bool HasLostRecords { get; private set; }

        public void Begin(OldSegment segment, bool isFirst)
        {
            if (!isFirst && (segment.PreviousEnd, segment.Chain) != (_previous.End, _previous.Chain))
                throw new InvalidDataException($"{_previous.Name} cannot be read beyond offset {_previous.End}, or {segment.Name} does not continue it");
            if (HardState.IsOlderThan(segment.HardState)) HardState = segment.HardState;
            if (isFirst) Incarnation = segment.Incarnation;
        }

        public void End(OldSegment segment) => _previous = (segment.Name, segment.Offset, segment.Chain);

        public void Apply(in OldRecord record)
        {
            switch (record.Kind)
            {
                case RecordKind.Entry or RecordKind.Restart:
                    var entry = new Entry(new LogPosition(record.Term, record.Index), record.EntryKind, record.Payload);
                    Change(record.Kind == RecordKind.Entry ? new OldChange(entry.Index, entry, _isAfterGap) : new OldChange(1, entry));
                    _isAfterGap = false;
                    break;
                case RecordKind.Truncate:
                    Change(new OldChange(record.Index));
                    break;
                case RecordKind.HardState:
                    HardState = new HardState(record.Term, new NodeId((uint)record.Index));
                    break;
                case RecordKind.Drop:
                    (DroppedBefore, FirstNeeded) = (Math.Max(DroppedBefore, record.Index), record.Term);
                    break;
                case RecordKind.Life:
                    Incarnation = new LogIncarnation(record.Index, (RecoveryReason)record.Term);

                    // A node that has started after the loss appends to what it could read.
                    if (record.Address >= _gapMarkedAt) _isAfterGap = false;
                    break;
                case RecordKind.Lost:
                    (_isAfterGap, HasLostRecords, _gapMarkedAt) = (true, true, Math.Max(_gapMarkedAt, record.Index));
                    break;
                case RecordKind.Fill:
                    // The gap stays, and the migration rejects the log unless a snapshot covers it.
                    break;
                default:
                    throw new InvalidDataException($"the log has a record of unknown type {record.Kind}");
            }
        }

        private void Change(OldChange change)
        {
            DroppedBefore = Math.Min(DroppedBefore, change.CutFrom);
            onChange(change);
        }
    }
}
