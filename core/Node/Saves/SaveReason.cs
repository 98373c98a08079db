namespace DEngine.Core.Nodes;

/// <summary>Why a node saves its state, as a full snapshot or as a checkpoint. <see cref="SaveScheduler"/> tests the reasons in this order.</summary>
internal enum SaveReason
{
    /// <summary>The snapshot on which the log is based is corrupted. The state is still in memory, so a new snapshot replaces it (Y4).</summary>
    CorruptedSnapshot,

    /// <summary>A part of the log is corrupted on disk. Its entries have been applied, so that part can be dropped after a save (Y4).</summary>
    CorruptedLog,

    /// <summary>
    /// The paged store requests a checkpoint, for example because many of its pages are dead, or because its state came from a full snapshot.
    /// </summary>
    PageCleaning,

    /// <summary>The newest snapshot is a checkpoint, but this node writes none: for example, its store no longer has pages.</summary>
    LeftoverCheckpoint,

    /// <summary>A peer needs a newer state than the newest snapshot holds, and a node without checkpoints can send only a snapshot's file.</summary>
    PeerNeedsState,

    /// <summary>Enough entries have been applied since the last save. This reason and those up to <see cref="FullDisk"/> need an enabled policy.</summary>
    ManyEntries,

    /// <summary>The log in memory exceeds its limit in bytes.</summary>
    LongLog,

    /// <summary>The entries and values that a paged store keeps in memory until its next save exceed the log's limit in bytes.</summary>
    UnwrittenValues,

    /// <summary>One of the application's state machines asks for a snapshot, for example because it has halted.</summary>
    StateMachine,

    /// <summary>A witness's snapshot costs almost nothing, so the witness keeps its log short.</summary>
    WitnessLog,

    /// <summary>Free space is low, and dropping the log frees enough of it to pay for the save.</summary>
    LowFreeSpace,

    /// <summary>The log, or a snapshot that the leader sends, does not fit on the disk. Any save is worth trying then.</summary>
    FullDisk,

    /// <summary>The node's owner has called <see cref="Node.SaveSnapshot"/>.</summary>
    Requested,
}
