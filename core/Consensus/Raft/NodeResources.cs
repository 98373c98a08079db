namespace DEngine.Core.Raft;

/// <summary>All that <see cref="RaftNode"/> knows of its node's disk and state. The default is a small, sound state on a disk with room.</summary>
internal readonly record struct NodeResources
{
    /// <summary>There is no room for what has been submitted to the log. A leader waits that out.</summary>
    public bool IsStorageFull { get; init; }

    /// <summary>This leader's disk takes no write at all, and the voters that have reported no full disk are a majority without it.</summary>
    public bool HaveOthersRoom { get; init; }

    /// <summary>Free space is low, so the log keeps nothing that the newest snapshot covers.</summary>
    public bool IsRoomShort { get; init; }

    public BacklogRule BacklogRule { get; init; }

    /// <summary>The node is saving its state, so reads of a snapshot may have to wait.</summary>
    public bool IsSaving { get; init; }

    /// <summary>A value of the state cannot be read any more, so the node takes a snapshot even if its log reaches that far (K6).</summary>
    public bool IsStateDamaged { get; init; }

    /// <summary>About what a transfer of the state would send.</summary>
    public long StateBytes { get; init; }
}

/// <summary>For which peers a leader's disk has room to keep the entries that have left its log.</summary>
internal enum BacklogRule : byte
{
    ForAll,

    /// <summary>The backlog takes the room of new data. It is kept only for peers that use it, so that the refusals end.</summary>
    ForAdvancingPeers,

    /// <summary>The disk needs that room to free itself.</summary>
    None,
}
