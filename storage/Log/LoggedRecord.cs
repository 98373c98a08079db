using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

/// <summary>One record of a log's files, for display. See docs/internals/wal-format.md.</summary>
internal readonly ref struct LoggedRecord
{
    internal LoggedRecord(string file, long offset, in RecordHeader header, ReadOnlySpan<byte> payload)
    {
        File = file;
        Offset = offset;
        Header = header;
        Payload = payload;
    }

    /// <summary>Name of the segment.</summary>
    public string File { get; }

    /// <summary>The offset in bytes from the beginning of the segment.</summary>
    public long Offset { get; }

    /// <summary>Bytes that the record takes, padding included.</summary>
    public long Length => Header.Total;

    /// <summary>
    /// Whether the record is an entry: one that is appended, that replaces the entry at its index and all later ones, that restarts the log, or that restores
    /// a lost entry from a peer's copy.
    /// </summary>
    public bool IsEntry => Header.Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Fill;

    /// <summary>
    /// Whether the record restores a lost entry from a peer's copy. The segments from the unreadable data up to this record are removed from the log only
    /// together.
    /// </summary>
    public bool IsFill => Header.Kind == RecordKind.Fill;

    /// <summary>Whether the record stands for records that could no longer be read.</summary>
    public bool IsLost => Header.Kind == RecordKind.Lost;

    /// <summary>Why the node is recovering from this record on, or null if the record is not about recovery.</summary>
    public RecoveryReason? Recovery => Header.Kind == RecordKind.Life ? (RecoveryReason)Header.Term : null;

    /// <summary>The entry's position, if the record is an entry.</summary>
    public LogPosition Position => new(Header.Term, Header.Index);

    /// <summary>The entry's kind, if the record is an entry.</summary>
    public EntryKind EntryKind => Header.EntryKind;

    /// <summary>The entry's payload, which is valid only during the call that provides the record.</summary>
    public ReadOnlySpan<byte> Payload { get; }

    internal RecordHeader Header { get; }

    /// <summary>Describes the record. Returns an empty string for an ordinary entry.</summary>
    public string Describe() => Header.Kind switch
    {
        RecordKind.HardState => new HardState(Header.Term, new NodeId((uint)Header.Index)).ToString(),
        RecordKind.Truncate => $"entries from {Header.Index} onward are truncated",
        RecordKind.Drop => $"entries before {Header.Index} and segments before {SegmentName.Of(Header.Term)} are no longer needed",
        RecordKind.Restart => "the log restarts at this entry",
        RecordKind.Fill => "recovered from a peer",
        RecordKind.Lost => $"{Header.PayloadLength} unreadable bytes, marked as lost",
        RecordKind.Life => new LogIncarnation(Header.Index, (RecoveryReason)Header.Term).ToString(),
        _ => "",
    };
}
