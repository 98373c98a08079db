using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Machines;

namespace DEngine.Simulation.Trials.Members;

/// <summary>
/// Gives drawn orders to the leader of a <see cref="LeaderTrial"/>. An answer names one of the obstacles that there are, and changes nothing; an order without
/// an obstacle is carried out (Z12).
/// </summary>
internal sealed class ServedOrderJudge(LoneRaft lone, ChangeJudge rules)
{
    private const int TokensMax = 256;

    private readonly RaftNode _raft = lone.Raft;
    private readonly Dice _dice = lone.Dice;
    private readonly OrderServer _server = new(lone.Raft, lone.Addresses, lone.Sender, firstToken: 2);

    /// <summary>The orders whose tokens are unused, the oldest first.</summary>
    private readonly List<Given> _open = [];
    private Given? _current;

    private Membership Members => _raft.Membership;

    private bool HasOtherServer => Members.Members.ToArray().Any(member => member is { IsVoter: true, IsWitness: false } && member.Id != LoneRaft.Self);

    public void Step()
    {
        if (_current is null || _dice.OneIn(8)) _current = new Given(DrawOrder());
        if (_raft.IsLeader && _dice.OneIn(600)) Flood();
        if (Ask(_current).IsFinal) _current = null;
    }

    private MemberOrder DrawOrder()
    {
        NodeId node = _dice.Node(PlainMembers.NodesMax);
        NodeId[] others = [.. _dice.Nodes(PlainMembers.NodesMax, 6).Where(other => other != node)];
        return _dice.Next(10) switch
        {
            < 3 => MemberOrder.Join(node, lone.DrawAddress(node)),
            3 => MemberOrder.Join(LoneRaft.Self, lone.DrawAddress(LoneRaft.Self)),
            4 => MemberOrder.JoinSelf(node, lone.DrawAddress(node) ?? LoneRaft.AddressOf(node)),
            5 => MemberOrder.Change([node], others),
            6 or 7 => MemberOrder.Change([], [node, .. others]),
            8 => MemberOrder.Transfer(node),
            _ => MemberOrder.StepDown(_dice.Pick(node, LoneRaft.Self)),
        };
    }

    /// <summary>So many other orders come that the token of this one is just remembered, or just not.</summary>
    private void Flood()
    {
        for (int count = TokensMax - _dice.Next(2); count > 0; count--)
            Remember(new Given(_current!.Order), _server.Serve(new OrderRequest(1, 0, _current.Order), lone.Now));
    }

    private OrderAnswer Ask(Given given)
    {
        MemberOrder order = given.Order;
        bool isKnown = _raft.IsLeader && given.Term == _raft.Term && _open.Remove(given);
        if (_raft.IsLeader && !isKnown) _current = given = new Given(order) { Token = given.Token, Term = _raft.Term, Round = _raft.Round };
        var before = PlainMembers.Of(Members);
        NodeId target = _raft.TransferTarget;
        Due due =
            !_raft.IsLeader ? new([OrderStatus.NoLeader]) : !isKnown ? new([given.Token == 0 ? OrderStatus.Confirming : OrderStatus.Expired]) : Foresee(given);
        OrderResponse response = _server.Serve(new OrderRequest(1, given.Token, order), lone.Now);
        OrderAnswer answer = response.Answer;
        if (!due.Answers.Contains(answer.Status)) throw Wrong(order, $"is answered {answer}, and not {string.Join(" or ", due.Answers)}");
        rules.Expect(due.Members ?? before, "OPR");
        if (!(due.Heirs ?? [target]).Contains(_raft.TransferTarget)) throw Wrong(order, $"leaves {_raft.TransferTarget} as the node to take over");
        Remember(given, response);
        JudgeNotices(given, answer);
        return answer;
    }

    private void Remember(Given given, OrderResponse response)
    {
        (given.Token, given.MembersIndex) = (response.Token, _raft.MembershipIndex);
        if (response.Token == 0) return;
        _open.Add(given);
        if (_open.Count > TokensMax) _open.RemoveAt(0);
    }

    private void JudgeNotices(Given given, OrderAnswer answer)
    {
        (MemberOrder order, NodeId node) = (given.Order, given.Order.Node);
        bool isOtherJoin = order.Kind is OrderKind.Join or OrderKind.JoinSelf && node != LoneRaft.Self;
        bool isRefused = isOtherJoin && order.Kind == OrderKind.JoinSelf && answer.IsFinal && answer.Status != OrderStatus.Done;
        if (lone.Take<JoinFailed>().Count != (isRefused ? 1 : 0)) throw Wrong(order, $"is answered {answer}, and that is not what people are told");
        lone.Sender.Send(_raft.Effects.Outbox);
        _raft.Effects.Outbox.Clear();
        if (answer.Status == OrderStatus.WasRemoved && !_raft.SaidBy(node).Directory.IsNone && lone.Mail.Take<IdentityNotice>().All(sent => sent.To != node))
            throw Wrong(order, "is of a removed node, which is not told so (Z13)");
        List<(NodeId To, JoinProbe Message)> probes = lone.Mail.Take<JoinProbe>();
        if (!probes.Select(sent => sent.To).SequenceEqual(isOtherJoin && answer.Status == OrderStatus.NotHeard ? [node] : []))
            throw Wrong(order, $"is answered {answer} with {probes.Count} probes");
        if (probes.Count == 0 || _dice.OneIn(4) || !lone.Admits(node, MessageKind.JoinProbe)) return;
        string address = (_dice.OneIn(5) ? lone.DrawAddress(node) : order.Address) ?? LoneRaft.AddressOf(node);
        given.Reached = new JoinProbe(probes[0].Message.Id, address, _dice.OneIn(4), _dice.OneIn(2), _dice.OneIn(4));
        given.Directory = lone.StampOf(node).Directory;
        lone.Mail.Connections[node] = _dice.OneIn(4) ? null : address;
        _server.OnProbe(node, given.Reached);
    }

    private Due Foresee(Given given)
    {
        List<OrderStatus> waits = [];
        if (_raft.ConfirmedRound <= given.Round) waits.Add(OrderStatus.Confirming);
        if (rules.Hindrance is not null || given.MembersIndex != _raft.MembershipIndex) waits.Add(OrderStatus.Busy);
        return waits.Count > 0 ? new(waits) : given.Order.Kind switch
        {
            OrderKind.Change => ForeseeChange(given),
            OrderKind.Transfer => ForeseeTransfer(given),
            OrderKind.StepDown => given.Order.Node != LoneRaft.Self ? new([OrderStatus.Done]) : HasOtherServer ? StepDown(given) : new([OrderStatus.LastVoter]),
            _ => ForeseeJoin(given),
        };
    }

    private Due ForeseeJoin(Given given)
    {
        (MemberOrder order, NodeId node) = (given.Order, given.Order.Node);
        Member? member = Members.Find(node);
        if (member is not null && order.Address is null) return new([IsHeard(node, given) ? OrderStatus.Done : OrderStatus.NotHeard]);
        if (member is not null && order.Address == member.Value.Address) return new([OrderStatus.Done]);
        if (order.Kind == OrderKind.JoinSelf && member is not null) return new([OrderStatus.NumberTaken]);
        if (order.Kind == OrderKind.JoinSelf && Members.WasRemoved(node)) return new([OrderStatus.WasRemoved]);
        bool isSelf = node == LoneRaft.Self;
        (string? said, NodeIdentity directory) = isSelf ? (_raft.Listed.Find(node)?.Address, _raft.Identity) : (given.Reached.Address, given.Directory);
        string? wanted = order.Address ?? said;
        List<OrderStatus> obstacles = [];
        if (wanted is not null && Members.Members.ToArray().Any(other => other.Address == wanted)) obstacles.Add(OrderStatus.AddressTaken);
        if (said is not null && said != wanted) obstacles.Add(member is null ? OrderStatus.OtherAddress : OrderStatus.NumberTaken);
        if (said is not null && member is not null && directory != member.Value.Identity) obstacles.Add(OrderStatus.NumberTaken);
        if (obstacles.Count > 0) return new(obstacles);
        if (said is null || (!isSelf && lone.Mail.ConnectedAt(node) != wanted)) return new([OrderStatus.NotHeard]);
        if (isSelf && HasOtherServer) return StepDown(given);
        MemberAttributes attributes = (given.Reached.IsWitness ? MemberAttributes.Witness : default)
            | (given.Reached.IsReadOnly ? MemberAttributes.ReadOnly : given.Reached.IsPromotable ? MemberAttributes.Promotable : default);
        return Propose([new(node, Members.IsVoter(node) ? MembershipTarget.Voter : MembershipTarget.Learner, wanted, attributes)]);
    }

    private Due ForeseeChange(Given given)
    {
        (NodeId[] promoted, NodeId[] removed) = ([.. given.Order.Promoted.ToArray().Where(node => !Members.IsVoter(node))], [.. given.Order.Removed]);
        List<OrderStatus> obstacles = [];
        if (removed.Any(node => !Members.IsMember(node) && !Members.WasRemoved(node))) obstacles.Add(OrderStatus.NotMember);
        foreach (NodeId node in promoted)
        {
            if (!Members.IsMember(node)) obstacles.Add(OrderStatus.NotJoined);
            else if (Members.Named(node).Attributes.HasFlag(MemberAttributes.ReadOnly)) obstacles.Add(OrderStatus.ReadOnly);
            else if (!IsHeard(node, given)) obstacles.Add(OrderStatus.NotHeard);
            else if (!rules.HasCaughtUp(node)) obstacles.Add(OrderStatus.NotCaughtUp);
        }

        if (obstacles.Count > 0) return new(obstacles);
        MembershipChange[] changes =
        [
            .. removed.Where(Members.IsMember).Select(node => new MembershipChange(node, MembershipTarget.Removed, StaysOut: true)),
            .. promoted.Select(node => new MembershipChange(node, MembershipTarget.Voter)),
        ];
        if (changes.Length == 0) return new([OrderStatus.Done]);
        if (rules.Foresee(changes, out _) == MembershipStatus.NoVoterLeft) return new([OrderStatus.LastVoter]);
        if (!ChangeJudge.Apply(PlainMembers.Of(Members), changes).IsQuorum(node => IsHeard(node, given))) return new([OrderStatus.NoQuorum]);
        NodeId[] heirs = [.. HeirsOf(given).Except(removed)];
        return removed.Contains(LoneRaft.Self) && heirs.Length > 0 ? new([OrderStatus.Begun], Heirs: heirs) : Propose(changes);
    }

    private Due ForeseeTransfer(Given given)
    {
        NodeId node = given.Order.Node;
        if (node == LoneRaft.Self) return new([OrderStatus.Done]);
        if (HeirsOf(given).Contains(node)) return new([OrderStatus.Begun], Heirs: [node]);
        return new([Members.Find(node) switch
        {
            null => OrderStatus.NotMember,
            { IsVoter: false } => OrderStatus.NotVoter,
            { IsWitness: true } => OrderStatus.Witness,
            _ => _raft.ProgressOf(node)!.Counts ? OrderStatus.NotHeard : OrderStatus.NotCaughtUp,
        }]);
    }

    private Due StepDown(Given given) => HeirsOf(given) is [_, ..] heirs ? new([OrderStatus.Begun], Heirs: heirs) : new([OrderStatus.Busy]);

    private Due Propose(MembershipChange[] changes) =>
        rules.Foresee(changes, out PlainMembers next) == MembershipStatus.Proposed ? new([OrderStatus.Begun], next) : new([OrderStatus.NoQuorum]);

    private NodeId[] HeirsOf(Given given) =>
        [.. Members.Voters.ToArray().Where(voter => voter != LoneRaft.Self && !Members.IsWitness(voter) && IsHeard(voter, given))];

    private bool IsHeard(NodeId node, Given given) =>
        node == LoneRaft.Self || (_raft.ProgressOf(node) is { Counts: true } peer && peer.ConfirmedRound > given.Round);

    private ViolationException Wrong(MemberOrder order, string what) => new($"OPR the order {order} to {_raft} with {PlainMembers.Of(Members)} {what}");

    /// <param name="Answers">One of these is given.</param>
    /// <param name="Members">Afterwards; null: as before.</param>
    /// <param name="Heirs">One of these is to take over; null: no transfer begins.</param>
    private sealed record Due(List<OrderStatus> Answers, PlainMembers? Members = null, NodeId[]? Heirs = null);

    private sealed class Given(MemberOrder order)
    {
        public MemberOrder Order => order;

        public long Term { get; init; }

        /// <summary>The last round that had begun when the leader got the order.</summary>
        public long Round { get; init; }

        public ulong Token { get; set; }

        public long MembersIndex { get; set; }

        public JoinProbe Reached { get; set; }

        public NodeIdentity Directory { get; set; }
    }
}
