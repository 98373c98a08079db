using System.ComponentModel;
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
/// <param name="Id">The node's number.</param>
/// <param name="Membership">The members, as a new directory is told; those in the log or the snapshot go before these.</param>
/// <param name="Options">Limits and times.</param>
/// <param name="HardState">As recovered from storage.</param>
/// <param name="Log">As recovered from storage; owned by the node from here on.</param>
/// <param name="StateMachine">Empty; the node restores the snapshot into it and applies the log.</param>
/// <param name="Snapshot">The newest durable one; none: there is none.</param>
/// <param name="Restore">What that snapshot holds; null without one.</param>
/// <param name="Recovery">Why what was recovered may lack what this node has acknowledged.</param>
/// <param name="Pieces">What else of the log can be read (<see cref="LogRecovery.Pieces"/>); null: nothing.</param>
/// <param name="MayBeFilled">Peers may fill the gaps before the last of them.</param>
/// <param name="Directory">
/// The directory that all this was recovered from, in which life; and the history that it is said to belong to where its log does not say so yet.
/// </param>
/// <param name="Committed">Up to where the log is known to be committed; 0: what the snapshot covers, and no more is known.</param>
/// <param name="Listed">What the configuration file lists; null: <paramref name="Membership"/>.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct NodeStart(
    NodeId Id, Membership Membership, NodeOptions Options, HardState HardState, RaftLog Log, IStateMachine StateMachine,
    SnapshotId Snapshot = default, SnapshotRestore? Restore = null, RecoveryReason Recovery = RecoveryReason.None,
    IReadOnlyList<IReadOnlyList<Entry>>? Pieces = null, bool MayBeFilled = false, DirectoryStamp Directory = default, long Committed = 0,
    Membership? Listed = null)
{
    /// <summary>Told how many of the committed entries after the snapshot the start has applied, and how many there are.</summary>
    internal Action<long, long>? OnApplying { get; init; }

    /// <summary>Null: the storage of snapshots cannot keep the images of state machines.</summary>
    internal IImageFiles? ImageFiles { get; init; }
}
