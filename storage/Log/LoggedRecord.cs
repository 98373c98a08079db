using System.ComponentModel;
using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal;

/// <summary>What one record of a log's files says, for human eyes: see docs/internals/wal-format.md.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly ref struct LoggedRecord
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

    /// <summary>In bytes from the segment's beginning.</summary>
    public long Offset { get; }

    /// <summary>Bytes that the record takes, padding included.</summary>
    public long Length => Header.Total;

    /// <summary>
    /// The entry, if it is one: appended, taking the place of one with its index and of all that followed, beginning the log anew, or put back.
    /// </summary>
    public bool IsEntry => Header.Kind is RecordKind.Entry or RecordKind.Restart or RecordKind.Fill;

    /// <summary>An entry that fills a gap: the segments from the gap to this one leave the log only together.</summary>
    public bool IsFill => Header.Kind == RecordKind.Fill;

    /// <summary>Stands for records that could not be read any more.</summary>
    public bool IsLost => Header.Kind == RecordKind.Lost;

    /// <summary>Why the node recovers from then on, as the record says; null: it says nothing of that.</summary>
    public RecoveryReason? Recovery => Header.Kind == RecordKind.Life ? (RecoveryReason)Header.Term : null;

    /// <summary>Of an entry.</summary>
    public LogPosition Position => new(Header.Term, Header.Index);

    /// <summary>Of an entry.</summary>
    public EntryKind EntryKind => Header.EntryKind;

    /// <summary>Of an entry. Valid during the call that gives the record.</summary>
    public ReadOnlySpan<byte> Payload { get; }

    internal RecordHeader Header { get; }

    /// <summary>What it says, unless it is an entry.</summary>
    public string Describe() => Header.Kind switch
    {
        RecordKind.HardState => new HardState(Header.Term, new NodeId((uint)Header.Index)).ToString(),
        RecordKind.Truncate => $"entries from {Header.Index} onward are truncated",
        RecordKind.Drop => $"entries before {Header.Index} and segments before {SegmentName.Of(Header.Term)} are no longer needed",
        RecordKind.Restart => "the log restarts at this entry",
        RecordKind.Fill => "recovered from a peer",
        RecordKind.Lost => $"{Header.PayloadLength} unreadable bytes, marked as lost",
        RecordKind.Life => new LogLife(Header.Index, (RecoveryReason)Header.Term).ToString(),
        _ => "",
    };
}
