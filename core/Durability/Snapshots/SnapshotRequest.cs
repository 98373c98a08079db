using System.ComponentModel;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>What a node asks of <see cref="SnapshotWork"/>. Each but one is answered by a <see cref="SnapshotResult"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record SnapshotRequest
{
    private SnapshotRequest()
    {
    }

    /// <summary>Write a snapshot. Answered by <see cref="SnapshotResult.Saved"/> or <see cref="SnapshotResult.NotSaved"/>.</summary>
    /// <param name="Capture">The writer's from here on.</param>
    /// <param name="MayUseReserve">The log has no room left: what was kept free for it serves it best as room for this.</param>
    public sealed record Save(SnapshotCapture Capture, bool MayUseReserve = false) : SnapshotRequest
    {
        /// <summary>Done first; null: the store has no pages.</summary>
        internal IPageWriting? Pages { get; init; }

        /// <summary>The capture lacks the store's versions, so the snapshot names the pages.</summary>
        internal bool IsCheckpoint => Capture.Purpose is CapturePurpose.Checkpoint;

        /// <summary>Of a checkpoint: see <see cref="SnapshotSection.Ages"/>.</summary>
        internal ReadOnlyMemory<byte> Ages { get; init; }
    }

    /// <summary>Work for a paged store. Answered by <see cref="SnapshotResult.ForStore"/>.</summary>
    internal sealed record ForStore(StoreJob Job) : SnapshotRequest;

    /// <summary>Work on the whole state of one state machine. Answered by <see cref="SnapshotResult.ForMachine"/>.</summary>
    internal sealed record ForMachine(MachineJob Job) : SnapshotRequest;

    /// <summary>The log needs room, and there is nothing new to save: only the newest snapshot is kept. Not answered.</summary>
    public sealed record MakeRoom : SnapshotRequest;

    /// <summary>Read a part of a snapshot for a peer. Answered by <see cref="SnapshotResult.BytesRead"/> or <see cref="SnapshotResult.Damaged"/>.</summary>
    /// <param name="Peer">The peer that needs it.</param>
    /// <param name="Term">The leader's, when it asked.</param>
    /// <param name="Snapshot">Which.</param>
    /// <param name="Offset">From where.</param>
    /// <param name="Length">How many bytes; 0 asks the peer how much it has.</param>
    /// <param name="InMemory">The whole snapshot; empty: it is on the disk.</param>
    public sealed record Read(NodeId Peer, long Term, SnapshotId Snapshot, long Offset, int Length, ReadOnlyMemory<byte> InMemory = default) : SnapshotRequest
    {
        /// <summary>What makes the bytes, where no file holds them.</summary>
        internal StateOffer? Offer { get; init; }
    }

    /// <summary>
    /// Keep a part of a snapshot that the leader has sent. Answered by <see cref="SnapshotResult.Stored"/>, or, when nothing is missing any more, by
    /// <see cref="SnapshotResult.Received"/> or <see cref="SnapshotResult.NotAgreed"/>.
    /// </summary>
    /// <param name="Snapshot">Which; another one than before replaces what had come of that.</param>
    /// <param name="Offset">Where the bytes go.</param>
    /// <param name="Bytes">Released when they are kept; none: only tell how much there is.</param>
    public sealed record Store(SnapshotId Snapshot, long Offset, SnapshotBytes Bytes) : SnapshotRequest
    {
        /// <summary>The node agrees to be a witness. Otherwise a snapshot without data gets no name, for a start would take it over (W1).</summary>
        public bool MayLackData { get; init; }

        /// <summary>Whether the state of a complete snapshot is built only after a <see cref="Build"/> request.</summary>
        internal bool DefersBuild { get; init; }
    }

    /// <summary>
    /// Build the state of a snapshot that <see cref="SnapshotResult.Stored.AwaitsBuild"/>, unless another one has replaced it. The results are those of
    /// <see cref="Store"/>, followed by <see cref="SnapshotResult.BuildEnded"/>.
    /// </summary>
    internal sealed record Build(SnapshotId Snapshot) : SnapshotRequest;

    /// <summary>Read one of the node's own snapshots. Answered by <see cref="SnapshotResult.Reloaded"/>. A failure stops the node.</summary>
    internal sealed record Reload(SnapshotId Snapshot, Func<SnapshotRestore> BeginRestore) : SnapshotRequest;

    /// <summary>A snapshot that was received is taken over: those before it need not be kept for the log any more. Not answered.</summary>
    /// <param name="Snapshot">Which.</param>
    public sealed record Keep(SnapshotId Snapshot) : SnapshotRequest;

    /// <summary>Remove a snapshot that was received and is not taken over. Not answered.</summary>
    /// <param name="Snapshot">Which.</param>
    public sealed record Remove(SnapshotId Snapshot) : SnapshotRequest;

    /// <summary>The log grows fast behind the snapshot that is being saved, and stays in memory until the next one is whole: the save is not to rest any more.</summary>
    internal sealed record Hurry : SnapshotRequest;
}
