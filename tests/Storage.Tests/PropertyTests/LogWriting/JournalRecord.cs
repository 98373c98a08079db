using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>The kinds of records, with their numbers from docs/internals/wal-format.md, and the segment header.</summary>
internal enum JournalRole : byte
{
    Header = 0,
    Entry = 1,
    Vote = 2,
    Cut = 3,
    Restart = 4,
    Drop = 5,
    Life = 6,
    Fill = 8,
}

/// <summary>A record or a header, as the log has written it to its disk.</summary>
internal sealed class JournalRecord
{
    public const int HeadBytes = 48, HeaderBytes = 512;

    public JournalRecord(long segment, long offset, byte[] bytes, LogState before)
    {
        (Segment, Offset, Bytes, Before) = (segment, offset, bytes, before);
        Role = offset == 0 ? JournalRole.Header : (JournalRole)bytes[12];
        (Index, Term) = (BitConverter.ToInt64(bytes, 16), BitConverter.ToInt64(bytes, 24));
        After = before.After(this);
    }

    public long Segment { get; }

    public long Offset { get; }

    public byte[] Bytes { get; }

    public JournalRole Role { get; }

    public long Index { get; }

    public long Term { get; }

    public LogState Before { get; }

    /// <summary>The state of the log after this record. Injected corruption changes it for the last record.</summary>
    public LogState After { get; set; }

    public long End => Offset + Bytes.Length;

    public long Address => (Segment << 32) + Offset;

    public long EndAddress => Address + Bytes.Length;

    public long SyncedThrough => BitConverter.ToInt64(Bytes, 32);

    public bool EndsRecovery => Role == JournalRole.Life && Term == 0;

    public string File => FileOf(Segment);

    public Entry Entry => new(
        new LogPosition(Term, Index), (EntryKind)Bytes[13], Bytes.AsMemory(HeadBytes, BitConverter.ToInt32(Bytes, 8)),
        new EntryStamp(BitConverter.ToUInt64(Bytes, 40)));

    public static string FileOf(long segment, string suffix = "log") => $"wal-{segment:x16}.{suffix}";

    /// <summary>Returns the segment's current file name. A startup may have ended while the segment was between two renames.</summary>
    public string FileOn(IDisk disk) => disk.Exists(File) ? File : FileOf(Segment, "again");

    public bool Holds(in Entry entry) => Entry with { Payload = entry.Payload } == entry && Entry.Payload.Span.SequenceEqual(entry.Payload.Span);

    public override string ToString() => Role == JournalRole.Header ? $"segment {Segment}" : $"{Role}({Index}, {Term}) at {Segment}:{Offset}";
}
