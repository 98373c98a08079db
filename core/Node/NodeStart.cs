using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>What a node starts from.</summary>
/// <param name="Id">The node's ID.</param>
/// <param name="Membership">The membership that a new data directory starts with. A membership in the log or the snapshot takes precedence.</param>
/// <param name="Options">The node's limits and timeouts.</param>
/// <param name="HardState">The hard state that was recovered from storage.</param>
/// <param name="Log">The log that was recovered from storage. The node takes ownership of it.</param>
/// <param name="StateMachine">An empty state machine. The node restores the snapshot into it, and applies the log.</param>
/// <param name="Snapshot">The newest durable snapshot, or none if there is no snapshot.</param>
/// <param name="Restore">The contents of that snapshot, or null if there is no snapshot.</param>
/// <param name="Recovery">The reason why the recovered data may lack something that this node has acknowledged.</param>
/// <param name="Pieces">The other parts of the log that can be read (<see cref="LogRecovery.Pieces"/>), or null if there are none.</param>
/// <param name="MayBeFilled">Whether the gaps before the last of those parts may be repaired from peers' copies.</param>
/// <param name="Directory">
/// The data directory that all this was recovered from, with its incarnation. It also names the lineage that the directory is assumed to belong to, if its log
/// does not record one yet.
/// </param>
/// <param name="Committed">The index up to which the log is known to be committed, or 0 if only the entries in the snapshot are known to be.</param>
/// <param name="Listed">The membership that the configuration file lists, or null to use <paramref name="Membership"/>.</param>
internal readonly record struct NodeStart(
    NodeId Id, Membership Membership, NodeOptions Options, HardState HardState, RaftLog Log, IStateMachine StateMachine,
    SnapshotId Snapshot = default, SnapshotRestore? Restore = null, RecoveryReason Recovery = RecoveryReason.None,
    IReadOnlyList<IReadOnlyList<Entry>>? Pieces = null, bool MayBeFilled = false, DirectoryStamp Directory = default, long Committed = 0,
    Membership? Listed = null)
{
    /// <summary>
    /// A progress callback. It receives the number of committed entries after the snapshot that startup has applied so far, and their total number.
    /// </summary>
    internal Action<long, long>? OnApplying { get; init; }

    /// <summary>The files for the images of state machines, or null if the snapshot storage cannot keep such images.</summary>
    internal IImageFiles? ImageFiles { get; init; }
}
