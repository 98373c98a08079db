using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>Users and roles: see <see cref="AccessControl"/>.</summary>
public sealed partial class Node
{
    internal AccessControl Access => _applier.Access;

    /// <summary>The node that takes an operator's order checks the login. A witness, or a node that has not caught up, knows no users and has let anyone in.</summary>
    internal OrderResponse ServeOrder(NodeId from, OrderRequest request, TimeSpan now) =>
        _raft.IsLeader && Access.State.IsEnabled && request.Order.Kind != OrderKind.JoinSelf && (!request.IsChecked || _raft.Membership.Find(from) is null)
            ? new OrderResponse(request.Id, 0, new OrderAnswer(OrderStatus.Unchecked, from))
            : _orderServer.Serve(request, now);

    /// <summary>No session remembers that an unchecked command was refused, so another copy of its frame could be applied once authentication is off (X4).</summary>
    private bool IsRefusalOfOneCopy(ApplyStatus status, in Proposal proposal) => status == ApplyStatus.Malformed && Access.State.IsEnabled
        && proposal.Target.Route == ReplyRoute.Peer && !_copies.TryBarBehind(proposal.Position.Index, proposal.Target.Peer, proposal.Target.Id);
}
