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
        (AdminRequest adminRequest, AdminResponse adminResponse) = (request.Order, response.Answer);
        bool hasActed = !ReferenceEquals(raft.Membership, _members) || raft.TransferTarget != _transferTarget;
        if (hasActed != (adminResponse.Status == AdminStatus.Begun)) return hasActed ? "although it has acted" : "although it has not acted";
        if (response.Id != request.Id || (response.Token == 0) != (adminResponse.IsFinal || !raft.IsLeader)) return "with a wrong request ID or token";
        if (!raft.IsLeader)
            return adminResponse.Status == AdminStatus.NoLeader && adminResponse.Node == (raft.ProtectsLeader() ? raft.Leader : NodeId.None)
                ? null
                : "although it is not the leader";

        bool isKnown = _served.Remove(request.Token, out Served? served) && served.Term == raft.Term
            && (adminResponse.Status != AdminStatus.Expired || response.Token - request.Token < TokensKept);
        if (!isKnown || served is null) served = new Served(raft.Term, raft.Round);
        if (!adminResponse.IsFinal && !_served.TryAdd(response.Token, served)) return "and issues a token twice";
        (long membersIndex, served.MembersIndex) = (served.MembersIndex, raft.MembershipIndex);
        if (!isKnown) return adminResponse.Status == (request.Token == 0 ? AdminStatus.Confirming : AdminStatus.Expired) ? null : "without a valid token";

        if (reported.Exists(happened => happened is AdminRequestHandled) != (adminResponse.Status != served.Status))
            return "and reports that twice, or not at all";
        served.Status = adminResponse.Status;
        if (!Majorities.Agree(_members, member => HasConfirmed(member.Id, served)))
            return adminResponse.Status == AdminStatus.Confirming ? null : "before a quorum has confirmed it";
        if (_isBusy || membersIndex != _membersIndex) return adminResponse.Status == AdminStatus.Busy ? null : "during or after another change";

        if (adminResponse.Status == AdminStatus.Unchecked)
            return request.IsChecked && _members.Find(adminResponse.Node) is not null ? "although a member has checked it" : null;

        // AdministratorChecker checks whether the caller is correctly rejected.
        if (adminResponse.Status is AdminStatus.Unauthenticated or AdminStatus.Denied)
            return request.Caller == default ? "although the request has no caller" : null;
        if (adminResponse.Status == AdminStatus.Busy && (IsBehind() || (request.IsChecked && request.Caller == default))) return null;

        // An admin request that takes leadership away waits for the leader services.
        if (HasLeaderServices() && EndsLeadership(adminRequest))
        {
            if (adminResponse.Status == AdminStatus.Busy) return null;
            if (adminResponse.Status == AdminStatus.Begun) return "while its leader services are running";
        }

        // An admin request that lets the leader choose its successor may wait for a voter that is alive, but has yet to confirm the round.
        bool mayAwaitVoter = adminRequest.Kind != AdminRequestKind.Transfer && EndsLeadership(adminRequest)
            && OtherServers().Any(other => !IsInContact(other, served) && ChangeChecker.IsAlive(raft, options, other, now));
        if (adminResponse.Status == AdminStatus.Busy && mayAwaitVoter) return null;

        bool isOfOther = adminRequest.Kind is AdminRequestKind.Join or AdminRequestKind.JoinSelf && adminRequest.Node != raft.Id;
        bool isRejected = isOfOther && adminRequest.Kind == AdminRequestKind.JoinSelf && adminResponse.IsFinal && adminResponse.Status != AdminStatus.Done;
        if (reported.Exists(happened => happened is JoinFailed) != isRejected) return "and does not report correctly whether a join has failed";
        if (_probe.Target != (isOfOther && adminResponse.Status == AdminStatus.NotHeard ? adminRequest.Node : NodeId.None))
            return $"and probes {_probe.Target}";
        if (!_probe.Target.IsNone) served.ProbeId = _probe.Id;
        return IsResponseCorrect(adminRequest, adminResponse, served, now) ? null : "which is incorrect";
    }

    private bool IsResponseCorrect(AdminRequest adminRequest, AdminResponse adminResponse, Served served, TimeSpan now)
    {
        NodeId node = adminResponse.Node;
        bool IsThere(NodeId voter) => IsInContact(voter, served) && ChangeChecker.IsAlive(raft, options, voter, now);
        return (adminResponse.Status, adminRequest.Kind) switch
        {
            (AdminStatus.Begun, _) => IsStartedActionCorrect(adminRequest, served),
            (AdminStatus.Done, AdminRequestKind.Transfer) => adminRequest.Node == raft.Id,
            (AdminStatus.Done, AdminRequestKind.StepDown) => adminRequest.Node != raft.Id,
            (AdminStatus.Done, AdminRequestKind.Change) =>
                adminRequest.Promoted.ToArray().All(_members.IsVoter) && adminRequest.Removed.ToArray().All(_members.WasRemoved),
            (AdminStatus.Done, _) =>
                _members.Find(adminRequest.Node) is { } member
                    && (adminRequest.Address is null ? IsInContact(member.Id, served) : member.Address == adminRequest.Address),
            (AdminStatus.Busy, not AdminRequestKind.Change) =>
                adminRequest.Node == raft.Id && OtherServers().Any() && !OtherServers().Any(other => IsInContact(other, served)),
            (AdminStatus.NotHeard, AdminRequestKind.Change or AdminRequestKind.Transfer) => _members.IsMember(node) && !IsInContact(node, served),
            (AdminStatus.NotHeard, _) => adminRequest.Address is null || served.Reached.Address is null || served.Reached.Address == adminRequest.Address,
            (AdminStatus.NotCaughtUp, AdminRequestKind.Transfer) => raft.ProgressOf(node) is { Counts: false },
            (AdminStatus.NotCaughtUp, _) => !_members.IsVoter(node) && ChangeChecker.Lags(raft, options, node),
            (AdminStatus.NoQuorum, _) =>
                !ChangeChecker.IsMajority(VotersAfter(adminRequest), IsThere) || !Majorities.Agree(_members, voter => IsThere(voter.Id)),
            (AdminStatus.NotJoined, _) => adminRequest.Promoted.Contains(node) && !_members.IsMember(node),
            (AdminStatus.NotMember, _) => !_members.IsMember(node) && (adminRequest.Kind == AdminRequestKind.Transfer || !_members.WasRemoved(node)),
            (AdminStatus.NotVoter, _) => _members.IsMember(node) && !_members.IsVoter(node),
            (AdminStatus.ReadOnly, _) => _members.FindOrDefault(node).Attributes.HasFlag(MemberAttributes.ReadOnly),
            (AdminStatus.Outdated, _) => adminResponse.Level == _members.Level && raft.StampOf(node).Incarnation.Level < adminResponse.Level,
            (AdminStatus.Witness, _) => _members.IsWitness(node),
            (AdminStatus.WasRemoved, AdminRequestKind.JoinSelf) => _members.WasRemoved(node),
            (AdminStatus.LastVoter, AdminRequestKind.Change) =>
                VotersAfter(adminRequest) is var left && (left.Length == 0 || ChangeChecker.IsMajority(left, _members.IsWitness)),
            (AdminStatus.LastVoter, _) => !OtherServers().Any(),
            (AdminStatus.NumberTaken, _) => _members.Find(node) is { } taken && taken.Address != adminRequest.Address
                && (adminRequest.Kind == AdminRequestKind.JoinSelf || served.Reached != (adminRequest.Address, taken.Identity)),
            (AdminStatus.AddressTaken, _) => _members.FindOrDefault(node).Address is { } address && address == adminResponse.Address,
            (AdminStatus.OtherAddress, _) =>
                !_members.IsMember(node) && adminResponse.Address == served.Reached.Address && adminResponse.Address != adminRequest.Address,
            _ => false,
        };
    }

    /// <summary>
    /// Returns true if the action that the leader started is correct for the request. Leadership goes only to a voter that has responded since the request
    /// arrived, and a change must leave a majority of such voters.
    /// </summary>
    private bool IsStartedActionCorrect(AdminRequest adminRequest, Served served)
    {
        NodeId target = raft.TransferTarget;
        if (!target.IsNone && !IsInContact(target, served)) return false;
        if (adminRequest.Kind == AdminRequestKind.Transfer) return target == adminRequest.Node;
        if (adminRequest.Kind == AdminRequestKind.Change)
        {
            NodeId[] removed = adminRequest.Removed.ToArray();
            bool handsOver = removed.Contains(raft.Id) && OtherServers().Except(removed).Any(other => IsInContact(other, served));
            return handsOver != target.IsNone && !removed.Contains(target) && removed.All(node => _members.IsMember(node) || _members.WasRemoved(node))
                && adminRequest.Promoted.ToArray().All(node => _members.IsVoter(node) || IsInContact(node, served))
                && ChangeChecker.IsMajority(VotersAfter(adminRequest), voter => IsInContact(voter, served))
                && (handsOver || raft.Membership.Voters.SequenceEqual(VotersAfter(adminRequest)));
        }

        if (adminRequest.Kind == AdminRequestKind.StepDown || (adminRequest.Node == raft.Id && OtherServers().Any()))
            return adminRequest.Node == raft.Id && !target.IsNone;
        Member? known = _members.Find(adminRequest.Node);
        if (raft.Membership.Find(adminRequest.Node) is not { } joined || joined.IsVoter != _members.IsVoter(adminRequest.Node)) return false;
        if (adminRequest.Kind == AdminRequestKind.JoinSelf && (known is not null || _members.WasRemoved(adminRequest.Node))) return false;
        return joined.Address == (adminRequest.Address ?? joined.Address) && !_members.Members.ToArray().Any(member => member.Address == joined.Address)
            && (adminRequest.Node == raft.Id || served.Reached == (joined.Address, known?.Identity ?? served.Reached.Directory));
    }

    private bool EndsLeadership(AdminRequest adminRequest) => adminRequest.Kind switch
    {
        AdminRequestKind.Transfer => adminRequest.Node != raft.Id,
        AdminRequestKind.Change => adminRequest.Removed.Contains(raft.Id),
        _ => adminRequest.Node == raft.Id && OtherServers().Any(),
    };

    private IEnumerable<NodeId> OtherServers() => _members.Voters.ToArray().Where(voter => voter != raft.Id && !_members.IsWitness(voter));

    private NodeId[] VotersAfter(AdminRequest adminRequest) =>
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

        public AdminStatus Status { get; set; } = AdminStatus.Confirming;

        public ulong? ProbeId { get; set; }

        /// <summary>The address and directory that the joining node last reported.</summary>
        public (string? Address, NodeIdentity Directory) Reached { get; set; }
    }
}
