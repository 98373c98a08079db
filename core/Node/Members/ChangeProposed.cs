using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>Reports that this leader has proposed a membership change.</summary>
/// <param name="Changes">The change for each affected node.</param>
/// <param name="Order">
/// The admin request that caused the change, or null if the cause is a learner that has caught up or stalled, or a member with an empty directory.
/// </param>
/// <param name="Before">The membership before the change.</param>
internal sealed record ChangeProposed(IReadOnlyList<MembershipChange> Changes, AdminRequest? Order, Membership Before) : NodeEvent
{
    /// <summary>Whether the change is a step in replacing a member whose directory is empty (Z15).</summary>
    internal bool IsReplacement { get; init; }
}

/// <summary>Reports that a promotable learner has made no progress for half of the time after which this leader removes it.</summary>
/// <param name="Learner">The node.</param>
/// <param name="Lag">How many entries it lacks.</param>
internal sealed record LearnerStalls(NodeId Learner, long Lag) : NodeEvent;

/// <summary>
/// Reports that a node has asked to join and has not joined. It is raised on that node after each failed attempt, and on the leader that rejects the request.
/// </summary>
/// <param name="Order">The join request.</param>
/// <param name="Answer">The reason for the failure.</param>
internal sealed record JoinFailed(AdminRequest Order, AdminResponse Answer) : NodeEvent;
