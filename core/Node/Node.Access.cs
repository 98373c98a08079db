using DEngine.Core.Orders;
using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>What the leader judges by its caller before it is in the log: orders and sessions (A1). Commands are judged by <see cref="AccessControl"/>.</summary>
public sealed partial class Node
{
    internal AccessControl Access => _applier.Access;

    internal LoginKeeper Logins { get; }

    internal LoginSharing SharedLogins { get; }

    /// <summary>Carries an operator's order to the leader. It has its result one election timeout after its deadline at the latest.</summary>
    public PendingOrder SubmitOrder(MemberOrder order, TimeSpan deadline) =>
        SubmitOrder(order, deadline, Access.Published.IsEnabled ? CallerMark.Trusted : default, hasCaughtUp: true);

    /// <summary>The same for a caller from the network; see <see cref="PendingOrder.HasCaughtUp"/>.</summary>
    internal PendingOrder SubmitOrder(MemberOrder order, TimeSpan deadline, CallerMark caller, bool hasCaughtUp = false) =>
        _orderClient.Add(new PendingOrder(order, deadline) { Caller = caller, HasCaughtUp = hasCaughtUp });

    /// <summary>Whether this node has applied a command before: in its session, or under its idempotency key.</summary>
    /// <param name="payload">The command behind its session's header, which is zero if it has no session yet.</param>
    /// <param name="user">Who sends it.</param>
    internal bool IsRepeat(ReadOnlySpan<byte> payload, string user) =>
        SessionEnvelope.TryRead(payload, out SessionEnvelope envelope) && (_applier.HasApplied(envelope) || Machines?.Remembers(envelope.Command, user) == true);

    /// <summary>A witness, or a node that has not caught up, knows no users and has let anyone in.</summary>
    internal OrderResponse ServeOrder(NodeId from, OrderRequest request, TimeSpan now) =>
        _raft.IsLeader && Access.Published.IsEnabled && request.Order.Kind != OrderKind.JoinSelf && (!request.IsChecked || _raft.Membership.Find(from) is null)
            ? new OrderResponse(request.Id, 0, new OrderAnswer(OrderStatus.Unchecked, from))
            : _orderServer.Serve(request, now, _raft.IsLeader && request.Order.Kind != OrderKind.JoinSelf ? ObjectionTo(from, request) : null);

    /// <summary>Each step of an order is judged anew, so an order ends with the right of its caller. Null: the step may be taken.</summary>
    private OrderStatus? ObjectionTo(NodeId from, in OrderRequest request)
    {
        // A new leader may not have applied a change of rights that the last one has acknowledged.
        if (_applier.Applied.Term != _raft.Term) return OrderStatus.Busy;
        AccessState rights = Access.Published;
        if (!rights.IsEnabled) return null;

        // A program of 0.2 only says that it has checked. A newer one names the caller once it has heard that this one is as new.
        if (request.Caller == default) return _raft.KnowsCallers(from) ? OrderStatus.Busy : null;
        return rights.RightsOf(request.Caller) is not { } given ? OrderStatus.Unauthenticated : given.IsRoot ? null : OrderStatus.Denied;
    }

    /// <summary>
    /// A session may evict another, so none is opened for a stranger who has come through a node that lags. Below level 0.3 the nodes' own sessions look the same.
    /// </summary>
    private bool IsStrangersSession(EntryKind kind, ReadOnlySpan<byte> payload) =>
        kind == EntryKind.RegisterSession && _raft.Membership.Level >= FeatureLevel.Third && Access.Published.RightsOf(CallerMark.Take(ref payload)) is null;

    private ReadOnlyMemory<byte> OwnSessionOwner => Access.Published.IsEnabled ? CallerMark.Trusted.ToArray() : default;

    /// <summary>No session remembers that an unchecked command was refused, so another copy of its frame could be applied once authentication is off (X4).</summary>
    private bool IsRefusalOfOneCopy(ApplyStatus status, in Proposal proposal) => status == ApplyStatus.Malformed && Access.State.IsEnabled
        && proposal.Target.Route == ReplyRoute.Peer && !_copies.TryBarBehind(proposal.Position.Index, proposal.Target.Peer, proposal.Target.Id);
}
