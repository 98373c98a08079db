using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// A node carries an order on when that is due, and no sooner: to the node that the last answer names, with its token. The order ends with a final answer or
/// after its deadline, and a node that cannot join says so.
/// </summary>
internal sealed class OrderClientChecker(Node node, RaftOptions options)
{
    private readonly RaftNode _raft = node.Raft;
    private readonly TimeSpan _joinAttempt = options.ElectionTimeoutMax * 4;
    private readonly List<PendingOrder> _orders = [];
    private readonly List<Asked> _asked = [];
    private TimeSpan? _joinAnsweredAt;
    private TimeSpan? _joinsInVainSince;

    public bool HasOrders => _orders.Count > 0;

    public void OnGiven(PendingOrder order)
    {
        if (order.Result is null) _orders.Add(order);
    }

    public void OnEvent(NodeEvent happened)
    {
        if (happened is JoinFailed failed && failed.Order.Node == _raft.Id) _joinsInVainSince = null;
    }

    public void OnSent(NodeId target, OrderRequest request, TimeSpan now)
    {
        if (_asked.Find(asked => asked.Request.Id == request.Id) is { } same)
        {
            if (request.Token != 0 || target != same.Target || same.Response is not null || now - same.LastAt < options.HeartbeatInterval)
                throw Wrong(request, "repeats a request that has a token, or an answer, or has just left");
            same.LastAt = now;
            return;
        }

        PendingOrder? order = _orders.Find(given => given.RequestId == request.Id);
        if (order is null) JudgeJoin(request, now);
        else if (now >= order.Deadline) throw Wrong(request, "asks after the deadline");
        if (_asked.Find(asked => asked.Order == order) is { } last)
        {
            if (now < DueAt(last)) throw Wrong(request, "asks again too early");
            NodeId next = NextTarget(last) is { IsNone: false } named ? named : _raft.ProtectsLeader() ? _raft.Leader : NodeId.None;
            if ((!next.IsNone && target != next) || request.Token != (last.Response?.Token ?? 0)) throw Wrong(request, $"asks {target}, or with a wrong token");
            Close(last);
        }

        _asked.Add(new Asked(order, target, request, now) { LastAt = now });
    }

    public void OnResponse(NodeId from, OrderResponse response, List<NodeEvent> told, TimeSpan now)
    {
        if (_asked.Find(asked => asked.Request.Id == response.Id && asked.Target == from && asked.Response is null) is not { } open) return;
        (open.Response, open.LastAt) = (response, now);
        OrderAnswer answer = response.Answer;
        if (open.Order is { } order && order.Result?.Answer != (answer.IsFinal ? answer : null))
            throw Wrong(open.Request, $"is answered {answer.Status}, and has the result '{order.Result}'");
        if (told.Exists(happened => happened is JoinFailed) != (open.Order is null && answer.IsFinal && answer.Status != OrderStatus.Done))
            throw Wrong(open.Request, $"is answered {answer.Status}, and does not tell whether its join has failed");
        if (!answer.IsFinal) return;
        if (open.Order is null) (_joinAnsweredAt, _joinsInVainSince) = (now, null);
        Close(open);
    }

    public void OnPass(TimeSpan now)
    {
        if (_joinsInVainSince is not null && (!_raft.Membership.IsInitial || _raft.ProtectsLeader())) _joinsInVainSince = null;
        for (int i = _asked.Count - 1; i >= 0; i--) JudgeWait(_asked[i], now);
        for (int i = _orders.Count - 1; i >= 0; i--) JudgeEnd(_orders[i], now);
    }

    private void JudgeWait(Asked asked, TimeSpan now)
    {
        TimeSpan due = DueAt(asked);
        if (now >= due)
        {
            bool goesOn = NextTarget(asked) is { IsNone: false } next && next != _raft.Id;
            if (asked.Order is { Result: null } order && (goesOn || order.RequestId == asked.Request.Id)) throw Wrong(asked.Request, "does not ask again");
            Close(asked);
            return;
        }

        TimeSpan repeatAt = asked.LastAt + options.HeartbeatInterval;
        if (asked is { Response: null, Request.Token: 0 } && repeatAt < due) due = repeatAt;
        if (now >= due || node.NextDeadline > due) throw Wrong(asked.Request, "lets the time for its next request pass");
    }

    private void JudgeEnd(PendingOrder order, TimeSpan now)
    {
        if (order.Result is { } result)
        {
            if (!result.Answer.IsFinal && now < order.Deadline) throw new ViolationException($"OPR {_raft.Id} gives {order.Order} up before its deadline");
            _orders.Remove(order);
        }
        else if (now >= order.Deadline + options.ElectionTimeoutMin && !_asked.Exists(asked => asked.Order == order))
        {
            throw new ViolationException($"OPR {_raft.Id} has not ended {order.Order} an election timeout after its deadline");
        }
    }

    /// <summary>A request that no operator has given.</summary>
    private void JudgeJoin(in OrderRequest request, TimeSpan now)
    {
        if (_raft.Listed.Find(_raft.Id) is not { Role: MembershipRole.Learner, Address: { } address }
            || request.Order != MemberOrder.JoinSelf(_raft.Id, address))
            throw Wrong(request, "asks without an order");
        if (now - _joinAnsweredAt < _joinAttempt) throw Wrong(request, "asks again at once after a final answer");
        if (now - _joinsInVainSince >= _joinAttempt) throw Wrong(request, "has long asked in vain, and has not told");
        _joinsInVainSince ??= now;
    }

    private void Close(Asked asked)
    {
        bool mayHaveActed = asked.Request.Token != 0
            && asked.Response?.Answer.Status is null or OrderStatus.Begun or OrderStatus.Expired or OrderStatus.NoLeader;
        if (mayHaveActed && asked.Order is { MayHaveActed: false }) throw Wrong(asked.Request, "forgets that a leader may have acted");
        _asked.Remove(asked);
    }

    private TimeSpan DueAt(Asked asked) => asked.Response is null ? asked.FirstAt + options.ElectionTimeoutMin : asked.LastAt + (options.HeartbeatInterval / 2);

    /// <summary>None: the last answer names no node. If it names this one, that asks itself first, unseen.</summary>
    private static NodeId NextTarget(Asked asked) =>
        asked.Response?.Answer is not { } answer ? NodeId.None : answer.Status == OrderStatus.NoLeader ? answer.Node : asked.Target;

    private ViolationException Wrong(in OrderRequest request, string what) => new($"OPR {_raft.Id} {what}, for {request.Order}");

    /// <summary>The last request of an order; without one, of the node's own join.</summary>
    private sealed class Asked(PendingOrder? order, NodeId target, OrderRequest request, TimeSpan firstAt)
    {
        public PendingOrder? Order => order;

        public NodeId Target => target;

        public OrderRequest Request => request;

        public TimeSpan FirstAt => firstAt;

        /// <summary>When it last left, or was answered.</summary>
        public TimeSpan LastAt { get; set; }

        public OrderResponse? Response { get; set; }
    }
}
