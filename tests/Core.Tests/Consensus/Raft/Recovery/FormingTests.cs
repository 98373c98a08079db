using DEngine.Core.Recovery;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Recovery;

/// <summary>A node that recovers before its cluster has had its first election, which needs all voters (Z4).</summary>
public sealed class FormingTests
{
    private static readonly LogPosition Backup = new(2, 40);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_power_loss_before_the_first_election_loses_nothing(bool isRestored)
    {
        Cluster cluster = Forming(isRestored);
        cluster[1].RestartWithout(0);
        Assert.False(cluster[1].Raft.IsRecovering);
        Member leader = cluster.Elect(2);
        Assert.Equal(leader.Raft.Log.LastIndex, leader.Raft.CommitIndex);

        // The first entry records the members. From then on, a power loss requires recovery.
        cluster[1].RestartWithout(0);
        Assert.True(cluster[1].Raft.IsRecovering);
    }

    [Fact]
    public void A_learner_does_not_get_the_entry_that_forms_the_cluster_before_it_is_committed()
    {
        var founder = new ScriptedRaft("new 1 2 3l") { Stamps = { [2] = Roster.StampOf(2) with { History = default } } };
        founder.Elect();
        Assert.Equal([Roster.N2], founder.Take<AppendRequest>().Select(sent => sent.To));

        founder.Acknowledge(2);
        Assert.Contains(founder.Take<AppendRequest>(), sent => sent.To == Roster.N3);
    }

    /// <summary>
    /// The corrupt entry may be the one that records the members, so an operator decides. The other nodes must not count as silent.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_node_with_a_corrupt_log_does_not_report_the_nodes_that_wait_for_it_as_missing(bool isRestored)
    {
        Cluster cluster = Forming(isRestored);
        cluster[1].RestartWithout(0, RecoveryReason.Damaged);
        AskAround(cluster);
        Assert.True(cluster[1].Raft.IsRecovering);
        Assert.Empty(cluster[1].Raft.MissingMembers);
        cluster.Cut(3);
        AskAround(cluster);
        Assert.Equal([new NodeId(3)], cluster[1].Raft.MissingMembers);
        cluster.Heal();
        cluster[1].AcceptLoss();
        cluster.Elect(2);
        cluster.Run();
        Assert.Equal(RecoveryStage.Ended, cluster[1].Recovery[^1]);
    }

    /// <summary>Makes n1 poll the others until a silent one counts as missing.</summary>
    private static void AskAround(Cluster cluster)
    {
        for (int i = 0; i < 15; i++)
        {
            cluster.Campaign(1);
            cluster.Run();
        }
    }

    private static Cluster Forming(bool isRestored)
    {
        var cluster = new Cluster(3, isForming: true);
        for (uint id = 1; id <= 3 && isRestored; id++) cluster[id].Restore(Backup);
        return cluster;
    }
}
