using DEngine.Protocol.Messages;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Recognizes a log that was intact when a startup emptied it because its snapshot was lost, and that has not changed since. The node then still knows the
/// last index that it had acknowledged (Y4). Such a startup writes two consecutive records: one that says that the node is recovering, and a truncation of
/// all entries. A startup that finds the log itself corrupted writes another recovery record before these two, so its log does not match.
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

        // If the log was already empty, its last index is that of its snapshot, which the truncation record carries in its term field. That field is 0 if
        // the truncation marks a lost end. A log is also empty once the segments with its entries are dropped, and its extent then has the last index.
        if (_hasRecoveryJustBegun && record is { Kind: RecordKind.Truncate, Index: 1 })
            LastIndex = extent.IsEmpty ? Math.Max(record.Term, extent.Last) : extent.Last;
        else if (!marksCorruption && record.Kind is not (RecordKind.HardState or RecordKind.Drop)) LastIndex = 0;
        _hasRecoveryJustBegun = marksCorruption && recovery == RecoveryReason.None;
    }
}
