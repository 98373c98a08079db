namespace DEngine.Protocol.Messages;

/// <summary>Specifies why a node may be missing log entries that it has acknowledged.</summary>
/// <remarks>The numeric values are stored on disk and sent on the wire, and must never change.</remarks>
public enum RecoveryReason : byte
{
    /// <summary>No entries are missing.</summary>
    None = 0,

    /// <summary>The node's machine went down before acknowledged entries were flushed to disk (memory-first persistence).</summary>
    UnsyncedLost = 1,

    /// <summary>Part of the node's log is corrupted and can no longer be read.</summary>
    Damaged = 2,

    /// <summary>
    /// The node's data directory is a stale copy: a later incarnation of it cast votes and acknowledged entries that this copy does not contain. They cannot be
    /// recovered, so the member must be replaced.
    /// </summary>
    Superseded = 3,
}
