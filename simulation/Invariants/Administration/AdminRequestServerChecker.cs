using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Members;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// Checks the node that responds to admin requests. Each response must be true when it is sent, even one that only says to wait. A leader's non-final
/// response contains a token, which the requester sends back when it asks again, and which is valid only once. A leader decides only after a quorum
/// has confirmed its leadership since the request arrived, and acts if and only if its response says so (Z12).
/// </summary>
internal sealed class AdminRequestServerChecker(RaftNode raft, RaftOptions options)
{
    /// <summary>The minimum number of newer tokens that must be issued before a token expires.</summary>
    private const ulong TokensKept = 16;

    private readonly Dictionary<ulong, Served> _served = [];
    private Membership _members = raft.Membership;
    private long _membersIndex;
    private bool _isBusy;
    private NodeId _transferTarget;
    private OrderResponse? _response;
    private (NodeId Target, ulong Id) _probe;

    /// <summary>Returns whether the node has yet to apply an entry of its term.</summary>
    public Func<bool> IsBehind { get; init; } = static () => false;

    /// <summary>Whether the node's host is running its leader services, or is still waiting for them to stop.</summary>
    public Func<bool> HasLeaderServices { get; init; } = static () => false;

    public void BeforeRequest()
    {
        (_members, _membersIndex, _transferTarget) = (raft.Membership, raft.MembershipIndex, raft.TransferTarget);
        _isBusy = ChangeChecker.FindObstacle(raft) is not null;
        (_response, _probe) = (null, default);
    }

    public void OnSent(in OrderResponse response) => _response = response;

    public void OnSent(NodeId target, in JoinProbe probe) => _probe = (target, probe.Id);

    public void OnProbe(in JoinProbe probe, NodeIdentity directory)
    {
        foreach (Served served in _served.Values)
        {
            if (served.ProbeId == probe.Id && probe.Address is not null) served.Reached = (probe.Address, directory);
        }
    }

    public void OnRequest(in OrderRequest request, List<NodeEvent> reported, TimeSpan now)
    {
        if (_response is not { } response) throw new ViolationException($"OPR {raft.Id} does not respond to {request.Order}");
        if (FindResponseError(request, response, reported, now) is { } wrong)
            throw new ViolationException($"OPR {raft.Id} responds to {request.Order} with {response.Answer}, {wrong}; the members were {_members}");
    }

    private string? FindResponseError(in OrderRequest request, in OrderResponse response, List<NodeEvent> reported, TimeSpan now)
    {
        (MemberOrder adminRequest, OrderAnswer adminResponse) = (request.Order, response.Answer);
        bool hasActed = !ReferenceEquals(raft.Membership, _members) || raft.TransferTarget != _transferTarget;
        if (hasActed != (adminResponse.Status == OrderStatus.Begun)) return hasActed ? "although it has acted" : "although it has not acted";
        if (response.Id != request.Id || (response.Token == 0) != (adminResponse.IsFinal || !raft.IsLeader)) return "with a wrong request ID or token";
        if (!raft.IsLeader)
            return adminResponse.Status == OrderStatus.NoLeader && adminResponse.Node == (raft.ProtectsLeader() ? raft.Leader : NodeId.None)
                ? null
                : "although it is not the leader";

        bool isKnown = _served.Remove(request.Token, out Served? served) && served.Term == raft.Term
            && (adminResponse.Status != OrderStatus.Expired || response.Token - request.Token < TokensKept);
        if (!isKnown || served is null) served = new Served(raft.Term, raft.Round);
        if (!adminResponse.IsFinal && !_served.TryAdd(response.Token, served)) return "and issues a token twice";
        (long membersIndex, served.MembersIndex) = (served.MembersIndex, raft.MembershipIndex);
        if (!isKnown) return adminResponse.Status == (request.Token == 0 ? OrderStatus.Confirming : OrderStatus.Expired) ? null : "without a valid token";

        if (reported.Exists(happened => happened is OrderAnswered) != (adminResponse.Status != served.Status)) return "and reports that twice, or not at all";
        served.Status = adminResponse.Status;
        if (!Majorities.Agree(_members, member => HasConfirmed(member.Id, served)))
            return adminResponse.Status == OrderStatus.Confirming ? null : "before a quorum has confirmed it";
        if (_isBusy || membersIndex != _membersIndex) return adminResponse.Status == OrderStatus.Busy ? null : "during or after another change";

        if (adminResponse.Status == OrderStatus.Unchecked)
            return request.IsChecked && _members.Find(adminResponse.Node) is not null ? "although a member has checked it" : null;

        // AdministratorChecker checks whether the caller is correctly rejected.
        if (adminResponse.Status is OrderStatus.Unauthenticated or OrderStatus.Denied)
            return request.Caller == default ? "although the request has no caller" : null;
        if (adminResponse.Status == OrderStatus.Busy && (IsBehind() || (request.IsChecked && request.Caller == default))) return null;

        // An admin request that takes leadership away waits for the leader services.
        if (HasLeaderServices() && EndsLeadership(adminRequest))
        {
            if (adminResponse.Status == OrderStatus.Busy) return null;
            if (adminResponse.Status == OrderStatus.Begun) return "while its leader services are running";
        }

        // An admin request that lets the leader choose its successor may wait for a voter that is alive, but has yet to confirm the round.
        bool mayAwaitVoter = adminRequest.Kind != OrderKind.Transfer && EndsLeadership(adminRequest)
            && OtherServers().Any(other => !IsInContact(other, served) && ChangeChecker.IsAlive(raft, options, other, now));
        if (adminResponse.Status == OrderStatus.Busy && mayAwaitVoter) return null;

        bool isOfOther = adminRequest.Kind is OrderKind.Join or OrderKind.JoinSelf && adminRequest.Node != raft.Id;
        bool isRejected = isOfOther && adminRequest.Kind == OrderKind.JoinSelf && adminResponse.IsFinal && adminResponse.Status != OrderStatus.Done;
        if (reported.Exists(happened => happened is JoinFailed) != isRejected) return "and does not report correctly whether a join has failed";
        if (_probe.Target != (isOfOther && adminResponse.Status == OrderStatus.NotHeard ? adminRequest.Node : NodeId.None))
            return $"and probes {_probe.Target}";
        if (!_probe.Target.IsNone) served.ProbeId = _probe.Id;
        return IsResponseCorrect(adminRequest, adminResponse, served, now) ? null : "which is incorrect";
    }

    private bool IsResponseCorrect(MemberOrder adminRequest, OrderAnswer adminResponse, Served served, TimeSpan now)
    {
        NodeId node = adminResponse.Node;
        bool IsThere(NodeId voter) => IsInContact(voter, served) && ChangeChecker.IsAlive(raft, options, voter, now);
        return (adminResponse.Status, adminRequest.Kind) switch
        {
            (OrderStatus.Begun, _) => IsStartedActionCorrect(adminRequest, served),
            (OrderStatus.Done, OrderKind.Transfer) => adminRequest.Node == raft.Id,
            (OrderStatus.Done, OrderKind.StepDown) => adminRequest.Node != raft.Id,
            (OrderStatus.Done, OrderKind.Change) =>
                adminRequest.Promoted.ToArray().All(_members.IsVoter) && adminRequest.Removed.ToArray().All(_members.WasRemoved),
            (OrderStatus.Done, _) =>
                _members.Find(adminRequest.Node) is { } member
                    && (adminRequest.Address is null ? IsInContact(member.Id, served) : member.Address == adminRequest.Address),
            (OrderStatus.Busy, not OrderKind.Change) =>
                adminRequest.Node == raft.Id && OtherServers().Any() && !OtherServers().Any(other => IsInContact(other, served)),
            (OrderStatus.NotHeard, OrderKind.Change or OrderKind.Transfer) => _members.IsMember(node) && !IsInContact(node, served),
            (OrderStatus.NotHeard, _) => adminRequest.Address is null || served.Reached.Address is null || served.Reached.Address == adminRequest.Address,
            (OrderStatus.NotCaughtUp, OrderKind.Transfer) => raft.ProgressOf(node) is { Counts: false },
            (OrderStatus.NotCaughtUp, _) => !_members.IsVoter(node) && ChangeChecker.Lags(raft, options, node),
            (OrderStatus.NoQuorum, _) =>
                !ChangeChecker.IsMajority(VotersAfter(adminRequest), IsThere) || !Majorities.Agree(_members, voter => IsThere(voter.Id)),
            (OrderStatus.NotJoined, _) => adminRequest.Promoted.Contains(node) && !_members.IsMember(node),
            (OrderStatus.NotMember, _) => !_members.IsMember(node) && (adminRequest.Kind == OrderKind.Transfer || !_members.WasRemoved(node)),
            (OrderStatus.NotVoter, _) => _members.IsMember(node) && !_members.IsVoter(node),
            (OrderStatus.ReadOnly, _) => _members.FindOrDefault(node).Attributes.HasFlag(MemberAttributes.ReadOnly),
            (OrderStatus.Outdated, _) => adminResponse.Level == _members.Level && raft.StampOf(node).Incarnation.Level < adminResponse.Level,
            (OrderStatus.Witness, _) => _members.IsWitness(node),
            (OrderStatus.WasRemoved, OrderKind.JoinSelf) => _members.WasRemoved(node),
            (OrderStatus.LastVoter, OrderKind.Change) =>
                VotersAfter(adminRequest) is var left && (left.Length == 0 || ChangeChecker.IsMajority(left, _members.IsWitness)),
            (OrderStatus.LastVoter, _) => !OtherServers().Any(),
            (OrderStatus.NumberTaken, _) => _members.Find(node) is { } taken && taken.Address != adminRequest.Address
                && (adminRequest.Kind == OrderKind.JoinSelf || served.Reached != (adminRequest.Address, taken.Identity)),
            (OrderStatus.AddressTaken, _) => _members.FindOrDefault(node).Address is { } address && address == adminResponse.Address,
            (OrderStatus.OtherAddress, _) =>
                !_members.IsMember(node) && adminResponse.Address == served.Reached.Address && adminResponse.Address != adminRequest.Address,
            _ => false,
        };
    }

    /// <summary>
    /// Returns true if the action that the leader started is correct for the request. Leadership goes only to a voter that has responded since the request
    /// arrived, and a change must leave a majority of such voters.
    /// </summary>
    private bool IsStartedActionCorrect(MemberOrder adminRequest, Served served)
    {
        NodeId target = raft.TransferTarget;
        if (!target.IsNone && !IsInContact(target, served)) return false;
        if (adminRequest.Kind == OrderKind.Transfer) return target == adminRequest.Node;
        if (adminRequest.Kind == OrderKind.Change)
        {
            NodeId[] removed = adminRequest.Removed.ToArray();
            bool handsOver = removed.Contains(raft.Id) && OtherServers().Except(removed).Any(other => IsInContact(other, served));
            return handsOver != target.IsNone && !removed.Contains(target) && removed.All(node => _members.IsMember(node) || _members.WasRemoved(node))
                && adminRequest.Promoted.ToArray().All(node => _members.IsVoter(node) || IsInContact(node, served))
                && ChangeChecker.IsMajority(VotersAfter(adminRequest), voter => IsInContact(voter, served))
                && (handsOver || raft.Membership.Voters.SequenceEqual(VotersAfter(adminRequest)));
        }

        if (adminRequest.Kind == OrderKind.StepDown || (adminRequest.Node == raft.Id && OtherServers().Any()))
            return adminRequest.Node == raft.Id && !target.IsNone;
        Member? known = _members.Find(adminRequest.Node);
        if (raft.Membership.Find(adminRequest.Node) is not { } joined || joined.IsVoter != _members.IsVoter(adminRequest.Node)) return false;
        if (adminRequest.Kind == OrderKind.JoinSelf && (known is not null || _members.WasRemoved(adminRequest.Node))) return false;
        return joined.Address == (adminRequest.Address ?? joined.Address) && !_members.Members.ToArray().Any(member => member.Address == joined.Address)
            && (adminRequest.Node == raft.Id || served.Reached == (joined.Address, known?.Identity ?? served.Reached.Directory));
    }

    private bool EndsLeadership(MemberOrder adminRequest) => adminRequest.Kind switch
    {
        OrderKind.Transfer => adminRequest.Node != raft.Id,
        OrderKind.Change => adminRequest.Removed.Contains(raft.Id),
        _ => adminRequest.Node == raft.Id && OtherServers().Any(),
    };

    private IEnumerable<NodeId> OtherServers() => _members.Voters.ToArray().Where(voter => voter != raft.Id && !_members.IsWitness(voter));

    private NodeId[] VotersAfter(MemberOrder adminRequest) =>
        [.. _members.Voters.ToArray().Union(adminRequest.Promoted.ToArray()).Except(adminRequest.Removed.ToArray()).Order()];

    private bool HasConfirmed(NodeId member, Served served) => (member == raft.Id ? raft.Round : raft.ProgressOf(member)?.ConfirmedRound) > served.RoundBefore;

    private bool IsInContact(NodeId member, Served served) =>
        member == raft.Id || (raft.ProgressOf(member) is { Counts: true } && HasConfirmed(member, served));

    /// <summary>The state of an admin request that the leader is serving, which is kept from one token to the next.</summary>
    /// <param name="Term">The term in which the admin request arrived.</param>
    /// <param name="RoundBefore">The last round that had been started when the request arrived.</param>
    private sealed record Served(long Term, long RoundBefore)
    {
        /// <summary>The index of the membership entry when the last token was issued.</summary>
        public long MembersIndex { get; set; }

        public OrderStatus Status { get; set; } = OrderStatus.Confirming;

        public ulong? ProbeId { get; set; }

        /// <summary>The address and directory that the joining node last reported.</summary>
        public (string? Address, NodeIdentity Directory) Reached { get; set; }
    }
}
