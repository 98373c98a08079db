using System.ComponentModel;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>Where a peer may be.</summary>
/// <param name="Peer">The node.</param>
/// <param name="Addresses">As <c>host:port</c>, one at least. The first at which that node answers is used.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PeerRoute(NodeId Peer, IReadOnlyList<string> Addresses);

/// <summary>
/// Decides which nodes this one keeps links to, and at which addresses (Z11): the members, the nodes of its file that have not been removed, and for some time
/// any other node that it has something to say to. The log's address comes first. The others are for a node whose log is behind, and which must answer a
/// leader to catch up.
/// </summary>
/// <param name="raft">The node.</param>
/// <param name="network">Told of each change.</param>
/// <param name="guestTime">How long a link is kept after its last use, unless log or file name the node.</param>
internal sealed class AddressBook(RaftNode raft, INetwork network, TimeSpan guestTime)
{
    private const int GuestsMax = 32;

    private readonly List<Guest> _guests = [];
    private PeerRoute[] _routes = [];
    private Membership? _members;
    private int _peerChanges;
    private TimeSpan _now;

    /// <summary>Where a peer is looked for first; null: nowhere.</summary>
    public string? AddressOf(NodeId peer) => Array.Find(_routes, route => route.Peer == peer)?.Addresses[0];

    /// <summary>Follows the members, and what peers say of themselves. Once in each pass, before its frames leave.</summary>
    public void Refresh(TimeSpan now)
    {
        _now = now;
        bool hasExpired = _guests.Count > 0 && _guests[0].Until <= now;
        if (!hasExpired && _members == raft.Membership && _peerChanges == raft.PeerChanges) return;
        while (_guests.Count > 0 && _guests[0].Until <= now) _guests.RemoveAt(0);
        Publish();
    }

    /// <summary>Keeps a link to a node for some time, whether it is a member or not.</summary>
    /// <param name="peer">The node.</param>
    /// <param name="hint">Where an operator or a peer says that it is; null: as before.</param>
    public void Keep(NodeId peer, string? hint = null)
    {
        if (Remember(peer, hint)) Publish();
    }

    /// <summary>Tries an address that a peer gives as its own before all others, for some time.</summary>
    /// <returns>Whether the peer is connected there by now.</returns>
    public bool Try(NodeId peer, string address)
    {
        if (Remember(peer, address, isFirst: true)) Publish();
        return network.ConnectedAt(peer) == address;
    }

    /// <returns>Whether the routes change.</returns>
    private bool Remember(NodeId peer, string? hint, bool isFirst = false)
    {
        int at = _guests.FindIndex(guest => guest.Peer == peer);
        Guest before = at < 0 ? default : _guests[at];
        hint ??= before.Hint;
        isFirst |= before.IsFirst && hint == before.Hint;
        if (at >= 0 || _guests.Count == GuestsMax) _guests.RemoveAt(Math.Max(at, 0));
        _guests.Add(new Guest(peer, hint, isFirst, _now + guestTime));
        return at < 0 || hint != before.Hint || isFirst != before.IsFirst;
    }

    private void Publish()
    {
        // A member that leaves has yet to be told so.
        foreach (ref readonly Member member in _members is null ? [] : _members.Members)
        {
            if (!raft.Membership.IsMember(member.Id)) Remember(member.Id, member.Address);
        }

        (_members, _peerChanges) = (raft.Membership, raft.PeerChanges);
        // A node that has formed a cluster by itself leaves the only voter of its file alone, which would take it for a former member and stand down (Z6).
        bool isOwnCluster = _members is { IsInitial: false, Members: [var only] } && only.Id == raft.Id;
        IEnumerable<Member> listed = raft.Listed.Members.ToArray().Where(member => !raft.Membership.WasRemoved(member.Id));
        Member[] named = [.. _members.Members, .. listed.Where(member => !(isOwnCluster && raft.Listed.IsAlone(member.Id)))];
        IEnumerable<NodeId> peers = named.Select(member => member.Id).Union(_guests.Select(guest => guest.Peer));
        _routes = [.. peers.Where(peer => peer != raft.Id).Select(RouteTo).Where(route => route.Addresses.Count > 0)];
        network.SetRoutes(_routes);
    }

    private PeerRoute RouteTo(NodeId peer)
    {
        (_, string? hint, bool isFirst, _) = _guests.Find(guest => guest.Peer == peer);
        string?[] addresses = [isFirst ? hint : null, raft.Membership.Named(peer).Address, hint, raft.SaidBy(peer).Address, raft.Listed.Named(peer).Address];
        return new PeerRoute(peer, [.. addresses.OfType<string>().Distinct()]);
    }

    private readonly record struct Guest(NodeId Peer, string? Hint, bool IsFirst, TimeSpan Until);
}
