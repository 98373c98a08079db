using DEngine.Protocol.Messages;

namespace DEngine.Storage.Wal.Format;

/// <summary>
/// What the log must know about the previous incarnation when it is opened: whether entries were acknowledged while they were only in a machine's memory, and
/// during which boot of that machine. The log of a node that has only ever run disk-first does not record this.
/// </summary>
/// <param name="BootId">Identifies one boot of the machine, or is 0 if every acknowledged entry is synced.</param>
/// <param name="Recovery">Why the node was recovering.</param>
internal readonly record struct LogIncarnation(long BootId, RecoveryReason Recovery)
{
    /// <summary>Whether entries are acknowledged before they are synced.</summary>
    public bool AcknowledgesUnsynced => BootId != 0;

    /// <summary>Returns the value for the incarnation that begins when the log is opened.</summary>
    /// <param name="options">The options of the new incarnation.</param>
    /// <param name="isCorrupted">Whether a part of the log cannot be read.</param>
    /// <param name="hasFailed">Whether the device failed while entries were not synced.</param>
    public LogIncarnation Next(WriteAheadLogOptions options, bool isCorrupted, bool hasFailed)
    {
        bool isLost = AcknowledgesUnsynced && (BootId != options.BootId || hasFailed);
        RecoveryReason reason = Recovery == RecoveryReason.Superseded ? Recovery
            : isCorrupted ? RecoveryReason.Damaged
            : Recovery == RecoveryReason.None && isLost ? RecoveryReason.UnsyncedLost
            : Recovery;
        return new LogIncarnation(options.AcknowledgesUnsynced ? options.BootId : 0, reason);
    }

    public override string ToString()
    {
        string how = AcknowledgesUnsynced ? $"entries are acknowledged before fsync, with boot ID {BootId:x16}" : "all acknowledged entries are fsynced";
        return Recovery == RecoveryReason.None ? how : $"{how}; recovering: {Recovery}";
    }
}
