using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Snapshots;

/// <summary>Writes a snapshot. The result is <see cref="SnapshotResult.Saved"/> or <see cref="SnapshotResult.NotSaved"/>.</summary>
/// <param name="Capture">The capture, which the writer takes ownership of.</param>
/// <param name="MayUseReserve">True if the log is out of disk space. The space that is reserved for the log is then best used for this snapshot.</param>
internal sealed record SaveRequest(SnapshotCapture Capture, bool MayUseReserve = false) : SnapshotRequest
{
    /// <summary>The pages to write before the snapshot, or null if the store has no pages.</summary>
    internal IPageWriting? Pages { get; init; }

    /// <summary>Whether the capture omits the store's versions, so that the snapshot references the pages instead.</summary>
    internal bool IsCheckpoint => Capture.Purpose is CapturePurpose.Checkpoint;

    /// <summary>For a checkpoint, the content of <see cref="SnapshotSection.Ages"/>.</summary>
    internal ReadOnlyMemory<byte> Ages { get; init; }
}
