using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>
/// Sends admin requests from this node to the leader, and to any later leader, until they complete. Each admin request has one message outstanding at a time. A
/// node that its configuration file lists as a learner issues its own join request whenever it is not a voter and hears from no leader.
/// </summary>
internal sealed class AdminRequestClient(RaftNode raft, RaftOptions options, AddressBook addresses, Func<NodeId, OrderRequest, TimeSpan, OrderResponse> serve, MessageSender sender, ulong firstId)
{
    private const int OrdersMax = 16;

    /// <summary>How long one attempt to join lasts, as a multiple of the maximum election timeout.</summary>
    private const int JoinTimeouts = 4;

    private readonly List<PendingOrder> _orders = [];
    private readonly MemberOrder? _ownOrder =
        raft.Listed.Find(raft.Id) is { Role: MembershipRole.Learner, Address: { } address } ? MemberOrder.JoinSelf(raft.Id, address) : null;

    private PendingOrder? _joining;
    private TimeSpan _nextJoinAt;
    private ulong _nextId = firstId;
    private uint _turn;

    /// <summary>When <see cref="Tick"/> next has work to do, or null if it has none before an election timeout.</summary>
    public TimeSpan? NextDeadline => _orders.Count > 0 ? _orders.Min(static order => order.NextAt) : WantsToJoin ? _nextJoinAt : null;

    /// <inheritdoc cref="Nodes.NodeOptions.JoinsByItself"/>
    public bool JoinsByItself { private get; init; } = true;

    private bool WantsToJoin => JoinsByItself && _ownOrder is not null && _joining is null && !raft.ProtectsLeader() && !raft.Membership.IsVoter(raft.Id);

    public PendingOrder Add(PendingOrder order)
    {
        Invariant.Holds(order.Order.IsWellFormed, "an admin request is validated before it is queued");
        if (_orders.Count < OrdersMax) _orders.Add(order);
        else order.Result = new OrderResult(new OrderAnswer(OrderStatus.Busy), MayHaveActed: false);
        return order;
    }

    public void Tick(TimeSpan now)
    {
        if (WantsToJoin && now >= _nextJoinAt) _orders.Add(_joining = new PendingOrder(_ownOrder!, now + (options.ElectionTimeoutMax * JoinTimeouts)));
        for (int i = _orders.Count - 1; i >= 0; i--)
        {
            if (now >= _orders[i].NextAt) Advance(_orders[i], now);
        }
    }

    public void OnResponse(NodeId from, OrderResponse response, TimeSpan now)
    {
        if (_orders.Find(order => order.RequestId == response.Id && order.Target == from) is not { } order) return;
        OrderAnswer answer = response.Answer;

        // A response that was sent without checking the token says nothing about another copy of the request.
        order.MayHaveActed |= order.Token != 0 && answer.Status is OrderStatus.Begun or OrderStatus.Expired or OrderStatus.NoLeader;
        (order.RequestId, order.Token, order.Response, order.NextAt) = (null, response.Token, answer, now + (options.HeartbeatInterval / 2));

        // A response that was delayed while this process was paused does not keep the request alive beyond its deadline.
        if (now >= order.Deadline) order.NextAt = now;
        if (answer.IsFinal)
        {
            End(order, now);
        }
        else if (answer.Status == OrderStatus.NoLeader)
        {
            order.Target = answer.Node;
            if (!answer.Node.IsNone) addresses.Keep(answer.Node, answer.Address);
        }
        else if (order.Order is { Kind: OrderKind.StepDown, Node.IsNone: true })
        {
            order.Order = MemberOrder.StepDown(from);
        }
    }

    private void Advance(PendingOrder order, TimeSpan now)
    {
        // The first frames in each direction are lost while the connections are being opened. A request without a token has no effect, so it is safe to send
        // twice.
        if (order is { RequestId: { } id, Token: 0 } && now < order.RepeatUntil)
        {
            order.NextAt = now + options.HeartbeatInterval < order.RepeatUntil ? now + options.HeartbeatInterval : order.RepeatUntil;
            sender.Send(order.Target, RequestFor(order, id));
            return;
        }

        if (order.RequestId is not null)
        {
            order.MayHaveActed |= order.Token != 0;
            (order.RequestId, order.Token, order.Target) = (null, 0, NodeId.None);
        }

        if (now >= order.Deadline)
        {
            End(order, now);
            return;
        }

        if (order.IsLocal && !raft.IsLeader)
        {
            order.NextAt = now + (options.HeartbeatInterval / 2);
            if (raft.Leader.IsNone) return;
            order.Response = new OrderAnswer(OrderStatus.Done, raft.Leader);
            End(order, now);
            return;
        }

        if (order.Target.IsNone) order.Target = raft.ProtectsLeader() && !raft.Leader.IsNone ? raft.Leader : NextToAsk();
        OrderRequest request = RequestFor(order, _nextId++);
        (order.RequestId, order.RepeatUntil) = (request.Id, now + options.ElectionTimeoutMin);
        order.NextAt = order.Token == 0 ? now + options.HeartbeatInterval : order.RepeatUntil;
        if (order.Target == raft.Id) OnResponse(raft.Id, serve(raft.Id, request, now), now);
        else sender.Send(order.Target, request);
    }

    /// <summary>
    /// Builds the next message for an admin request. A 0.2 leader executes any request that is marked as checked, so only a node that has caught up sets that
    /// mark (A1). A request without a token may always have the mark, because it changes nothing, and its response reveals which release the leader runs.
    /// </summary>
    private OrderRequest RequestFor(PendingOrder order, ulong id)
    {
        bool isJudgedAgain = raft.KnowsCallers(order.Target);
        return new(id, order.Token, order.Order)
        {
            IsChecked = order.Caller != default && (isJudgedAgain || order.HasCaughtUp || order.Token == 0),
            Caller = isJudgedAgain ? order.Caller : default,
        };
    }

    /// <summary>Returns the next node to ask, rotating through the nodes in the log and in the configuration file. Any of them may know the leader.</summary>
    private NodeId NextToAsk()
    {
        Member[] known = [.. raft.Membership.Members, .. raft.Listed.Members];
        NodeId[] nodes = [.. known.Select(member => member.Id).Distinct().Order()];
        return nodes[_turn++ % nodes.Length];
    }

    private void End(PendingOrder order, TimeSpan now)
    {
        order.Result = new OrderResult(order.Response, order.MayHaveActed);
        _orders.Remove(order);
        if (order != _joining) return;
        _joining = null;
        _nextJoinAt = order.Response.IsFinal ? now + (options.ElectionTimeoutMax * JoinTimeouts) : now + options.HeartbeatInterval;
        bool hasFailed = order.Response.IsFinal ? order.Response.Status != OrderStatus.Done : raft.Membership.IsInitial && !raft.ProtectsLeader();
        if (hasFailed) raft.Effects.Events.Add(new JoinFailed(order.Order, order.Response));
    }
}
