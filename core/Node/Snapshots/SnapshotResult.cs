using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Scrub;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>The result of a <see cref="SnapshotRequest"/>, which is passed to <see cref="Node.OnSnapshot"/>.</summary>
internal abstract record SnapshotResult : NodeEvent
{
    private SnapshotResult()
    {
    }

    /// <summary>A snapshot of this node's state is durable.</summary>
    public sealed record Saved(SnapshotId Snapshot) : SnapshotResult
    {
        /// <summary>Whether the snapshot references this node's pages, so that no peer can use it.</summary>
        internal bool IsCheckpoint { get; init; }
    }

    /// <summary>A paged store's job is done.</summary>
    internal sealed record ForStore(StoreJob Job) : SnapshotResult;

    /// <summary>A state machine's job is done, or has failed.</summary>
    internal sealed record ForMachine(MachineJob Job) : SnapshotResult;

    /// <summary>A snapshot was abandoned, and nothing of it remains.</summary>
    /// <param name="Problem">The error that the state machine reported, or null if the disk was full.</param>
    public sealed record NotSaved(string? Problem = null) : SnapshotResult;

    /// <summary>
    /// Bytes have been read for a peer. There are fewer than requested if the snapshot no longer exists or cannot be read. The bytes are released once they are
    /// sent.
    /// </summary>
    public sealed record BytesRead(SnapshotRequest.Read Request, SnapshotBytes Bytes) : SnapshotResult;

    /// <summary>
    /// A portion of the data before the requested bytes has been verified. The read continues, and this result shows that the disk is not hung.
    /// </summary>
    public sealed record ReadGoesOn : SnapshotResult;

    /// <summary>The snapshot that was to be sent is corrupted. A new one is needed before anything can be sent.</summary>
    /// <param name="Request">The read request.</param>
    /// <param name="Damage">A human-readable description of the corruption, with the file and offset.</param>
    public sealed record Damaged(SnapshotRequest.Read Request, string Damage) : SnapshotResult;

    /// <summary>A scrub step has found a problem in the retained snapshots that the node must handle.</summary>
    public sealed record Scrubbed(ScrubStep Step) : SnapshotResult;

    /// <summary>The bytes of a snapshot up to an offset have been received and written. They are not necessarily durable.</summary>
    public sealed record Stored(SnapshotId Snapshot, long NextOffset) : SnapshotResult
    {
        /// <summary>Gets whether there was no disk space for more.</summary>
        public bool IsFull { get; init; }

        /// <summary>Gets the reason why the completely received snapshot cannot be used, or null if there is no problem.</summary>
        public string? Problem { get; init; }

        /// <summary>Whether the snapshot is complete, and waits for a <see cref="SnapshotRequest.Build"/> request.</summary>
        internal bool AwaitsBuild { get; init; }
    }

    /// <summary>A <see cref="SnapshotRequest.Build"/> request has ended, whether it has succeeded or not.</summary>
    internal sealed record BuildEnded : SnapshotResult;

    /// <summary>A <see cref="ReloadRequest"/> request has succeeded.</summary>
    internal sealed record Reloaded(SnapshotRestore Restore) : SnapshotResult;

    /// <summary>A snapshot without data has arrived at a node that must keep its data. The snapshot has been discarded.</summary>
    public sealed record NotAgreed(SnapshotId Snapshot) : SnapshotResult;

    /// <summary>A snapshot has been received completely. It is durable, and its state has been built.</summary>
    public sealed record Received(SnapshotId Snapshot, SnapshotRestore Restore) : SnapshotResult;
}
