using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Orders;

/// <summary>
/// Replaces a member whose node has responded at its address with an empty directory for a long time (Z15). One membership change makes the member a learner on
/// the new directory and, if it was a voter, marks it as <see cref="MemberAttributes.Replacing"/>. Any leader that finds this mark restores the vote once the
/// learner has caught up, regardless of its own setting. Each new leader restarts the timer.
/// </summary>
internal sealed class EmptyMemberReplacer(RaftNode raft, RaftOptions options, INetwork network)
{
    private readonly List<Sighting> _sightings = [];

    /// <summary>
    /// Called when a node responds to a heartbeat from a directory that does not count as the member's, even if the response only reports a later term.
    /// </summary>
    /// <param name="from">The node.</param>
    /// <param name="stamp">What the node reports about its directory.</param>
    /// <param name="responding">The incarnation of the process that is currently connected with that ID.</param>
    /// <param name="now">The time of arrival.</param>
    public void OnRejectedResponse(NodeId from, in DirectoryStamp stamp, Incarnation responding, TimeSpan now)
    {
        if (options.ReplaceEmptyAfter == TimeSpan.Zero || !raft.IsLeader || raft.ProgressOf(from) is not { IsReplaced: true } peer) return;
        if (!stamp.History.IsNone || stamp.Incarnation != responding || !IsAtItsAddress(from)) return;
        NodeIdentity directory = stamp.Directory, known = raft.Membership.IdentityOf(from);
        if (known.IsNone || known == directory) return;
        int at = _sightings.FindIndex(seen => seen.Peer == peer && seen.Stamp.Directory == directory && IsCurrent(seen, now));
        if (at >= 0)
        {
            _sightings[at] = _sightings[at] with { Stamp = stamp, Latest = now };
            return;
        }

        _sightings.RemoveAll(seen => seen.Peer.Id == from);
        _sightings.Add(new Sighting(peer, stamp, Since: now, Latest: now));
        raft.Effects.Events.Add(new EmptyMemberFound(from, options.ReplaceEmptyAfter));
    }

    /// <summary>Starts and completes replacements. Called once in each pass.</summary>
    /// <param name="mayBegin">False if this node is not in a condition to be the source of a state copy.</param>
    /// <param name="now">The current time.</param>
    public void Tick(bool mayBegin, TimeSpan now)
    {
        if (raft.IsLeader && !raft.Membership.Replacing.IsNone) PromoteIfCaughtUp(raft.Membership.Replacing, now);
        for (int i = _sightings.Count - 1; i >= 0; i--)
        {
            if (!IsCurrent(_sightings[i], now)) _sightings.RemoveAt(i);
        }

        foreach (Sighting seen in _sightings)
        {
            if (mayBegin && IsDue(seen, now)) Propose(new MembershipChange(seen.Peer.Id, MembershipTarget.Learner) { NewDirectory = seen.Stamp }, now);
        }
    }

    private bool IsAtItsAddress(NodeId node) =>
        network.ConnectedAt(node) == (raft.Membership.FindOrDefault(node).Address ?? raft.Listed.FindOrDefault(node).Address);

    /// <summary>
    /// Returns true if a sighting, which records since when a node has responded from an empty directory, is still valid. It ends when the node falls silent,
    /// the leadership changes, or a response comes from the member's own directory.
    /// </summary>
    private bool IsCurrent(Sighting seen, TimeSpan now) =>
        raft.IsLeader && raft.ProgressOf(seen.Peer.Id) == seen.Peer && seen.Peer is { IsReplaced: true, LeavesAt: 0 }
        && now - seen.Latest < options.ElectionTimeoutMax;

    private bool IsDue(Sighting seen, TimeSpan now)
    {
        Membership members = raft.Membership;
        bool isEmptyForLong = seen.Latest - seen.Since >= options.ReplaceEmptyAfter && now - seen.Latest <= options.HeartbeatInterval;
        bool isItsTurn = members.Replacing.IsNone || members.Replacing == seen.Peer.Id;
        bool isUpToDate = seen.Stamp.Incarnation.Level >= members.Level;
        return isEmptyForLong && isItsTurn && isUpToDate && raft.StampOf(seen.Peer.Id) == seen.Stamp && HasHealthyMajority(now);
    }

    private bool HasHealthyMajority(TimeSpan now) => raft.Membership.IsQuorum(voter =>
        voter == raft.Id || (raft.HasCaughtUp(voter) && now - raft.ProgressOf(voter)!.HeardAt < options.ElectionTimeoutMax));

    private void PromoteIfCaughtUp(NodeId learner, TimeSpan now)
    {
        // A learner whose log is ahead of the voters' logs may itself be the leader, and then has no progress record.
        if (raft.ProgressOf(learner) is not { } peer) return;
        if (peer.CountedMatch >= raft.MembershipIndex && now - peer.LastContact <= options.HeartbeatInterval)
            Propose(new MembershipChange(learner, MembershipTarget.Voter), now);
    }

    private void Propose(MembershipChange change, TimeSpan now)
    {
        Membership before = raft.Membership;
        if (raft.ChangeMembership([change], now) == MembershipStatus.Proposed)
            raft.Effects.Events.Add(new ChangeProposed([change], Order: null, before) { IsReplacement = true });
    }

    private readonly record struct Sighting(PeerProgress Peer, DirectoryStamp Stamp, TimeSpan Since, TimeSpan Latest);
}
