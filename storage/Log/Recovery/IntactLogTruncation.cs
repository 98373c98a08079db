using DEngine.Protocol.Messages;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Recognizes a log that lacked nothing when a startup truncated it because its snapshot was lost, and that has not changed since (Y4). Such a startup writes
/// two consecutive records: one that the node is recovering, and a truncation of all entries. A startup that finds the log itself corrupted writes a record of
/// its own before these two.
/// </summary>
internal sealed class IntactLogTruncation
{
    private bool _hasRecoveryJustBegun;

    /// <summary>The last index of the log before the truncation, or 0 if the records so far are not those of such a log.</summary>
    public long LastIndex { get; private set; }

    /// <summary>Called before the replay applies the record.</summary>
    /// <param name="record">The next record.</param>
    /// <param name="recovery">Why the node was recovering before this record.</param>
    /// <param name="extent">The log before this record.</param>
    public void OnRecord(in RecordHeader record, RecoveryReason recovery, LogExtent extent)
    {
        bool marksCorruption = record.Kind == RecordKind.Life && (RecoveryReason)record.Term == RecoveryReason.Damaged;

        // The truncation of an empty log names the snapshot on which the log is based. The truncation that marks a lost end names none. A log also looks empty
        // once the segments with its entries are dropped, but it still knows where it ended.
        if (_hasRecoveryJustBegun && record is { Kind: RecordKind.Truncate, Index: 1 })
            LastIndex = extent.IsEmpty ? Math.Max(record.Term, extent.Last) : extent.Last;
        else if (!marksCorruption && record.Kind is not (RecordKind.HardState or RecordKind.Drop)) LastIndex = 0;
        _hasRecoveryJustBegun = marksCorruption && recovery == RecoveryReason.None;
    }
}
