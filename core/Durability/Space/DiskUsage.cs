namespace DEngine.Core.DiskSpace;

/// <summary>
/// Describes what a node has stored, as far as it affects the size of the next save (snapshot or checkpoint). The default value is an empty node.
/// </summary>
internal readonly record struct DiskUsage
{
    /// <summary>The file size of the newest snapshot or checkpoint, excluding its pages, or 0 if there is none.</summary>
    public long SnapshotBytes { get; init; }

    public long LogBytes { get; init; }

    /// <summary>The size of the versions that a paged store has not written to a page yet.</summary>
    public long UnwrittenBytes { get; init; }

    /// <summary>
    /// The number of bytes that one step of cleaning (rewriting pages to reclaim their dead space) writes, or null if the node saves full snapshots
    /// and has no pages to clean.
    /// </summary>
    public long? CleaningBytes { get; init; }

    /// <summary>The size of the leader's state, if the node cannot apply its log and needs that state instead.</summary>
    public long AwaitedStateBytes { get; init; }

    /// <summary>Whether the node has a key-value store, so that deletions can make its state smaller.</summary>
    public bool HasStore { get; init; }

    /// <summary>Whether the node has a database that writes each change to its own log first, so that a deletion needs space before it frees any.</summary>
    public bool HasDeferredWrites { get; init; }

    /// <summary>Whether a save, or the leader's state, would let the node drop part of its log.</summary>
    public bool CanDropLog { get; init; }
}
