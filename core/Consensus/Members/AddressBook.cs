using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>The addresses at which a peer may be reachable.</summary>
/// <param name="Peer">The node.</param>
/// <param name="Addresses">At least one address, as <c>host:port</c>. The first one at which the peer responds is used.</param>
internal sealed record PeerRoute(NodeId Peer, IReadOnlyList<string> Addresses);

/// <summary>
/// Decides which nodes this node keeps links to, and at which addresses (Z11). These are the members, the nodes in its configuration file that have not been
/// removed, and, temporarily, any other node that it has a message for. The address in the log is normally tried first. The other addresses are needed by a
/// node whose log is behind, and which must respond to a leader to catch up.
/// </summary>
/// <param name="raft">The node.</param>
/// <param name="network">The network, which is notified of each change of the routes.</param>
/// <param name="nonMemberRetention">How long a link is kept after its last use, unless the log or the configuration file names the node.</param>
internal sealed class AddressBook(RaftNode raft, INetwork network, TimeSpan nonMemberRetention)
{
    private const int NonMembersMax = 32;

    private readonly List<NonMember> _nonMembers = [];
    private PeerRoute[] _routes = [];
    private Membership? _members;
    private int _peerChanges;
    private TimeSpan _now;

    /// <summary>Returns the first address to try for a peer, or null if there is none.</summary>
    public string? AddressOf(NodeId peer) => Array.Find(_routes, route => route.Peer == peer)?.Addresses[0];

    /// <summary>
    /// Updates the routes from the membership and from the addresses that peers report. Call it once per pass, before that pass's frames are sent.
    /// </summary>
    public void Refresh(TimeSpan now)
    {
        _now = now;
        bool hasExpired = _nonMembers.Count > 0 && _nonMembers[0].Until <= now;
        if (!hasExpired && _members == raft.Membership && _peerChanges == raft.PeerChanges) return;
        while (_nonMembers.Count > 0 && _nonMembers[0].Until <= now) _nonMembers.RemoveAt(0);
        Publish();
    }

    /// <summary>Keeps a link to a node for some time, whether it is a member or not.</summary>
    /// <param name="peer">The node.</param>
    /// <param name="hint">The node's address according to an operator or a peer, or null to keep the previous hint.</param>
    public void Keep(NodeId peer, string? hint = null)
    {
        if (Remember(peer, hint)) Publish();
    }

    /// <summary>Temporarily gives an address that a peer reports as its own priority over all its other addresses.</summary>
    /// <returns>Whether the peer is already connected at that address.</returns>
    public bool TryPreferredAddress(NodeId peer, string address)
    {
        if (Remember(peer, address, isFirst: true)) Publish();
        return network.ConnectedAt(peer) == address;
    }

    /// <returns>Whether the routes change.</returns>
    private bool Remember(NodeId peer, string? hint, bool isFirst = false)
    {
        int at = _nonMembers.FindIndex(nonMember => nonMember.Peer == peer);
        NonMember before = at < 0 ? default : _nonMembers[at];
        hint ??= before.Hint;
        isFirst |= before.IsFirst && hint == before.Hint;
        if (at >= 0 || _nonMembers.Count == NonMembersMax) _nonMembers.RemoveAt(Math.Max(at, 0));
        _nonMembers.Add(new NonMember(peer, hint, isFirst, _now + nonMemberRetention));
        return at < 0 || hint != before.Hint || isFirst != before.IsFirst;
    }

    private void Publish()
    {
        // A removed member still has to be notified of its removal, so its link is kept for a while.
        foreach (ref readonly Member member in _members is null ? [] : _members.Members)
        {
            if (!raft.Membership.IsMember(member.Id)) Remember(member.Id, member.Address);
        }

        (_members, _peerChanges) = (raft.Membership, raft.PeerChanges);
        // A node that has formed a cluster by itself does not connect to the only voter in its configuration file. That voter would mistake it for a former
        // member and stand down (Z6).
        bool isOwnCluster = _members is { IsInitial: false, Members: [var only] } && only.Id == raft.Id;
        IEnumerable<Member> listed = raft.Listed.Members.ToArray().Where(member => !raft.Membership.WasRemoved(member.Id));
        Member[] named = [.. _members.Members, .. listed.Where(member => !(isOwnCluster && raft.Listed.IsAlone(member.Id)))];
        IEnumerable<NodeId> peers = named.Select(member => member.Id).Union(_nonMembers.Select(nonMember => nonMember.Peer));
        _routes = [.. peers.Where(peer => peer != raft.Id).Select(RouteTo).Where(route => route.Addresses.Count > 0)];
        network.SetRoutes(_routes);
    }

    private PeerRoute RouteTo(NodeId peer)
    {
        (_, string? hint, bool isFirst, _) = _nonMembers.Find(nonMember => nonMember.Peer == peer);
        string?[] addresses =
        [
            isFirst ? hint : null, raft.Membership.FindOrDefault(peer).Address, hint, raft.StampOf(peer).Address, raft.Listed.FindOrDefault(peer).Address,
        ];
        return new PeerRoute(peer, [.. addresses.OfType<string>().Distinct()]);
    }

    private readonly record struct NonMember(NodeId Peer, string? Hint, bool IsFirst, TimeSpan Until);
}
