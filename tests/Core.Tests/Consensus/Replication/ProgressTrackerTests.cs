using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Replication;

public sealed class ProgressTrackerTests
{
    private static readonly NodeId Self = new(1), Second = new(2), Third = new(3);
    private static readonly RaftOptions Options = new();

    private readonly ProgressTracker _progress = new(Self, Options);

    public ProgressTrackerTests() => Update(new Membership(Self, Second, Third));

    [Fact]
    public void A_leader_that_is_elected_again_forgets_what_its_peers_held()
    {
        var progress = new PeerProgress(new NodeId(2), new RaftOptions());
        progress.Reset(next: 6, TimeSpan.Zero);
        progress.OnAccepted(match: 5, firstIndex: 1);
        Assert.Equal(5, progress.CountedMatch);

        progress.Reset(next: 8, TimeSpan.FromSeconds(1));

        Assert.Equal((0, 8), (progress.CountedMatch, progress.Next));
    }

    [Fact]
    public void The_peers_are_the_other_members_and_none_is_known_to_hold_anything()
    {
        Assert.Equal([Second, Third], Ids());
        Assert.Equal((0, 11), (_progress.Find(Second)!.Match, _progress.Find(Second)!.Next));
        Assert.Null(_progress.Find(Self));
    }

    /// <summary>Paper §5.3: a majority, the leader included.</summary>
    [Fact]
    public void The_quorum_match_of_three_nodes_is_the_median()
    {
        var members = new Membership(Self, Second, Third);
        _progress.Find(Second)!.OnAccepted(match: 7, firstIndex: 1);
        Assert.Equal(7, _progress.MatchedByQuorum(members, own: 10));
        Assert.Equal(5, _progress.MatchedByQuorum(members, own: 5));
        _progress.Find(Third)!.OnAccepted(match: 6, firstIndex: 1);
        Assert.Equal(6, _progress.MatchedByQuorum(members, own: 5));
    }

    [Fact]
    public void A_member_that_has_left_is_notified_and_then_forgotten()
    {
        var members = new Membership(Self, Second);
        Update(members, index: 10, isLeader: true);
        Assert.Equal([Second, Third], Ids());
        _progress.CheckInvariants(members, lastIndex: 10);
        _progress.RemoveDeparted(TimeSpan.Zero);
        Assert.Equal([Second, Third], Ids());
        _progress.Find(Third)!.CommitSent = 10;
        _progress.RemoveDeparted(TimeSpan.Zero);
        Assert.Equal([Second], Ids());
    }

    [Fact]
    public void A_member_that_has_left_and_is_silent_is_forgotten_after_a_while()
    {
        Update(new Membership(Self, Second), index: 10, isLeader: true);
        _progress.RemoveDeparted((Options.ElectionTimeoutMax * 10) - TimeSpan.FromTicks(1));
        Assert.Equal([Second, Third], Ids());
        _progress.RemoveDeparted(Options.ElectionTimeoutMax * 10);
        Assert.Equal([Second], Ids());
    }

    [Fact]
    public void A_follower_forgets_departed_members_immediately()
    {
        Update(new Membership(Self, Second), index: 10, isLeader: false);
        Assert.Equal([Second], Ids());
    }

    [Fact]
    public void A_node_that_rejoins_with_the_same_id_starts_without_progress()
    {
        _progress.Find(Third)!.OnAccepted(match: 7, firstIndex: 1);
        Update(new Membership(Self, Second), index: 9, isLeader: true);
        Update(new Membership(Self, Second, Third), index: 10, isLeader: true);
        Assert.Equal(0, _progress.Find(Third)!.Match);
    }

    [Fact]
    public void A_peer_that_neither_is_a_member_nor_has_left_is_detected() =>
        Assert.Throws<InvariantViolationException>(() => _progress.CheckInvariants(new Membership(Self, Second), lastIndex: 10));

    private void Update(Membership membership, long index = 0, bool isLeader = false) =>
        _progress.Update(membership, index, lastIndex: 10, round: 0, keepsDeparted: isLeader, TimeSpan.Zero);

    private NodeId[] Ids()
    {
        List<NodeId> ids = [];
        foreach (PeerProgress peer in _progress.Peers) ids.Add(peer.Id);
        return [.. ids];
    }
}
