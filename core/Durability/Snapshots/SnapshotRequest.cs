using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Snapshots;

/// <summary>
/// A request from a node to <see cref="SnapshotWork"/>. Most requests produce a <see cref="SnapshotResult"/>. Those that carry replicated state are declared
/// next to that state.
/// </summary>
internal abstract record SnapshotRequest
{
    /// <summary>Runs a job for a paged store. The result is <see cref="SnapshotResult.ForStore"/>.</summary>
    internal sealed record ForStore(StoreJob Job) : SnapshotRequest;

    /// <summary>Frees disk space for the log when there is nothing new to save, by keeping only the newest snapshot. There is no result.</summary>
    public sealed record MakeRoom : SnapshotRequest;

    /// <summary>Reads part of a snapshot for a peer. The result is <see cref="SnapshotResult.BytesRead"/> or <see cref="SnapshotResult.Damaged"/>.</summary>
    /// <param name="Peer">The peer that needs the bytes.</param>
    /// <param name="Term">The leader's term when it made the request.</param>
    /// <param name="Snapshot">The snapshot to read.</param>
    /// <param name="Offset">The offset to read from.</param>
    /// <param name="Length">The number of bytes to read, or 0 to ask the peer how much it has received.</param>
    /// <param name="InMemory">The whole snapshot, or empty if it is not held in memory.</param>
    public sealed record Read(NodeId Peer, long Term, SnapshotId Snapshot, long Offset, int Length, ReadOnlyMemory<byte> InMemory = default) : SnapshotRequest
    {
        /// <summary>The offer that generates the bytes from the leader's live state, or null if a file or memory holds them.</summary>
        internal StateOffer? Offer { get; init; }
    }

    /// <summary>
    /// Stores part of a snapshot that the leader has sent. The result is <see cref="SnapshotResult.Stored"/> or, once the snapshot is complete,
    /// <see cref="SnapshotResult.Received"/> or <see cref="SnapshotResult.NotAgreed"/>.
    /// </summary>
    /// <param name="Snapshot">The snapshot that the bytes belong to. If it differs from the previous one, the received part of that one is discarded.</param>
    /// <param name="Offset">The offset of the bytes in the snapshot.</param>
    /// <param name="Bytes">The bytes, which are released once they are stored. If empty, the request only reports how much has been received.</param>
    public sealed record Store(SnapshotId Snapshot, long Offset, SnapshotBytes Bytes) : SnapshotRequest
    {
        /// <summary>
        /// Gets whether the node agrees to be a witness. If not, a snapshot without data never gets its final name, because startup would then load it (W1).
        /// </summary>
        public bool MayLackData { get; init; }

        /// <summary>Whether the state of a complete snapshot is built only after a <see cref="Build"/> request.</summary>
        internal bool DefersBuild { get; init; }
    }

    /// <summary>
    /// Builds the state of a snapshot that was reported with <see cref="SnapshotResult.Stored.AwaitsBuild"/>, unless another snapshot has replaced it. The
    /// results are those of <see cref="Store"/>, followed by <see cref="SnapshotResult.BuildEnded"/>.
    /// </summary>
    internal sealed record Build(SnapshotId Snapshot) : SnapshotRequest;

    /// <summary>Reports that the node has adopted a received snapshot, so that the log no longer needs the earlier ones. There is no result.</summary>
    /// <param name="Snapshot">The adopted snapshot.</param>
    public sealed record Keep(SnapshotId Snapshot) : SnapshotRequest;

    /// <summary>Removes a received snapshot that the node has not adopted. There is no result.</summary>
    /// <param name="Snapshot">The snapshot to remove.</param>
    public sealed record Remove(SnapshotId Snapshot) : SnapshotRequest;

    /// <summary>
    /// Makes the current save continue without pauses. It is used when the log after that snapshot grows quickly, because those entries stay in memory until
    /// the next snapshot is complete.
    /// </summary>
    internal sealed record Hurry : SnapshotRequest;
}
