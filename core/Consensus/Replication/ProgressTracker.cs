using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Replication;

/// <summary>
/// A leader's progress records for the other members, and the values that a quorum of them has reached. The leader keeps a removed member's record until it has
/// sent that node the commit of its removal, or the node has long been silent. A node that does not know of its removal would campaign.
/// </summary>
internal sealed class ProgressTracker(NodeId self, RaftOptions options)
{
    /// <summary>For this many periods of <see cref="RaftOptions.ElectionTimeoutMax"/>, a leader tries to tell a silent node that it has been removed.</summary>
    private const int RemovalNoticeTimeouts = 10;

    private PeerProgress[] _peers = [];

    /// <summary>The other members in id order, followed by the removed members that are still tracked.</summary>
    public ReadOnlySpan<PeerProgress> Peers => _peers;

    /// <summary>The combined pin of all followers, which keeps everything that any of them needs.</summary>
    public SyncPin Pin
    {
        get
        {
            SyncPin pin = SyncPin.None;
            foreach (PeerProgress peer in _peers) pin = pin.Join(peer.Pin);
            return pin;
        }
    }

    public PeerProgress? Find(NodeId id)
    {
        foreach (PeerProgress peer in _peers)
        {
            if (peer.Id == id) return peer;
        }

        return null;
    }

    /// <summary>Updates the records after a membership change.</summary>
    /// <param name="membership">The new configuration.</param>
    /// <param name="membershipIndex">The log index of that configuration.</param>
    /// <param name="lastIndex">The last index of the log. Probing of a new follower starts there.</param>
    /// <param name="round">The latest confirmation round that has been started.</param>
    /// <param name="keepsDeparted">Whether this node leads, and so must tell removed members of their removal.</param>
    /// <param name="now">The current time.</param>
    public void Update(Membership membership, long membershipIndex, long lastIndex, long round, bool keepsDeparted, TimeSpan now)
    {
        var peers = new List<PeerProgress>(membership.Members.Length);
        foreach (ref readonly Member member in membership.Members)
        {
            if (member.Id == self) continue;
            PeerProgress? known = Find(member.Id);
            if (known is null || known.LeavesAt > 0 || (!known.KnownAs.IsNone && known.KnownAs != member.Identity))
            {
                known = new PeerProgress(member.Id, options) { FirstRound = round + 1 };
                known.Reset(lastIndex + 1, now);
            }

            // Identify clears IsReplaced, so it is called only for a new directory. An unrelated membership change must not make a wiped follower count again.
            if (known.KnownAs != member.Identity) known.Identify(known.KnownAs = member.Identity);
            known.IsWitness = member.IsWitness;
            peers.Add(known);
        }

        foreach (PeerProgress peer in _peers)
        {
            if (!keepsDeparted || membership.IsMember(peer.Id)) continue;
            if (peer.LeavesAt == 0) peer.LeavesAt = membershipIndex;
            peers.Add(peer);
        }

        _peers = [.. peers];
    }

    /// <summary>Whether a voter can be expected to acknowledge entries. A new leader assumes that for its first election timeout.</summary>
    public bool IsAlive(NodeId voter, TimeSpan now) =>
        voter == self || (Find(voter) is { Counts: true } peer && now - peer.LastContact < options.ElectionTimeoutMax);

    /// <summary>
    /// Whether a follower has actually sent something to this leader within an election timeout. Unlike <see cref="IsAlive"/>, it makes no assumption for a new
    /// leader.
    /// </summary>
    public bool IsResponding(PeerProgress peer, TimeSpan now) => now - peer.HeardAt < options.ElectionTimeoutMax;

    /// <summary>Drops the records of removed members that have been sent the commit of their removal, or have long been silent.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="keepsWitnesses">
    /// Whether to keep the records of witnesses, because messages have yet to be encoded, and those to a witness must omit their data.
    /// </param>
    public void RemoveDeparted(TimeSpan now, bool keepsWitnesses = false)
    {
        int kept = 0;
        foreach (PeerProgress peer in _peers)
        {
            if (!HasDeparted(peer, now) || (keepsWitnesses && peer.IsWitness)) _peers[kept++] = peer;
        }

        if (kept < _peers.Length) Array.Resize(ref _peers, kept);
    }

    /// <summary>Returns the highest index that a quorum holds durably.</summary>
    /// <param name="membership">The configuration that defines the quorum.</param>
    /// <param name="own">The index that counts for this node.</param>
    public long MatchedByQuorum(Membership membership, long own) => ReachedByQuorum(membership, own, static peer => peer.CountedMatch);

    /// <summary>Returns the highest index that a quorum holds durably, without counting witnesses.</summary>
    public long MatchedByServers(Membership membership, long own) => ReachedByQuorum(membership, own, static peer => peer.IsWitness ? 0 : peer.CountedMatch);

    /// <summary>Returns the latest round that a quorum has confirmed.</summary>
    public long ConfirmedByQuorum(Membership membership, long own) => ReachedByQuorum(membership, own, static peer => peer.ConfirmedRound);

    /// <summary>Whether this node and one peer are a quorum by themselves.</summary>
    public bool IsQuorumWith(NodeId peer, Membership membership) =>
        membership.ReachedByQuorum((Self: self, Peer: peer), static (pair, voter) => voter == pair.Self || voter == pair.Peer ? 1 : 0) == 1;

    /// <summary>
    /// Returns the latest time since which a quorum, including this node, has been heard from. A recovering follower does not count. A leader whose quorum
    /// depends on such followers must step down, or no node would ever ask the members which data is left.
    /// </summary>
    public TimeSpan QuorumContact(Membership membership, TimeSpan now) =>
        new(ReachedByQuorum(membership, now.Ticks, static peer => peer.Counts ? peer.LastContact.Ticks : 0));

    /// <summary>Whether any responding follower has a match index below the given index.</summary>
    public bool IsAnyBehind(long index, TimeSpan now)
    {
        foreach (PeerProgress peer in _peers)
        {
            if (peer.Match < index && IsResponding(peer, now)) return true;
        }

        return false;
    }

    /// <summary>Called at the end of every pass of a leader.</summary>
    public void CheckInvariants(Membership membership, long lastIndex)
    {
        foreach (PeerProgress peer in _peers)
        {
            Invariant.Holds(peer.Id != self, "a leader is not its own peer");
            Invariant.Holds(peer.LeavesAt > 0 != membership.IsMember(peer.Id), "a peer is a member or has left", peer.Id, peer.LeavesAt);
            peer.CheckInvariants(lastIndex);
        }
    }

    private bool HasDeparted(PeerProgress peer, TimeSpan now) =>
        peer.LeavesAt > 0 && (peer.CommitSent >= peer.LeavesAt || now - peer.LastContact >= options.ElectionTimeoutMax * RemovalNoticeTimeouts);

    private long ReachedByQuorum(Membership membership, long own, Func<PeerProgress, long> valueOf) =>
        membership.ReachedByQuorum(
            (Tracker: this, Own: own, ValueOf: valueOf),
            static (state, voter) => state.Tracker.ValueOf(voter, state.Own, state.ValueOf));

    private long ValueOf(NodeId voter, long own, Func<PeerProgress, long> valueOf) =>
        voter == self ? own : Find(voter) is { } peer ? valueOf(peer) : 0;
}
