using System.ComponentModel;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Scrub;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Log;

namespace DEngine.Core.Snapshots;

/// <summary>What has become of a <see cref="SnapshotRequest"/>; handed to <see cref="Node.OnSnapshot"/>.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public abstract record SnapshotResult : NodeEvent
{
    private SnapshotResult()
    {
    }

    /// <summary>A snapshot of this node's state is durable.</summary>
    public sealed record Saved(SnapshotId Snapshot) : SnapshotResult
    {
        /// <summary>It names this node's pages, so no peer can use it.</summary>
        internal bool IsCheckpoint { get; init; }
    }

    /// <summary>A paged store's job is done.</summary>
    internal sealed record ForStore(StoreJob Job) : SnapshotResult;

    /// <summary>A state machine's job is done, or has failed.</summary>
    internal sealed record ForMachine(MachineJob Job) : SnapshotResult;

    /// <summary>A snapshot was given up; nothing is left of it.</summary>
    /// <param name="Problem">What the state machine has said; null: there was no room.</param>
    public sealed record NotSaved(string? Problem = null) : SnapshotResult;

    /// <summary>Bytes for a peer; fewer than asked for when the snapshot is gone or cannot be read. Released when they are sent.</summary>
    public sealed record BytesRead(SnapshotRequest.Read Request, SnapshotBytes Bytes) : SnapshotResult;

    /// <summary>A portion of what precedes the bytes of a read has been checked. The read goes on, and the disk does not hang.</summary>
    public sealed record ReadGoesOn : SnapshotResult;

    /// <summary>What was to be sent is damaged; another one is wanted before anything is sent.</summary>
    /// <param name="Request">What was asked for.</param>
    /// <param name="Damage">What is damaged, with file and offset, for people.</param>
    public sealed record Damaged(SnapshotRequest.Read Request, string Damage) : SnapshotResult;

    /// <summary>A piece of the snapshots kept has been read again, and there is something to tell.</summary>
    public sealed record Scrubbed(ScrubStep Step) : SnapshotResult;

    /// <summary>So many bytes of a snapshot have come and been written; not necessarily durable.</summary>
    public sealed record Stored(SnapshotId Snapshot, long NextOffset) : SnapshotResult
    {
        /// <summary>There was no room for more.</summary>
        public bool IsFull { get; init; }

        /// <summary>It has come whole and is of no use, for this reason; null: nothing is wrong with it.</summary>
        public string? Problem { get; init; }

        /// <summary>Whether the snapshot is complete, and waits for a <see cref="SnapshotRequest.Build"/> request.</summary>
        internal bool AwaitsBuild { get; init; }
    }

    /// <summary>A <see cref="SnapshotRequest.Build"/> request has ended, whether it has succeeded or not.</summary>
    internal sealed record BuildEnded : SnapshotResult;

    /// <summary>A <see cref="SnapshotRequest.Reload"/> request has succeeded.</summary>
    internal sealed record Reloaded(SnapshotRestore Restore) : SnapshotResult;

    /// <summary>A snapshot without data has come to a node that is to keep its data; nothing is left of it.</summary>
    public sealed record NotAgreed(SnapshotId Snapshot) : SnapshotResult;

    /// <summary>A snapshot has come whole; it is durable, and what it holds has been built.</summary>
    public sealed record Received(SnapshotId Snapshot, SnapshotRestore Restore) : SnapshotResult;
}
