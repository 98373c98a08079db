using System.ComponentModel;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>This leader has proposed a change of the members.</summary>
/// <param name="Changes">What becomes of which node.</param>
/// <param name="Order">That asked for it; null: a learner has caught up or is stale, or a member is empty.</param>
/// <param name="Before">The members until then.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record ChangeProposed(IReadOnlyList<MembershipChange> Changes, MemberOrder? Order, Membership Before) : NodeEvent
{
    /// <summary>It is a step in the replacement of an empty member (Z15).</summary>
    internal bool IsReplacement { get; init; }
}

/// <summary>A promotable learner has made no progress for half of the time after which this leader removes it.</summary>
/// <param name="Learner">The node.</param>
/// <param name="Lag">How many entries it lacks.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record LearnerStalls(NodeId Learner, long Lag) : NodeEvent;

/// <summary>A node has asked to join, and has not. Told there after each attempt, and at the leader that refuses.</summary>
/// <param name="Order">What it asked for.</param>
/// <param name="Answer">Why not.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record JoinFailed(MemberOrder Order, OrderAnswer Answer) : NodeEvent;
