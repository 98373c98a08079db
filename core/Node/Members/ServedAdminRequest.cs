using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>The leader's state for one admin request. It decides whether the request is done, is rejected or must wait, or which step to take next.</summary>
/// <param name="raft">The Raft node, which is the leader.</param>
/// <param name="addresses">The addresses of the leader's connections.</param>
/// <param name="services">The leader services, which stop before a request takes leadership away.</param>
/// <param name="probeId">The ID of this request's <see cref="JoinProbe"/>.</param>
internal sealed class ServedAdminRequest(RaftNode raft, AddressBook addresses, LeaderServices services, ulong probeId)
{
    private JoinProbe _reached;
    private NodeIdentity _reachedDirectory;

    public long Term { get; } = raft.Term;

    /// <summary>The first confirmation round that starts after the request arrived. A node that responds to it is alive.</summary>
    public long Round { get; } = raft.Round + 1;

    public ulong ProbeId => probeId;

    /// <summary>The token that the next message must carry.</summary>
    public ulong Token { get; set; }

    public OrderStatus LastStatus { get; set; } = OrderStatus.Confirming;

    /// <summary>The log index of the membership when the token was issued.</summary>
    public long MembershipIndex { get; set; }

    private OrderAnswer Done => new(OrderStatus.Done, raft.Id);

    private bool IsOnlyDataVoter => raft.Membership.Voters.ToArray().All(voter => voter == raft.Id || raft.Membership.IsWitness(voter));

    public void OnReached(in JoinProbe probe, NodeIdentity directory) => (_reached, _reachedDirectory) = (probe, directory);

    /// <summary>
    /// Takes the next step for the request, and returns the response. The leader must be confirmed, its membership committed, and no other change in progress.
    /// </summary>
    public OrderAnswer Decide(MemberOrder adminRequest, TimeSpan now) => adminRequest.Kind switch
    {
        OrderKind.Join or OrderKind.JoinSelf => Join(adminRequest, now),
        OrderKind.Change => Change(adminRequest, now),
        OrderKind.Transfer => Transfer(adminRequest.Node, now),
        OrderKind.StepDown => adminRequest.Node == raft.Id ? StepDown(now) : Done,
        _ => throw new InvariantViolationException($"unknown admin request {adminRequest.Kind}"),
    };

    private OrderAnswer Join(MemberOrder adminRequest, TimeSpan now)
    {
        NodeId node = adminRequest.Node;
        Member? known = raft.Membership.Find(node);
        if (known is not null && adminRequest.Address is null) return HasResponded(node) ? Done : new OrderAnswer(OrderStatus.NotHeard, node);
        if (known is { Address: var present } && adminRequest.Address == present) return Done;

        // A migrated log has no addresses, so the directory distinguishes a restarting learner from another node with the same ID.
        bool isMigratedLearner = raft.History.Root == Applier.MigratedBranch && known is { Address: null, Identity: var directory }
            && (directory.IsNone || directory == raft.StampOf(node).Directory);
        if (adminRequest.Kind == OrderKind.JoinSelf && isMigratedLearner) return Done;
        var taken = new OrderAnswer(OrderStatus.NumberTaken, node, known?.Address);
        if (adminRequest.Kind == OrderKind.JoinSelf && known is not null) return taken;
        if (adminRequest.Kind == OrderKind.JoinSelf && raft.Membership.WasRemoved(node)) return new OrderAnswer(OrderStatus.WasRemoved, node);
        string? address = adminRequest.Address ?? _reached.Address;
        foreach (ref readonly Member other in raft.Membership.Members)
        {
            if (address is not null && other.Address == address) return new OrderAnswer(OrderStatus.AddressTaken, other.Id, address);
        }

        if (_reached.Address is null) return new OrderAnswer(OrderStatus.NotHeard, node, address);
        if (raft.IsOutdated(node)) return Outdated(node);
        if (known is not null && (_reached.Address != address || _reachedDirectory != known.Value.Identity)) return taken;
        if (_reached.Address != address) return new OrderAnswer(OrderStatus.OtherAddress, node, _reached.Address);

        // The node's response to the probe may have come through a different address, so the leader tests the new address before it records it. A leader
        // cannot test its own address, so it steps down and leaves that to the next leader.
        if (node == raft.Id && !IsOnlyDataVoter) return StepDown(now);
        if (node != raft.Id && !addresses.TryPreferredAddress(node, address)) return new OrderAnswer(OrderStatus.NotHeard, node, address);
        if (known is { IsVoter: var isVoter })
            return Propose(adminRequest, [new(node, isVoter ? MembershipTarget.Voter : MembershipTarget.Learner, address)], now);
        MemberAttributes attributes = _reached.IsReadOnly ? MemberAttributes.ReadOnly : _reached.IsPromotable ? MemberAttributes.Promotable : default;
        if (_reached.IsWitness) attributes |= MemberAttributes.Witness;
        return Propose(adminRequest, [new MembershipChange(node, MembershipTarget.Learner, address, attributes)], now);
    }

    private OrderAnswer Change(MemberOrder adminRequest, TimeSpan now)
    {
        List<MembershipChange> changes = [];
        foreach (NodeId node in adminRequest.Removed)
        {
            if (raft.Membership.IsMember(node)) changes.Add(new MembershipChange(node, MembershipTarget.Removed, StaysOut: true));
            else if (!raft.Membership.WasRemoved(node)) return new OrderAnswer(OrderStatus.NotMember, node);
        }

        foreach (NodeId node in adminRequest.Promoted)
        {
            if (raft.Membership.Find(node) is not { } member) return new OrderAnswer(OrderStatus.NotJoined, node);
            if (member.IsVoter) continue;
            if (member.Attributes.HasFlag(MemberAttributes.ReadOnly)) return new OrderAnswer(OrderStatus.ReadOnly, node);
            if (raft.IsOutdated(node)) return Outdated(node);
            if (!HasResponded(node)) return new OrderAnswer(OrderStatus.NotHeard, node);
            if (!raft.HasCaughtUp(node)) return new OrderAnswer(OrderStatus.NotCaughtUp, node);
            changes.Add(new MembershipChange(node, MembershipTarget.Voter));
        }

        if (changes.Count == 0) return Done;
        if (MembershipChanges.Apply(raft.Membership, [.. changes], out Membership next) == MembershipStatus.NoVoterLeft)
            return new OrderAnswer(OrderStatus.LastVoter);
        if (!next.IsQuorum(HasResponded)) return new OrderAnswer(OrderStatus.NoQuorum);

        // The next leader continues the request. If no current voter remains, this node leads through the change and then transfers leadership.
        if (!adminRequest.Removed.Contains(raft.Id)) return Propose(adminRequest, [.. changes], now);
        if (!services.EndAll(now)) return new OrderAnswer(OrderStatus.Busy);
        return HandOver(voter => !adminRequest.Removed.Contains(voter), now) is { } status ? new OrderAnswer(status) : Propose(adminRequest, [.. changes], now);
    }

    private OrderAnswer Transfer(NodeId node, TimeSpan now)
    {
        if (node == raft.Id) return Done;
        if (!raft.Membership.IsVoter(node)) return new OrderAnswer(raft.Membership.IsMember(node) ? OrderStatus.NotVoter : OrderStatus.NotMember, node);
        if (raft.Membership.IsWitness(node)) return new OrderAnswer(OrderStatus.Witness, node);
        if (raft.IsOutdated(node)) return Outdated(node);
        if (raft.ProgressOf(node) is { Counts: false }) return new OrderAnswer(OrderStatus.NotCaughtUp, node);
        OrderStatus status = HandOver(voter => voter == node, now) ?? OrderStatus.NotHeard;
        return new OrderAnswer(status, status == OrderStatus.Busy ? NodeId.None : node);
    }

    private OrderAnswer Outdated(NodeId node) => new(OrderStatus.Outdated, node) { Level = raft.Membership.Level };

    private OrderAnswer StepDown(TimeSpan now) =>
        new(IsOnlyDataVoter ? OrderStatus.LastVoter : HandOver(static _ => true, now) ?? OrderStatus.Busy);

    /// <returns>Begun, or Busy while the transfer has to wait, or null if no voter can take over.</returns>
    private OrderStatus? HandOver(Func<NodeId, bool> mayLead, TimeSpan now)
    {
        if (raft.FindSuccessor(voter => mayLead(voter) && HasResponded(voter)) is not { IsNone: false } successor) return null;

        // The first voter to confirm the round need not be the best. A fitter one either confirms it too, or soon counts as unreachable.
        if (raft.HasFitterSuccessor(successor, mayLead) || !services.EndAll(now)) return OrderStatus.Busy;
        return raft.TransferLeadership(successor, now) ? OrderStatus.Begun : null;
    }

    private bool HasResponded(NodeId member) => member == raft.Id || (raft.ProgressOf(member) is { Counts: true } peer && peer.ConfirmedRound >= Round);

    private OrderAnswer Propose(MemberOrder adminRequest, MembershipChange[] changes, TimeSpan now)
    {
        Membership before = raft.Membership;
        MembershipStatus status = raft.ChangeMembership(changes, now);
        if (status == MembershipStatus.WouldStop) return new OrderAnswer(OrderStatus.NoQuorum);
        Invariant.Holds(status == MembershipStatus.Proposed, "an admin request is validated before it is proposed", status, adminRequest);
        raft.Effects.Events.Add(new ChangeProposed(changes, adminRequest, before));
        return new OrderAnswer(OrderStatus.Begun);
    }
}
