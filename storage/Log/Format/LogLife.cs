using DEngine.Protocol.Messages;

namespace DEngine.Storage.Wal.Format;

/// <summary>
/// What an opening of the log must know of the life before it: whether entries were acknowledged that only the memory of a machine had, and of which run of
/// that machine. The log of a node that has never lived otherwise than disk-first says nothing about it.
/// </summary>
/// <param name="BootId">Names one run of the machine; 0: everything acknowledged is synced.</param>
/// <param name="Recovery">Why the node was recovering.</param>
internal readonly record struct LogLife(long BootId, RecoveryReason Recovery)
{
    /// <summary>Entries are acknowledged before they are synced.</summary>
    public bool AcknowledgesUnsynced => BootId != 0;

    /// <summary>The life that begins with an opening.</summary>
    /// <param name="options">How the node is to live.</param>
    /// <param name="isDamaged">Part of the log cannot be read.</param>
    /// <param name="hasFailed">The device failed while entries were not synced.</param>
    public LogLife Next(WriteAheadLogOptions options, bool isDamaged, bool hasFailed)
    {
        bool isLost = AcknowledgesUnsynced && (BootId != options.BootId || hasFailed);
        RecoveryReason reason = Recovery == RecoveryReason.Superseded ? Recovery
            : isDamaged ? RecoveryReason.Damaged
            : Recovery == RecoveryReason.None && isLost ? RecoveryReason.UnsyncedLost
            : Recovery;
        return new LogLife(options.AcknowledgesUnsynced ? options.BootId : 0, reason);
    }

    public override string ToString()
    {
        string how = AcknowledgesUnsynced ? $"entries are acknowledged before fsync, with boot ID {BootId:x16}" : "all acknowledged entries are fsynced";
        return Recovery == RecoveryReason.None ? how : $"{how}; recovering: {Recovery}";
    }
}
