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

    public AdminStatus LastStatus { get; set; } = AdminStatus.Confirming;

    /// <summary>The log index of the membership when the token was issued.</summary>
    public long MembershipIndex { get; set; }

    private AdminResponse Done => new(AdminStatus.Done, raft.Id);

    private bool IsOnlyDataVoter => raft.Membership.Voters.ToArray().All(voter => voter == raft.Id || raft.Membership.IsWitness(voter));

    public void OnReached(in JoinProbe probe, NodeIdentity directory) => (_reached, _reachedDirectory) = (probe, directory);

    /// <summary>
    /// Takes the next step for the request, and returns the response. The leader must be confirmed, its membership committed, and no other change in progress.
    /// </summary>
    public AdminResponse Decide(AdminRequest adminRequest, TimeSpan now) => adminRequest.Kind switch
    {
        AdminRequestKind.Join or AdminRequestKind.JoinSelf => Join(adminRequest, now),
        AdminRequestKind.Change => Change(adminRequest, now),
        AdminRequestKind.Transfer => Transfer(adminRequest.Node, now),
        AdminRequestKind.StepDown => adminRequest.Node == raft.Id ? StepDown(now) : Done,
        _ => throw new InvariantViolationException($"unknown admin request {adminRequest.Kind}"),
    };

    private AdminResponse Join(AdminRequest adminRequest, TimeSpan now)
    {
        NodeId node = adminRequest.Node;
        Member? known = raft.Membership.Find(node);
        if (known is not null && adminRequest.Address is null) return HasResponded(node) ? Done : new AdminResponse(AdminStatus.NotHeard, node);
        if (known is { Address: var present } && adminRequest.Address == present) return Done;

        // A migrated log has no addresses, so the directory distinguishes a restarting learner from another node with the same ID.
        bool isMigratedLearner = raft.History.Root == Applier.MigratedBranch && known is { Address: null, Identity: var directory }
            && (directory.IsNone || directory == raft.StampOf(node).Directory);
        if (adminRequest.Kind == AdminRequestKind.JoinSelf && isMigratedLearner) return Done;
        var taken = new AdminResponse(AdminStatus.NumberTaken, node, known?.Address);
        if (adminRequest.Kind == AdminRequestKind.JoinSelf && known is not null) return taken;
        if (adminRequest.Kind == AdminRequestKind.JoinSelf && raft.Membership.WasRemoved(node)) return new AdminResponse(AdminStatus.WasRemoved, node);
        string? address = adminRequest.Address ?? _reached.Address;
        foreach (ref readonly Member other in raft.Membership.Members)
        {
            if (address is not null && other.Address == address) return new AdminResponse(AdminStatus.AddressTaken, other.Id, address);
        }

        if (_reached.Address is null) return new AdminResponse(AdminStatus.NotHeard, node, address);
        if (raft.IsOutdated(node)) return Outdated(node);
        if (known is not null && (_reached.Address != address || _reachedDirectory != known.Value.Identity)) return taken;
        if (_reached.Address != address) return new AdminResponse(AdminStatus.OtherAddress, node, _reached.Address);

        // The node's response to the probe may have come through a different address, so the leader tests the new address before it records it. A leader
        // cannot test its own address, so it steps down and leaves that to the next leader.
        if (node == raft.Id && !IsOnlyDataVoter) return StepDown(now);
        if (node != raft.Id && !addresses.TryPreferredAddress(node, address)) return new AdminResponse(AdminStatus.NotHeard, node, address);
        if (known is { IsVoter: var isVoter })
            return Propose(adminRequest, [new(node, isVoter ? MembershipTarget.Voter : MembershipTarget.Learner, address)], now);
        MemberAttributes attributes = _reached.IsReadOnly ? MemberAttributes.ReadOnly : _reached.IsPromotable ? MemberAttributes.Promotable : default;
        if (_reached.IsWitness) attributes |= MemberAttributes.Witness;
        return Propose(adminRequest, [new MembershipChange(node, MembershipTarget.Learner, address, attributes)], now);
    }

    private AdminResponse Change(AdminRequest adminRequest, TimeSpan now)
    {
        List<MembershipChange> changes = [];
        foreach (NodeId node in adminRequest.Removed)
        {
            if (raft.Membership.IsMember(node)) changes.Add(new MembershipChange(node, MembershipTarget.Removed, StaysOut: true));
            else if (!raft.Membership.WasRemoved(node)) return new AdminResponse(AdminStatus.NotMember, node);
        }

        foreach (NodeId node in adminRequest.Promoted)
        {
            if (raft.Membership.Find(node) is not { } member) return new AdminResponse(AdminStatus.NotJoined, node);
            if (member.IsVoter) continue;
            if (member.Attributes.HasFlag(MemberAttributes.ReadOnly)) return new AdminResponse(AdminStatus.ReadOnly, node);
            if (raft.IsOutdated(node)) return Outdated(node);
            if (!HasResponded(node)) return new AdminResponse(AdminStatus.NotHeard, node);
            if (!raft.HasCaughtUp(node)) return new AdminResponse(AdminStatus.NotCaughtUp, node);
            changes.Add(new MembershipChange(node, MembershipTarget.Voter));
        }

        if (changes.Count == 0) return Done;
        if (MembershipChanges.Apply(raft.Membership, [.. changes], out Membership next) == MembershipStatus.NoVoterLeft)
            return new AdminResponse(AdminStatus.LastVoter);
        if (!next.IsQuorum(HasResponded)) return new AdminResponse(AdminStatus.NoQuorum);

        // The next leader continues the request. If no current voter remains, this node leads through the change and then transfers leadership.
        if (!adminRequest.Removed.Contains(raft.Id)) return Propose(adminRequest, [.. changes], now);
        if (!services.EndAll(now)) return new AdminResponse(AdminStatus.Busy);
        return HandOver(voter => !adminRequest.Removed.Contains(voter), now) is { } status
            ? new AdminResponse(status)
            : Propose(adminRequest, [.. changes], now);
    }

    private AdminResponse Transfer(NodeId node, TimeSpan now)
    {
        if (node == raft.Id) return Done;
        if (!raft.Membership.IsVoter(node)) return new AdminResponse(raft.Membership.IsMember(node) ? AdminStatus.NotVoter : AdminStatus.NotMember, node);
        if (raft.Membership.IsWitness(node)) return new AdminResponse(AdminStatus.Witness, node);
        if (raft.IsOutdated(node)) return Outdated(node);
        if (raft.ProgressOf(node) is { Counts: false }) return new AdminResponse(AdminStatus.NotCaughtUp, node);
        AdminStatus status = HandOver(voter => voter == node, now) ?? AdminStatus.NotHeard;
        return new AdminResponse(status, status == AdminStatus.Busy ? NodeId.None : node);
    }

    private AdminResponse Outdated(NodeId node) => new(AdminStatus.Outdated, node) { Level = raft.Membership.Level };

    private AdminResponse StepDown(TimeSpan now) =>
        new(IsOnlyDataVoter ? AdminStatus.LastVoter : HandOver(static _ => true, now) ?? AdminStatus.Busy);

    /// <returns>Begun, or Busy while the transfer has to wait, or null if no voter can take over.</returns>
    private AdminStatus? HandOver(Func<NodeId, bool> mayLead, TimeSpan now)
    {
        if (raft.FindSuccessor(voter => mayLead(voter) && HasResponded(voter)) is not { IsNone: false } successor) return null;

        // The first voter to confirm the round need not be the best. A fitter one either confirms it too, or soon counts as unreachable.
        if (raft.HasFitterSuccessor(successor, mayLead) || !services.EndAll(now)) return AdminStatus.Busy;
        return raft.TransferLeadership(successor, now) ? AdminStatus.Begun : null;
    }

    private bool HasResponded(NodeId member) => member == raft.Id || (raft.ProgressOf(member) is { Counts: true } peer && peer.ConfirmedRound >= Round);

    private AdminResponse Propose(AdminRequest adminRequest, MembershipChange[] changes, TimeSpan now)
    {
        Membership before = raft.Membership;
        MembershipStatus status = raft.ChangeMembership(changes, now);
        if (status == MembershipStatus.WouldStop) return new AdminResponse(AdminStatus.NoQuorum);
        Invariant.Holds(status == MembershipStatus.Proposed, "an admin request is validated before it is proposed", status, adminRequest);
        raft.Effects.Events.Add(new ChangeProposed(changes, adminRequest, before));
        return new AdminResponse(AdminStatus.Begun);
    }
}
