namespace DEngine.Protocol.Messages;

/// <summary>Specifies why a node may be missing log entries that it has acknowledged.</summary>
/// <remarks>The numeric values are stored on disk and sent on the wire, and must never change.</remarks>
public enum RecoveryReason : byte
{
    /// <summary>No entries are missing.</summary>
    None = 0,

    /// <summary>
    /// The node's machine went down, or its disk failed, before acknowledged entries were flushed to disk. This can happen in the <c>MemFirst</c> persistence
    /// mode, which acknowledges entries before fsync.
    /// </summary>
    UnsyncedLost = 1,

    /// <summary>Part of the node's log is corrupted and can no longer be read.</summary>
    Damaged = 2,

    /// <summary>
    /// The node's data directory is a stale copy: after the copy was made, a later run of the node cast votes and acknowledged entries. Those votes and entries
    /// cannot be recovered, so the member must be replaced.
    /// </summary>
    Superseded = 3,
}
