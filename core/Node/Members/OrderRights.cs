using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>Stands before the <see cref="OrderServer"/>: a leader carries an order out only for a caller who has the right to give it (A1).</summary>
internal sealed class OrderRights(RaftNode raft, Applier applier, OrderServer server)
{
    public OrderResponse Serve(NodeId from, OrderRequest request, TimeSpan now)
    {
        if (!raft.IsLeader || request.Order.Kind == OrderKind.JoinSelf) return server.Serve(request, now, null);

        // A witness, or a node that has not caught up, knows no users and has let anyone in.
        bool isUnchecked = applier.Access.Published.IsEnabled && (!request.IsChecked || raft.Membership.Find(from) is null);
        return isUnchecked ? new OrderResponse(request.Id, 0, new OrderAnswer(OrderStatus.Unchecked, from)) : server.Serve(request, now, ObjectionTo(from, request));
    }

    /// <summary>Each step of an order is judged anew, so an order ends with the right of its caller. Null: the step may be taken.</summary>
    private OrderStatus? ObjectionTo(NodeId from, in OrderRequest request)
    {
        // A new leader may not have applied a change of rights that the last one has acknowledged.
        if (applier.Applied.Term != raft.Term) return OrderStatus.Busy;
        AccessState rights = applier.Access.Published;
        if (!rights.IsEnabled) return null;

        // A program of 0.2 only says that it has checked. A newer one names the caller once it has heard that this one is as new.
        if (request.Caller == default) return raft.KnowsCallers(from) ? OrderStatus.Busy : null;
        return rights.RightsOf(request.Caller) is not { } given ? OrderStatus.Unauthenticated : given.IsRoot ? null : OrderStatus.Denied;
    }
}
