namespace DEngine.Core.DiskSpace;

/// <summary>What a node has stored, as far as the size of its next save depends on it. The default is an empty node.</summary>
internal readonly record struct DiskUse
{
    /// <summary>The file of the newest snapshot or checkpoint, without its pages; 0: there is none.</summary>
    public long SnapshotBytes { get; init; }

    public long LogBytes { get; init; }

    /// <summary>The versions that a store with pages has in no page yet.</summary>
    public long UnwrittenBytes { get; init; }

    /// <summary>What one step of cleaning pages writes; null: the node saves whole snapshots, and cleans nothing.</summary>
    public long? CleaningBytes { get; init; }

    /// <summary>The leader's state, if the node cannot apply its log and needs that state in its place.</summary>
    public long AwaitedStateBytes { get; init; }

    /// <summary>The node has a key-value store, so deletions can make its state smaller.</summary>
    public bool HasStore { get; init; }

    /// <summary>The node has a database that writes each change to its own log first, so that a deletion needs space before it frees any.</summary>
    public bool HasDeferredWrites { get; init; }

    /// <summary>A save, or the leader's state, would let the node drop a part of its log.</summary>
    public bool CanDropLog { get; init; }
}
