using DEngine.Core.Output;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>The stage that a node's recovery has reached.</summary>
internal enum RecoveryStage : byte
{
    /// <summary>The node waits for a leader to bring it up to date.</summary>
    Began = 0,

    /// <summary>
    /// A majority of the voters is recovering, so no leader can be elected normally, and acknowledged entries may be lost. This is reported once, when it is
    /// detected.
    /// </summary>
    MajorityLost = 1,

    /// <summary>Every member has reported, and the node with the longest log will lead. Any entry that this log lacks is lost.</summary>
    LossAccepted = 2,

    /// <summary>An operator has told the node to continue with the data that is left.</summary>
    LossOrdered = 3,

    /// <summary>The node again holds everything that it may have acknowledged, or everything that is left, and participates as before.</summary>
    Ended = 4,

    /// <summary>Peers have supplied the entries that were lost to corruption. The node's log is restored, and the node participates as before.</summary>
    Filled = 5,

    /// <summary>
    /// The node holds entries that the cluster has given up in an accepted loss, and that were, or may have been, committed. It keeps running but no longer
    /// participates, and must be replaced (Y6, Y7).
    /// </summary>
    Abandoned = 6,

    /// <summary>
    /// Every member has reported, and a learner's log is longer than every voter's. The voters do not give up those entries by themselves, so an operator must
    /// decide. This is reported once.
    /// </summary>
    HeldByLearner = 7,

    /// <summary>
    /// No leader can be elected without members that have long been silent. The node keeps waiting, and an operator must decide if they will not return. This
    /// is reported again whenever the set of missing members changes, including when it becomes empty.
    /// </summary>
    MembersMissing = 8,
}

/// <summary>Reports a stage of a node's recovery to operators.</summary>
/// <param name="Stage">The stage that has been reached.</param>
/// <param name="Reason">Why the node is recovering.</param>
/// <param name="Last">The last position of the node's log. For an abandoned node, it is an entry that the node holds and the leader does not.</param>
/// <param name="Required">
/// For an accepted loss, the end of the longest reported log. For an abandoned node, the position that the leader has instead. For
/// <see cref="RecoveryStage.HeldByLearner"/>, the end of the learner's log.
/// </param>
/// <param name="Missing">
/// For <see cref="RecoveryStage.MembersMissing"/>, the missing members, which is an empty list if none is missing any longer. Otherwise null.
/// </param>
internal sealed record RecoveryEvent(
    RecoveryStage Stage, RecoveryReason Reason, LogPosition Last, LogPosition Required, IReadOnlyList<NodeId>? Missing = null) : NodeEvent;
