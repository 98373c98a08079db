using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Snapshots;

/// <summary>
/// A directory that was rolled back to a stale copy has forgotten votes and entries. A node that has seen a later incarnation of that
/// directory notifies it and ignores its messages (Z4).
/// </summary>
public sealed class StaleCopyTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(32)]
    public void A_stale_copy_is_detected_however_often_it_has_been_started_and_helps_no_node_to_be_elected(int starts)
    {
        Cluster cluster = WithForgottenEntry(starts);
        cluster.Campaign(2);
        cluster.Run();
        Assert.Equal(DirectoryStatus.OlderImage, cluster[3].Raft.Standing);
        Assert.Contains(MembershipStage.OlderImage, cluster[3].Membership);
        for (int i = 0; i < 3; i++)
        {
            cluster.Campaign(2);
            cluster.Run();
            cluster.Campaign(3);
            cluster.Run();
        }

        Assert.False(cluster[2].Raft.IsLeader || cluster[3].Raft.IsLeader);
        Assert.NotEqual(new NodeId(2), cluster[3].Raft.HardState.VotedFor);
    }

    [Fact]
    public void No_admin_request_makes_a_stale_copy_count_and_its_standing_survives_restarts_once_two_nodes_report_it()
    {
        Cluster cluster = WithForgottenEntry(starts: 1);
        cluster.Campaign(2);
        cluster.Run();
        Assert.Equal(LossOutcome.NothingToAccept, cluster[3].Raft.AcceptLoss(cluster.Now).Outcome);
        cluster[3].Restart();
        Assert.Equal(DirectoryStatus.Member, cluster[3].Raft.Standing);

        cluster.Heal();
        for (uint other = 1; other <= 2; other++)
        {
            cluster.Deliver(3, other, new PreVoteRequest(cluster[other].Raft.Term + 1, cluster[3].Raft.Log.Last));
            cluster.Run();
        }

        cluster[3].Restart();
        Assert.Equal(DirectoryStatus.OlderImage, cluster[3].Raft.Standing);
        cluster.Campaign(1);
        cluster.Run();
        cluster.Elect(1);
        cluster.Cut(2);
        long committed = cluster[1].Raft.CommitIndex;
        cluster[1].Propose(9);
        cluster.Run();
        Assert.Equal(committed, cluster[1].Raft.CommitIndex);
        Assert.False(cluster[3].Raft.Counts);
    }

    [Fact]
    public void A_leader_on_a_stale_copy_is_not_followed_by_a_node_that_knows_a_later_incarnation_and_learns_its_standing()
    {
        Cluster cluster = WithForgottenEntry(starts: 1);
        cluster.Deliver(3, 2, new Heartbeat(cluster[2].Raft.Term + 1, 0, 1));
        Assert.NotEqual(new NodeId(3), cluster[2].Raft.Leader);
        cluster.Run();
        Assert.Equal(DirectoryStatus.OlderImage, cluster[3].Raft.Standing);
    }

    [Fact]
    public void A_plain_restart_is_not_a_stale_copy_and_the_log_records_the_new_incarnation()
    {
        Cluster cluster = Formed();
        cluster[3].Restart();
        cluster[3].Pump();
        cluster.RunHeartbeat(1);
        cluster.Run();
        cluster.RunHeartbeat(1);
        cluster.Run();
        Assert.Equal(DirectoryStatus.Member, cluster[3].Raft.Standing);
        Assert.Equal(cluster[3].Raft.Incarnation, cluster[2].Raft.Membership.Find(new NodeId(3))!.Value.Incarnation);
        Assert.True(cluster[1].Raft.HoldsLeaseAt(cluster.Now), "the same voters decide: the lease goes on");
    }

    [Fact]
    public void Acknowledgements_from_an_earlier_incarnation_do_not_count_once_the_next_has_made_contact()
    {
        Cluster cluster = Formed();
        cluster.Cut(3);
        cluster[1].Propose(7);
        cluster.Deliver(Assert.Single(cluster.Take<AppendRequest>(1, 2)));
        SentMessage late = Assert.Single(cluster.Take<AppendAccepted>(2, 1));
        cluster[2].RestartWithout(1);
        cluster.RunHeartbeat(1);
        cluster.Run();
        long committed = cluster[1].Raft.CommitIndex;
        cluster.Deliver(late);
        cluster.Run();
        Assert.Equal(committed, cluster[1].Raft.CommitIndex);
    }

    [Fact]
    public void A_removed_node_that_has_restarted_is_notified_and_stops_campaigning()
    {
        Cluster cluster = Formed();
        cluster.Cut(3);
        MembershipStatus status = cluster[1].Raft.ChangeMembership([new(new NodeId(3), MembershipTarget.Removed)], cluster.Now);
        Assert.Equal(MembershipStatus.Proposed, status);
        cluster[1].Pump();
        cluster.Run();
        cluster[3].Restart();
        cluster.Heal();
        cluster.Campaign(3);
        cluster.Run();
        Assert.Equal(DirectoryStatus.Removed, cluster[3].Raft.Standing);
        Assert.Contains(MembershipStage.Removed, cluster[3].Membership);
        cluster.Campaign(3);
        Assert.Empty(cluster.Take<PreVoteRequest>(3));
    }

    /// <summary>Entry 2 is on n1, and was on n3 before its directory was rolled back. n1 is unreachable.</summary>
    private static Cluster WithForgottenEntry(int starts)
    {
        Cluster cluster = Formed();
        cluster[3].CopyDirectory();
        cluster[3].Restart();
        cluster[3].Pump();
        cluster.RunHeartbeat(1);
        cluster.Run();
        cluster.RunHeartbeat(1);
        cluster.Run();
        cluster.Cut(2);
        LogPosition last = cluster[1].Propose(2);
        cluster.Run();
        Assert.Equal(last.Index, cluster[1].Raft.CommitIndex);
        cluster[3].Rollback(starts);
        cluster.Heal();
        cluster.Cut(1);
        return cluster;
    }

    private static Cluster Formed()
    {
        var cluster = new Cluster(3, isForming: true);
        cluster.Elect(1);
        foreach (uint id in (uint[])[1, 2, 3]) cluster[id].Membership.Clear();
        return cluster;
    }
}
