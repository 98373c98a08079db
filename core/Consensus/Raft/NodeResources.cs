namespace DEngine.Core.Raft;

/// <summary>
/// Everything that <see cref="RaftNode"/> knows about its node's disk and state. The default describes a small, intact state on a disk with free space.
/// </summary>
internal readonly record struct NodeResources
{
    /// <summary>
    /// Whether the disk has no space for the writes that were submitted to the log. A leader waits for space, and does not step down for that alone.
    /// </summary>
    public bool IsStorageFull { get; init; }

    /// <summary>Whether this leader's disk accepts no writes at all, while the voters that have not reported a full disk are a quorum without it.</summary>
    public bool OthersHaveFreeSpace { get; init; }

    /// <summary>Whether free space is low, so that the log keeps nothing that the newest snapshot covers, except <see cref="RetainedLogBytes"/>.</summary>
    public bool IsFreeSpaceLow { get; init; }

    /// <summary>The size up to which the log still retains entries for lagging peers while <see cref="IsFreeSpaceLow"/> is true.</summary>
    public long RetainedLogBytes { get; init; }

    public BacklogRule BacklogRule { get; init; }

    /// <summary>Whether the node is saving its state, so that snapshot reads may have to wait.</summary>
    public bool IsSaving { get; init; }

    /// <summary>
    /// Whether a value in the state is unreadable. The node then installs a snapshot from its leader even if its own log has reached that snapshot (K6).
    /// </summary>
    public bool IsStateCorrupted { get; init; }

    /// <summary>Whether the node cannot provide a snapshot, because a state machine that keeps its state in its own files is not running.</summary>
    public bool IsStateUnavailable { get; init; }

    /// <summary>The approximate number of bytes that a transfer of the state would send.</summary>
    public long StateBytes { get; init; }
}

/// <summary>The followers for which a leader has enough disk space to keep compacted entries in its backlog.</summary>
internal enum BacklogRule : byte
{
    ForAll,

    /// <summary>
    /// The backlog takes space that new data needs. It is kept only for followers that make progress, so that writes are not rejected forever.
    /// </summary>
    ForAdvancingPeers,

    /// <summary>No backlog is kept, because the node needs that space for the save that will free its disk.</summary>
    None,
}
