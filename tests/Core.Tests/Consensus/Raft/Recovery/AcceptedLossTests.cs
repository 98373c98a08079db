using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Recovery;

/// <summary>Covers which losses the nodes accept by themselves (invariant Y3), and how the lineage records a loss (Z6).</summary>
public sealed class AcceptedLossTests
{
    [Fact]
    public void Voters_do_not_give_up_what_a_learner_holds()
    {
        Cluster cluster = AllVotersLose(2);
        ExpireVoterTimers(cluster, 4);
        for (uint id = 1; id <= 3; id++)
        {
            Assert.DoesNotContain(RecoveryStage.LossAccepted, cluster[id].Recovery);
            Assert.Contains(RecoveryStage.HeldByLearner, cluster[id].Recovery);
        }
    }

    [Fact]
    public void An_operator_gives_up_what_a_learner_holds_and_the_learner_is_abandoned()
    {
        Cluster cluster = AllVotersLose(2);
        ExpireVoterTimers(cluster, 2);
        for (uint id = 1; id <= 3; id++) cluster[id].AcceptLoss();
        ExpireVoterTimers(cluster, 4);
        Assert.Contains(Enumerable.Range(1, 3), id => cluster[(uint)id].Raft.IsLeader);
        for (uint id = 1; id <= 3; id++) Assert.Equal(RecoveryStage.Ended, cluster[id].Recovery[^1]);
        Assert.True(cluster[4].Raft.IsAbandoned);
    }

    [Fact]
    public void The_voters_wait_for_an_unreachable_learner()
    {
        Cluster cluster = AllVotersLose(2);
        cluster.Cut(4);
        ExpireVoterTimers(cluster, 6);
        for (uint id = 1; id <= 3; id++) Assert.DoesNotContain(RecoveryStage.LossAccepted, cluster[id].Recovery);
    }

    [Fact]
    public void A_learner_that_holds_no_more_than_the_voters_is_no_reason_to_wait()
    {
        Cluster cluster = AllVotersLose(2);
        cluster[4].RestartWithout(3);
        cluster.Mail.Clear();
        ExpireVoterTimers(cluster, 6);
        for (uint id = 1; id <= 3; id++) Assert.Equal(RecoveryStage.Ended, cluster[id].Recovery[^1]);
    }

    [Fact]
    public void The_first_leader_after_an_accepted_loss_branches_the_lineage()
    {
        Cluster cluster = Formed(out HistoryId before);
        for (uint id = 1; id <= 3; id++) cluster[id].RestartWithout(1);
        cluster.Mail.Clear();
        ExpireVoterTimers(cluster, 6);
        ExpectBranch(cluster, before);
    }

    /// <summary>n1 has lost nothing, and knows by the votes alone that the others have accepted a loss.</summary>
    [Fact]
    public void A_leader_that_has_lost_nothing_itself_branches_the_lineage()
    {
        Cluster cluster = Formed(out HistoryId before);
        cluster.Cut(1);
        cluster[2].RestartWithout(1);
        cluster[3].RestartWithout(1);
        cluster.Mail.Clear();
        cluster.Campaign(2);
        cluster.Campaign(3);
        cluster[2].AcceptLoss();
        cluster[3].AcceptLoss();
        cluster.Heal();
        cluster.Mail.Clear();
        cluster.Campaign(1);
        Assert.False(cluster[1].Raft.IsLeader);
        cluster.Mail.Clear();
        Member leader = cluster.Elect(1);
        Assert.Equal([], leader.Recovery);
        ExpectBranch(cluster, before);
    }

    [Fact]
    public void An_election_without_a_loss_leaves_the_lineage_unchanged()
    {
        Cluster cluster = Formed(out HistoryId before);
        cluster.Pass(cluster.Options.ElectionTimeoutMax * 2);
        Assert.True(cluster[1].Raft.TransferLeadership(new NodeId(2), cluster.Now));
        cluster[1].Pump();
        cluster.Run();
        Assert.True(cluster[2].Raft.IsLeader);
        Assert.Equal(before, cluster[2].Raft.Membership.History);
    }

    /// <summary>
    /// After its restart, the node gets a late heartbeat from the leader that it had before the loss. No append has matched an entry of its
    /// log since the restart, so the node must keep recovering, and vote as a node that has lost data.
    /// </summary>
    [Fact]
    public void The_commit_index_stored_in_the_log_does_not_end_a_recovery()
    {
        var cluster = new Cluster(3);
        Member leader = cluster.Elect(1);
        CommitThreeEntries(cluster, leader);
        long term = leader.Raft.Term;
        for (uint id = 1; id <= 3; id++) cluster[id].RestartWithout(3);
        cluster.Mail.Clear();
        Member node = cluster[2];
        Assert.Equal((term, node.Raft.Log.LastIndex), (node.Raft.Log.Last.Term, node.Raft.CommitIndex));
        node.AcceptLoss();
        cluster.Deliver(1, 2, new Heartbeat(term, node.Raft.CommitIndex, 1));
        Assert.True(node.Raft.IsRecovering);
    }

    private static void ExpectBranch(Cluster cluster, HistoryId before)
    {
        HistoryId after = cluster[1].Raft.Membership.History;
        Assert.Equal(before.Root, after.Root);
        Assert.NotEqual(before.Branch, after.Branch);
        Assert.True(cluster[1].Raft.MembershipIndex <= cluster[1].Raft.CommitIndex);
        Assert.Equal(after, cluster[2].Raft.Membership.History);
    }

    private static Cluster Formed(out HistoryId history)
    {
        var cluster = new Cluster(3, isForming: true);
        Member leader = cluster.Elect(1);
        CommitThreeEntries(cluster, leader);
        history = leader.Raft.Membership.History;
        Assert.True(history.IsFormed);
        return cluster;
    }

    /// <summary>n1 to n3 are voters and n4 is a learner. All have four committed entries, and then the voters lose the last ones.</summary>
    private static Cluster AllVotersLose(int entries)
    {
        var cluster = new Cluster(4, learners: 1);
        CommitThreeEntries(cluster, cluster.Elect(1));
        Assert.Equal(4, cluster[4].Raft.CommitIndex);
        for (uint id = 1; id <= 3; id++) cluster[id].RestartWithout(entries);
        cluster.Mail.Clear();
        return cluster;
    }

    private static void CommitThreeEntries(Cluster cluster, Member leader)
    {
        for (byte i = 0; i < 3; i++) leader.Propose(i);
        cluster.Run();
        cluster.RunHeartbeat(leader.Id.Value);
        cluster.Run();
    }

    /// <summary>Lets the timer of each voter expire, one after another.</summary>
    private static void ExpireVoterTimers(Cluster cluster, int times)
    {
        for (int i = 0; i < times; i++)
        {
            foreach (NodeId voter in cluster.Membership.Voters)
            {
                if (cluster[voter.Value].Raft.IsLeader) cluster.RunHeartbeat(voter.Value);
                else cluster.Campaign(voter.Value);
                cluster.Run();
            }
        }
    }
}
