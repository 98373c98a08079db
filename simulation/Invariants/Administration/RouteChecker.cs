using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Invariants.Administration;

/// <summary>
/// Checks a node's routes (Z11). A node looks for a peer at the addresses given by its log, by the peer itself and by its configuration file, in that order.
/// Other addresses, and links to other nodes, last only for a limited time after their last use.
/// </summary>
internal sealed class RouteChecker(RaftNode raft, RaftOptions options, Func<IReadOnlyList<PeerRoute>> routes)
{
    /// <summary>The maximum time for which the address of a non-member is kept.</summary>
    private readonly TimeSpan _nonMemberTime = options.ElectionTimeoutMax * 30;
    private readonly Dictionary<NodeId, TimeSpan> _usedAt = [];
    private readonly HashSet<NodeId> _used = [];
    private readonly bool _mayJoin = raft.Listed.Find(raft.Id) is { IsVoter: false };
    private Membership _lastRecordedMembership = raft.Membership;
    private Membership _members = raft.Membership;
    private IReadOnlyList<PeerRoute>? _routes;
    private int _peerChanges;
    private bool _hasAdminRequest;
    private TimeSpan? _adminRequestAt;

    /// <summary>
    /// Until the first pass at or after this time, a route may appear or disappear although nothing has changed. It is null if no route may do so.
    /// </summary>
    private TimeSpan? _nonMembersUntil;

    /// <summary>Records an admin request or a response to one, which may name any node and any address.</summary>
    public void OnAdminRequest() => _hasAdminRequest = true;

    /// <summary>
    /// Checks that an address enters the log only if it was the leader's first choice for reaching the node, because otherwise the response may have come
    /// through another address.
    /// </summary>
    public void AfterAdminRequest(AdminRequest adminRequest)
    {
        bool hasJoined = !ReferenceEquals(_lastRecordedMembership, raft.Membership)
            && adminRequest.Kind is AdminRequestKind.Join or AdminRequestKind.JoinSelf && adminRequest.Node != raft.Id;
        if (hasJoined && RouteTo(adminRequest.Node)?.Addresses[0] != raft.Membership.FindOrDefault(adminRequest.Node).Address)
            throw Violation(adminRequest.Node, "has not tried the address that it assigns to");
    }

    public void RecordMembershipChange()
    {
        if (ReferenceEquals(_lastRecordedMembership, raft.Membership)) return;
        foreach (ref readonly Member member in _lastRecordedMembership.Members)
        {
            if (!raft.Membership.IsMember(member.Id)) _used.Add(member.Id);
        }

        _lastRecordedMembership = raft.Membership;
    }

    public void OnSent(NodeId target)
    {
        if (raft.Membership.IsMember(target)) return;
        _used.Add(target);
        if (raft.StampOf(target).Address is not null && RouteTo(target) is null) throw Violation(target, "sends without a route to");
    }

    public void OnPass(TimeSpan now)
    {
        RecordMembershipChange();
        if (_mayJoin && !raft.Leader.IsNone) _used.Add(raft.Leader);
        if (_hasAdminRequest) _adminRequestAt = now;
        if (_hasAdminRequest || _used.Count > 0) _nonMembersUntil = now + _nonMemberTime;
        foreach (NodeId peer in _used) _usedAt[peer] = now;
        _used.Clear();
        _hasAdminRequest = false;

        bool hasChanged = !ReferenceEquals(_members, raft.Membership) || _peerChanges != raft.PeerChanges;
        bool isPublished = !ReferenceEquals(_routes, routes());
        if (isPublished || hasChanged || now >= _nonMembersUntil) CheckRoutes(now);
        if (now >= _nonMembersUntil) _nonMembersUntil = null;
        (_members, _routes, _peerChanges) = (raft.Membership, routes(), raft.PeerChanges);
    }

    private void CheckRoutes(TimeSpan now)
    {
        foreach (Member left in _members.Members)
        {
            if (left.Id != raft.Id && left.Address is not null && RouteTo(left.Id) is null) throw Violation(left.Id, "has immediately dropped the route to");
        }

        Member[] named = [.. raft.Membership.Members, .. raft.Listed.Members.ToArray().Where(listed => !raft.Membership.WasRemoved(listed.Id))];
        foreach (NodeId peer in named.Select(member => member.Id).Union(routes().Select(route => route.Peer)))
        {
            // A single-node cluster need not look for the founder of another cluster.
            if (raft.IsAlone && raft.Listed.IsAlone(peer) && !raft.Membership.IsMember(peer)) continue;
            IReadOnlyList<string> actual = RouteTo(peer)?.Addresses ?? [];
            string?[] addresses = [raft.Membership.FindOrDefault(peer).Address, raft.StampOf(peer).Address, raft.Listed.FindOrDefault(peer).Address];
            string[] due = peer != raft.Id && named.Any(member => member.Id == peer) ? [.. addresses.OfType<string>().Distinct()] : [];
            bool isNonMember = peer != raft.Id
                && (now - _adminRequestAt < _nonMemberTime || (_usedAt.TryGetValue(peer, out TimeSpan at) && now - at < _nonMemberTime));
            if (isNonMember ? due.Except(actual).Any() : !actual.SequenceEqual(due))
                throw Violation(peer, $"uses the addresses '{string.Join(' ', actual)}' instead of '{string.Join(' ', due)}' for");
        }
    }

    private PeerRoute? RouteTo(NodeId peer) => routes().FirstOrDefault(route => route.Peer == peer);

    private ViolationException Violation(NodeId peer, string what) => new($"OPR {raft.Id} {what} {peer}; the members are {raft.Membership}");
}
