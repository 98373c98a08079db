using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>
/// Authorizes admin requests before they reach the <see cref="AdminRequestServer"/>, so that a leader executes a request only for a
/// caller who has the permission (A1).
/// </summary>
internal sealed class AdminRequestAuthorizer(RaftNode raft, Applier applier, AdminRequestServer server)
{
    public OrderResponse Serve(NodeId from, OrderRequest request, TimeSpan now)
    {
        if (!raft.IsLeader || request.Order.Kind == OrderKind.JoinSelf) return server.Serve(request, now, null);

        // A witness, or a node that has not caught up, knows no users and has accepted any caller.
        bool isUnchecked = applier.Access.Published.IsEnabled && (!request.IsChecked || raft.Membership.Find(from) is null);
        return isUnchecked
            ? new OrderResponse(request.Id, 0, new OrderAnswer(OrderStatus.Unchecked, from))
            : server.Serve(request, now, RejectionOf(from, request));
    }

    /// <summary>
    /// Returns the status that blocks the next step of an admin request, or null if the step may be taken. Each step is authorized again, so a request ends
    /// when its caller loses the permission.
    /// </summary>
    private OrderStatus? RejectionOf(NodeId from, in OrderRequest request)
    {
        // A new leader may not have applied a permission change that the previous leader acknowledged.
        if (applier.Applied.Term != raft.Term) return OrderStatus.Busy;
        AccessState accessState = applier.Access.Published;
        if (!accessState.IsEnabled) return null;

        // Release 0.2 only states that it has checked the caller. A newer release names the caller once it has learned that this node's release is as new.
        if (request.Caller == default) return raft.KnowsCallers(from) ? OrderStatus.Busy : null;
        return accessState.PermissionsOf(request.Caller) is not { } given ? OrderStatus.Unauthenticated : given.IsRoot ? null : OrderStatus.Denied;
    }
}
