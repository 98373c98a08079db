using DEngine.Core.Identity;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using Cluster = DEngine.Core.Tests.Raft.Cluster;

namespace DEngine.Core.Tests.Members;

/// <summary>Covers how a node reacts to information about its own directory or a peer's (Z4, Z6).</summary>
public sealed class DirectoryStatusTests
{
    private static readonly NodeId N1 = new(1);
    private static readonly NodeId N2 = new(2);

    [Theory]
    [InlineData(1u)]
    [InlineData(2u)]
    public void A_leader_and_a_candidate_that_learn_of_a_later_incarnation_of_their_directory_become_followers(uint id)
    {
        var cluster = new Cluster(3, isForming: true);
        cluster.Elect(1);
        if (id == 2) cluster.Campaign(2);
        RaftNode node = cluster[id].Raft;
        Assert.NotEqual(Role.Follower, node.Role);
        cluster.Deliver(3, id, new IdentityNotice(node.Term, node.Identity, new Incarnation(9, 9), node.Log.Last));
        Assert.Equal((Role.Follower, DirectoryStatus.OlderImage), (node.Role, node.Standing));
    }

    [Fact]
    public void A_leader_forgets_what_a_restarted_peer_held_and_probes_it_at_the_end_of_the_log()
    {
        var cluster = new Cluster(3, isForming: true);
        RaftNode leader = cluster.Elect(1).Raft;
        cluster[2].Restart();
        PeerProgress peer = ReceiveFrom(cluster, 2);
        Assert.Equal((ReplicationState.Probe, 0L, leader.Log.LastIndex + 1), (peer.State, peer.Match, peer.Next));
    }

    [Fact]
    public void The_first_frame_from_a_peer_is_not_treated_as_a_restart()
    {
        var cluster = new Cluster(4, isForming: true, learners: 1);
        cluster.Cut(4);
        cluster.Elect(1).Propose(1);
        long next = cluster[1].Raft.Peers[2].Next;
        Assert.True(next <= cluster[1].Raft.Log.LastIndex);
        Assert.Equal(next, ReceiveFrom(cluster, 4).Next);
    }

    [Fact]
    public void A_frame_without_a_directory_is_admitted_and_does_not_change_the_recorded_stamp_of_its_sender()
    {
        var gate = new PeerGate(TimeSpan.FromSeconds(1));
        var own = new DirectoryStamp(new NodeIdentity(1), new Incarnation(1, 1), HistoryId.None);
        DirectoryStamp reported = own with { Directory = new NodeIdentity(2) };
        var member = new Member(N2, MembershipRole.Voter, reported.Directory);
        foreach (DirectoryStamp stamp in (DirectoryStamp[])[reported, default])
            Assert.Equal(SenderCheckResult.Admitted,
                gate.CheckSender(N2, stamp, own, member, isResponse: true, reported.Incarnation, hasLeader: false, TimeSpan.Zero));

        Assert.Equal(reported, gate.StampOf(N2));
    }

    [Fact]
    public void A_removed_node_that_still_has_to_campaign_is_not_put_back_to_follower_at_each_timeout()
    {
        var log = new RaftLog();
        var without = new Membership([new Member(N2, MembershipRole.Voter)], removed: [N1]);
        log.Append(new Entry(new LogPosition(1, 1), EntryKind.Membership, MembershipFormat.Write(without)));
        var node = new RaftNode(N1, new Membership(N1, N2), new RaftOptions(), new HardState(1, N1), log, new DeterministicRandom(1), TimeSpan.Zero);
        for (int i = 0; i < 3; i++) node.Tick(node.NextDeadline);
        Assert.Equal(Role.PreCandidate, node.Role);
        Assert.DoesNotContain(node.Effects.Events, happened => happened is RoleChange { To: Role.Follower });
    }

    [Fact]
    public void A_follower_keeps_its_leader_after_handshakes_from_two_nodes_of_another_cluster()
    {
        var own = new DirectoryStamp(new NodeIdentity(1), new Incarnation(1, 1), new HistoryId(0, 1, 1));
        var node = new RaftNode(
            N1, new Membership(N1, N2), new RaftOptions(), default, new RaftLog(), new DeterministicRandom(1), TimeSpan.Zero, directory: own,
            listed: new Membership(N1));
        for (uint id = 8; id <= 9; id++) node.OnGreeting(new NodeId(id), own with { History = new HistoryId(0, 2, 2) }, TimeSpan.Zero);
        node.OnHeartbeat(N2, new Heartbeat(1, 0, 1), TimeSpan.Zero);
        node.FinishPass(TimeSpan.Zero);
        Assert.Equal((DirectoryStatus.OtherCluster, N2), (node.Standing, node.Leader));
    }

    /// <summary>Has n1, the leader, admit a frame from a peer without processing its message.</summary>
    private static PeerProgress ReceiveFrom(Cluster cluster, uint from)
    {
        RaftNode peer = cluster[from].Raft;
        Assert.True(cluster[1].Raft.Admits(peer.Id, peer.Stamp, peer.Incarnation, MessageKind.HeartbeatResponse, cluster.Now));
        return cluster[1].Raft.ProgressOf(peer.Id)!;
    }
}
