using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Trials.Members;

/// <summary>
/// A follower carries orders, and its own wish to join, to peers that answer anything or nothing. Each order goes where it was sent, with the token that it was
/// given, ends in time, and says truly whether it may have acted (Z12).
/// </summary>
internal sealed class OrderClientTrial
{
    private const int Steps = 50;
    private const int OrdersMax = 16;
    private const int JoinTimeouts = 4;

    private readonly LoneRaft _lone;
    private readonly RaftNode _raft;
    private readonly Dice _dice;
    private readonly OrderServer _server;
    private readonly OrderClient _client;
    private readonly List<Carried> _orders = [];
    private TimeSpan _joinsFrom;
    private NodeId _lastGuess;
    private uint _given = 100;
    private bool _lacksData;

    public OrderClientTrial(LoneRaft lone)
    {
        (_lone, _raft, _dice) = (lone, lone.Raft, lone.Dice);
        _server = new OrderServer(_raft, lone.Addresses, lone.Sender, firstToken: 2);
        _client = new OrderClient(_raft, lone.EngineOptions, lone.Addresses, _server, lone.Sender, firstId: 1);
    }

    public static void Run(DeterministicRandom random) => new OrderClientTrial(new LoneRaft(new Dice(random.NextUInt64()), mayLead: false)).Drive();

    public void Drive()
    {
        int leaderOneIn = _dice.Pick(4, 15, 1000), answersOneIn = _dice.Pick(1, 2, 10);
        for (int step = 0; step < Steps; step++)
        {
            _lone.Now += _dice.Between(1, 2) * LoneRaft.Beat;
            if (_dice.OneIn(leaderOneIn)) Follow();
            _lone.Pump();
            for (int count = _dice.OneIn(300) ? OrdersMax + 1 : _dice.OneIn(10) ? 1 : 0; count > 0; count--) Give();
            Tick();
            foreach (Carried order in _orders.Where(order => order.Request is not null && _dice.OneIn(answersOneIn)).ToArray()) Answer(order);
        }

        JudgeOwnWord();
    }

    private void Follow()
    {
        bool omits = _raft.Listed.IsWitness(LoneRaft.Self) && _dice.OneIn(2);
        _lone.Append(2, omits ? EntryKind.Omitted : EntryKind.Noop, []);
        _lacksData |= omits;
    }

    private void Give()
    {
        var order = new Carried(MemberOrder.Transfer(new NodeId(_given++)), _lone.Now + (_dice.Between(0, 20) * LoneRaft.Beat));
        order.Pending = _client.Add(new PendingOrder(order.Order, order.Deadline));
        if (order.Pending.Result is null != _orders.Count < OrdersMax) throw Wrong(order, $"is {order.Pending.Result} beside {_orders.Count} others");
        if (order.Pending.Result is null) _orders.Add(order);
    }

    private void Tick()
    {
        TimeSpan now = _lone.Now;
        bool isOutside = !_raft.Membership.IsVoter(LoneRaft.Self) && !_raft.ProtectsLeader() && _orders.All(order => order.Pending is not null);
        if (isOutside && now >= _joinsFrom && _raft.Listed.Find(LoneRaft.Self) is { IsVoter: false, Address: { } address })
            _orders.Add(new Carried(MemberOrder.JoinSelf(LoneRaft.Self, address), now + (JoinTimeouts * _lone.Options.ElectionTimeoutMax)));
        _lone.Mail.Clear();
        _client.Tick(now);
        if (_client.NextDeadline <= now) throw new ViolationException("SPIN an order is still due after it has had its turn");
        List<(NodeId To, OrderRequest Message)> requests = _lone.Mail.Take<OrderRequest>();
        foreach (Carried order in _orders.ToArray())
        {
            if (order.Request is not null && now >= order.SentAt + _lone.Options.ElectionTimeoutMin)
                (order.MayHaveActed, order.Request, order.Token, order.Target) = (order.MayHaveActed || order.Token != 0, null, 0, NodeId.None);
            if (order.Request is null && now >= order.Deadline) End(order, null);
            else if (order.Pending?.Result is not null) throw Wrong(order, "ends before its time");
        }

        foreach ((NodeId to, OrderRequest request) in requests) OnRequest(to, request);
        if (_orders.Find(order => order.Request is null && !DueTarget(order).IsNone) is { } stuck) throw Wrong(stuck, "is not carried on");
        if (_lone.Take<JoinFailed>() is [var told, ..]) throw new ViolationException($"OPR {told} is told without a cause");
    }

    /// <summary>None: any node may know the leader, also this one, which needs no request to say so.</summary>
    private NodeId DueTarget(Carried order) => !order.Target.IsNone ? order.Target : _raft.ProtectsLeader() ? _raft.Leader : NodeId.None;

    private void OnRequest(NodeId to, OrderRequest request)
    {
        Carried order = _orders.Find(known => known.Order == request.Order) ?? throw new ViolationException($"OPR {request} is for no order that goes on");
        if (order.Request is not null)
        {
            if (request != order.Request || to != order.Target || request.Token != 0) throw Wrong(order, $"is asked for again by {request}");
            return;
        }

        if (DueTarget(order).IsNone)
        {
            Member[] known = [.. _raft.Membership.Members, .. _raft.Listed.Members];
            NodeId[] others = [.. known.Select(member => member.Id).Distinct().Where(node => node != LoneRaft.Self)];
            if (!others.Contains(to) || (to == _lastGuess && others.Length > 1)) throw Wrong(order, $"goes to {to} out of turn");
            _lastGuess = to;
        }
        else if (to != DueTarget(order))
        {
            throw Wrong(order, $"goes to {to}, and not to {DueTarget(order)}");
        }

        if (request.Token != order.Token) throw Wrong(order, $"has the token {request.Token}, and was given {order.Token}");
        (order.Request, order.Target, order.SentAt) = (request, to, _lone.Now);
    }

    private void Answer(Carried order)
    {
        OrderStatus status = _dice.OneIn(6) ? _dice.Pick(OrderStatus.Done, OrderStatus.NumberTaken) : (OrderStatus)_dice.Next(6);
        NodeId named = status == OrderStatus.NoLeader && !_dice.OneIn(3) ? new NodeId((uint)_dice.Between(2, 9)) : NodeId.None;
        var answer = new OrderAnswer(status, named, named.IsNone ? null : $"leader{_given++}:1");
        var response = new OrderResponse(order.Request!.Value.Id, status == OrderStatus.NoLeader || answer.IsFinal ? 0 : _given++, answer);
        bool isStray = _dice.OneIn(8);
        _client.OnResponse(isStray ? new NodeId(order.Target.Value + 1) : order.Target, response, _lone.Now);
        if (isStray) return;

        // After these another copy of the request may have used the token.
        order.MayHaveActed |= order.Token != 0 && status is OrderStatus.NoLeader or OrderStatus.Expired or OrderStatus.Begun;
        (order.Request, order.Token, order.Target) = (null, response.Token, status == OrderStatus.NoLeader ? named : order.Target);
        if (answer.IsFinal) End(order, answer);
        if (!named.IsNone && !_lone.Mail.Routes.Any(route => route.Peer == named && route.Addresses.Contains(answer.Address)))
            throw Wrong(order, $"is sent on to {named}, whose address is not kept");
    }

    private void End(Carried order, OrderAnswer? final)
    {
        _orders.Remove(order);
        if (order.Pending is { } pending)
        {
            bool isRight = pending.Result is { } result && result.MayHaveActed == order.MayHaveActed && (result.Answer.IsFinal ? result.Answer : null) == final;
            if (!isRight) throw Wrong(order, $"has the result {pending.Result} after {final}, and {(order.MayHaveActed ? "may have" : "has not")} acted");
            return;
        }

        _joinsFrom = _lone.Now + (final is null ? _lone.Options.HeartbeatInterval : JoinTimeouts * _lone.Options.ElectionTimeoutMax);
        bool hasFailed = final is null ? _raft.Membership.IsInitial && !_raft.ProtectsLeader() : final.Value.Status != OrderStatus.Done;
        if (_lone.Take<JoinFailed>().Count != (hasFailed ? 1 : 0)) throw Wrong(order, $"ends with {final}, and that is not what people are told");
    }

    /// <summary>A node says what it is to a leader that probes it, and a witness takes no invitation to lead (W1).</summary>
    private void JudgeOwnWord()
    {
        Member listed = _raft.Listed.Named(LoneRaft.Self);
        if (_raft.LacksData != _lacksData) throw new ViolationException("WIT a node is wrong about having the data of its entries");
        _raft.LacksData = _lacksData |= _dice.OneIn(4);
        _server.OnProbe(new NodeId(2), new JoinProbe(1));
        bool isRight = _lone.Mail.Take<JoinProbe>() is [var (_, said)]
            ? said.Address == listed.Address && said.IsWitness == (listed.IsWitness || _lacksData)
            : listed.Address is null;
        if (!isRight) throw new ViolationException($"OPR {listed} does not answer a probe with what it is");
        long term = _raft.Term;
        _raft.OnTimeoutNow(new NodeId(2), new TimeoutNow(term), _lone.Now);
        if (_raft.Term != term && (_lacksData || _raft.Membership.IsWitness(LoneRaft.Self))) throw new ViolationException("WIT a witness campaigns");
    }

    private ViolationException Wrong(Carried order, string what) =>
        new($"OPR at {_lone.Now} the order {order.Order}, which has until {order.Deadline}, {what}");

    private sealed class Carried(MemberOrder order, TimeSpan deadline)
    {
        public MemberOrder Order => order;

        public TimeSpan Deadline => deadline;

        /// <summary>Null: it is the node's own.</summary>
        public PendingOrder? Pending { get; set; }

        /// <summary>Waits for its answer.</summary>
        public OrderRequest? Request { get; set; }

        public TimeSpan SentAt { get; set; }

        public NodeId Target { get; set; }

        public ulong Token { get; set; }

        public bool MayHaveActed { get; set; }
    }
}
