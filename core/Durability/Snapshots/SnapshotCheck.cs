namespace DEngine.Core.Snapshots;

/// <summary>Specifies the progress of verifying a snapshot that a leader has sent. See <see cref="ISnapshotStorage.FinishReceive"/>.</summary>
internal enum SnapshotCheck : byte
{
    /// <summary>More remains to be verified.</summary>
    GoesOn = 0,

    /// <summary>The snapshot matches the sender's, and is durable.</summary>
    Whole = 1,

    /// <summary>The snapshot is invalid. It has been deleted, and the transfer starts again from the beginning.</summary>
    Wrong = 2,
}
