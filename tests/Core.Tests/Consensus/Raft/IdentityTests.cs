using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft;

/// <summary>A voter is identified by its directory, not by its id (Z4).</summary>
public sealed class IdentityTests
{
    /// <summary>The new incarnation of a restarted node is recorded in the log, which is a membership change.</summary>
    [Fact]
    public void A_wiped_member_does_not_count_again_because_another_member_restarts()
    {
        var cluster = new Cluster(3, isForming: true);
        Member leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Run();
        cluster[2].Wipe();
        cluster.RunHeartbeat(1);
        cluster.Run();
        Assert.True(leader.Raft.Peers[0].IsReplaced);
        long members = leader.Raft.MembershipIndex;
        cluster.Cut(2);
        cluster[3].Restart();
        for (int i = 0; i < 3; i++)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }

        Assert.True(leader.Raft.MembershipIndex > members);
        Assert.True(leader.Raft.Peers[0].IsReplaced);
    }

    [Fact]
    public void A_leader_ignores_a_notice_that_an_earlier_entry_has_replaced_it()
    {
        var cluster = new Cluster(3, isForming: true);
        Member leader = cluster.Elect(1);
        leader.Propose(1);
        cluster.Run();
        cluster.Deliver(3, 1, new IdentityNotice(leader.Raft.Term, new NodeIdentity(5), Incarnation.None, new LogPosition(1, 1L << 40)));
        Assert.True(leader.Raft.IsMember);
    }

    /// <summary>The learners in the node's initial configuration may be voters by now, with a leader that will notify it of their cluster.</summary>
    [Fact]
    public void A_new_directory_that_could_form_a_cluster_alone_first_waits_for_contact_from_the_others()
    {
        var cluster = new Cluster(3, isForming: true, learners: 2);
        cluster.Pass(cluster.Options.ElectionTimeoutMin - TimeSpan.FromMilliseconds(1));
        cluster[1].Raft.Tick(cluster.Now);
        Assert.Equal(Role.Follower, cluster[1].Raft.Role);

        var alone = new Cluster(1, isForming: true);
        alone.Pass(alone.Options.HeartbeatInterval * 2);
        alone[1].Raft.Tick(alone.Now);
        Assert.NotEqual(Role.Follower, alone[1].Raft.Role);
    }

    /// <summary>
    /// This happens when the nodes are restarted one by one from a wrong working directory. The first two learn of the existing cluster.
    /// </summary>
    [Fact]
    public void Nodes_that_have_learned_of_their_cluster_do_not_form_another_when_the_last_directory_is_replaced()
    {
        var cluster = new Cluster(3, isForming: true);
        Member leader = cluster.Elect(3);
        leader.Propose(1);
        cluster.Run();
        for (uint node = 1; node <= 3; node++)
        {
            cluster[node].Wipe();
            for (int i = 0; i < 10; i++)
            {
                foreach (uint id in (uint[])[1, 2, 3]) cluster.Campaign(id);
                cluster.Run();
            }
        }

        Assert.All((uint[])[1, 2, 3], id => Assert.Equal(LogPosition.Origin, cluster[id].Raft.Log.Last));
        Assert.Equal(DirectoryStatus.Replaced, cluster[1].Raft.Standing);
    }

    [Fact]
    public void A_cluster_is_formed_when_every_voter_is_reachable_and_its_first_entry_records_their_directories()
    {
        var cluster = new Cluster(3, isForming: true);
        cluster.Cut(3);
        cluster.Campaign(1);
        cluster.Run();
        Assert.Equal(Role.PreCandidate, cluster[1].Raft.Role);
        Assert.Equal(0, cluster[1].Raft.Term);

        cluster.Heal();
        RaftNode leader = cluster.Elect(1).Raft;
        Assert.Equal(EntryKind.Membership, leader.Log[1].Kind);
        foreach (uint id in (uint[])[1, 2, 3]) Assert.Equal(cluster[id].Identity, leader.Membership.IdentityOf(new NodeId(id)));
        Assert.False(leader.Membership.IsInitial);
        Assert.Equal(1, leader.CommitIndex);
    }

    [Fact]
    public void A_voter_that_forms_a_cluster_reports_that_it_waits_once_and_not_at_its_first_attempts()
    {
        var cluster = new Cluster(3, isForming: true);
        cluster.Cut(3);
        for (int attempt = 1; attempt <= 4; attempt++) cluster.Campaign(1);
        Assert.Empty(cluster[1].Membership);

        for (int attempt = 5; attempt <= 8; attempt++) cluster.Campaign(1);
        Assert.Equal([MembershipStage.Forming], cluster[1].Membership);
    }

    [Fact]
    public void The_first_voter_of_a_new_cluster_campaigns_at_each_heartbeat_interval_and_the_others_wait()
    {
        var cluster = new Cluster(3, isForming: true);
        cluster.Cut(3);
        for (int beat = 1; beat <= 3; beat++)
        {
            cluster.Pass(cluster.Options.HeartbeatInterval);
            foreach (uint id in (uint[])[1, 2, 3]) cluster[id].Tick();
            Assert.Equal(2, cluster.Take<PreVoteRequest>(from: 1).Count);
            Assert.Empty(cluster.Mail);
        }

        cluster.Heal();
        cluster.RunHeartbeat(1);
        cluster.Run();
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
    }

    /// <summary>A copy taken while the directory was new looks the same, and the cluster that it was copied from may have a leader.</summary>
    [Fact]
    public void A_lone_voter_waits_for_a_leader_unless_its_directory_was_created_at_this_startup()
    {
        var cluster = new Cluster(1, isForming: true);
        cluster[1].Restart();
        cluster.Pass(cluster.Options.ElectionTimeoutMin - TimeSpan.FromTicks(1));
        cluster[1].Tick();
        Assert.Equal(Role.Follower, cluster[1].Raft.Role);

        var fresh = new Cluster(1, isForming: true);
        fresh.RunHeartbeat(1);
        Assert.Equal(Role.Leader, fresh[1].Raft.Role);
    }

    [Fact]
    public void A_majority_is_enough_once_the_cluster_is_formed()
    {
        Cluster cluster = Formed();
        cluster.Cut(1);
        cluster.Elect(2);
    }

    [Fact]
    public void A_node_that_is_forming_a_cluster_does_not_vote_twice_in_a_term()
    {
        var cluster = new Cluster(3, isForming: true);
        var asked = new VoteRequest(1, default, LeadershipTransfer: true, new NodeIdentity(7));
        cluster.Deliver(1, 2, asked);
        Assert.True(cluster.TakeOne<VoteResponse>(2, 1).Granted);
        cluster.Deliver(1, 2, asked with { Candidate = new NodeIdentity(8) });
        Assert.False(cluster.TakeOne<VoteResponse>(2, 1).Granted);
    }

    [Fact]
    public void Votes_for_a_previous_directory_with_the_same_node_id_do_not_count()
    {
        var cluster = new Cluster(2, isForming: true);
        cluster.Campaign(1);
        var late = cluster.TakeOne<PreVoteRequest>(1, 2);
        cluster.Deliver(2, 1, new PreVoteResponse(1, true, new NodeIdentity(999)));
        Assert.Equal(Role.PreCandidate, cluster[1].Raft.Role);
        cluster.Deliver(1, 2, late);
        cluster.Deliver(2, 1, cluster.TakeOne<PreVoteResponse>(2, 1));
        Assert.Equal(Role.Candidate, cluster[1].Raft.Role);
        cluster.Deliver(2, 1, new VoteResponse(1, true, new NodeIdentity(999), cluster[2].Identity));
        Assert.Equal(Role.Candidate, cluster[1].Raft.Role);
        cluster.Run();
        Assert.Equal(Role.Leader, cluster[1].Raft.Role);
    }

    [Fact]
    public void A_wiped_voter_does_not_vote_or_count_and_learns_that_it_is_replaced()
    {
        Cluster cluster = Formed();
        cluster.Cut(2);
        cluster[1].Propose(1);
        cluster.Run();
        Assert.Equal(2, cluster[1].Raft.CommitIndex);

        // Entry 2 is on n1, and was on n3.
        cluster[3].Wipe();
        cluster.Heal();
        cluster.Cut(1);
        cluster.Campaign(2);
        cluster.Run();
        Assert.Equal(Role.PreCandidate, cluster[2].Raft.Role);
        cluster.Campaign(3);
        cluster.Run();
        Assert.True(cluster[3].Raft.HardState.VotedFor.IsNone);
        Assert.False(cluster[2].Raft.IsLeader || cluster[3].Raft.IsLeader);

        cluster.Heal();
        cluster[1].Propose(2);
        cluster.Run();
        Assert.Equal(3, cluster[1].Raft.CommitIndex);
        cluster.Cut(2);
        cluster[1].Propose(3);
        cluster.Run();
        Assert.Equal(3, cluster[1].Raft.CommitIndex);
        Assert.True(cluster[3].Raft.IsReplaced);
        Assert.Equal([MembershipStage.Replaced], cluster[3].Membership);

        // The wiped node gets heartbeats but no entries, because a snapshot would be wasted on it.
        cluster.RunHeartbeat(1);
        Assert.Single(cluster.Take<Heartbeat>(1, 3));
        Assert.Empty(cluster.Take<AppendRequest>(1, 3));
    }

    [Fact]
    public void A_wiped_voter_that_has_rejoined_is_a_voter_again()
    {
        Cluster cluster = Formed();
        cluster[3].Wipe();
        Change(cluster, 3, MembershipTarget.Removed);
        Change(cluster, 3, MembershipTarget.Learner);
        cluster.RunHeartbeat(1);
        cluster.Run();
        cluster[1].Tick();
        cluster.Run();
        Assert.Equal(cluster[3].Identity, cluster[1].Raft.Membership.IdentityOf(new NodeId(3)));
        Change(cluster, 3, MembershipTarget.Voter);
        Assert.Equal("n1 n2 n3", cluster[3].Raft.Membership.ToString());
        Assert.False(cluster[3].Raft.IsReplaced);
        cluster.Cut(1);
        cluster.Elect(3);
    }

    [Fact]
    public void Only_a_current_response_determines_the_directory_of_a_joining_node()
    {
        Cluster cluster = Formed();
        cluster[3].Wipe();
        Change(cluster, 3, MembershipTarget.Removed);
        long term = cluster[1].Raft.Term;
        MembershipStatus status = cluster[1].Raft.ChangeMembership([new(new NodeId(3), MembershipTarget.Learner)], cluster.Now);
        Assert.Equal(MembershipStatus.Proposed, status);
        cluster.Deliver(3, 1, new AppendAccepted(term, new LogPosition(term, 1), 0, 0, new NodeIdentity(3000)));
        cluster.Deliver(3, 1, new HeartbeatResponse(term, 0, new NodeIdentity(3000)));
        cluster.Run();
        cluster.RunHeartbeat(1);
        cluster.Run();
        Assert.Equal(new NodeIdentity(3001), cluster[1].Raft.Membership.IdentityOf(new NodeId(3)));
    }

    private static void Change(Cluster cluster, uint node, MembershipTarget target)
    {
        MembershipStatus status = cluster[1].Raft.ChangeMembership([new(new NodeId(node), target)], cluster.Now);
        Assert.Equal(MembershipStatus.Proposed, status);
        cluster[1].Pump();
        cluster.Run();
        cluster.RunHeartbeat(1);
        cluster.Run();
    }

    private static Cluster Formed()
    {
        var cluster = new Cluster(3, isForming: true);
        cluster.Elect(1);
        foreach (uint id in (uint[])[1, 2, 3]) cluster[id].Membership.Clear();
        return cluster;
    }
}
