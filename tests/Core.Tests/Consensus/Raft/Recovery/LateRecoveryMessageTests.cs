using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Tests.Raft.Recovery;

/// <summary>Covers repairs and recovery targets that arrive after the recovery has continued without them (Y1, Y5).</summary>
public sealed class LateRecoveryMessageTests
{
    [Theory]
    [InlineData(false, "1 1 1")]
    [InlineData(true, "1")]
    public void A_corrupt_log_is_extended_until_the_loss_is_accepted_and_not_after(bool isAccepted, string expected)
    {
        Cluster cluster = Corrupted(lost: 2);
        if (isAccepted) cluster[1].AcceptLoss();
        cluster[1].Raft.TryExtend([.. Cluster.Entries(2, 1, 1)], cluster.Now);
        Assert.Equal(expected, Cluster.Terms(cluster[1].Raft));
    }

    [Theory]
    [InlineData(false, "1 1 1")]
    [InlineData(true, "1")]
    public void A_gap_is_filled_until_the_loss_is_accepted_and_not_after(bool isAccepted, string expected)
    {
        Cluster cluster = Corrupted(lost: 2);
        if (isAccepted) cluster[1].AcceptLoss();
        Assert.Equal(!isAccepted, cluster[1].Raft.TryFill(Cluster.Entries(2, 1), Cluster.Entries(3, 1), cluster.Now));
        Assert.Equal(expected, Cluster.Terms(cluster[1].Raft));
    }

    [Fact]
    public void A_repair_whose_entries_are_all_in_the_log_ends_the_recovery_and_changes_no_entry()
    {
        Cluster cluster = Corrupted(lost: 0);
        Entry[] fills = Cluster.Entries(2, 1);
        Assert.True(cluster[1].Raft.TryFill(fills, Cluster.Entries(3, 1), cluster.Now));
        Assert.Equal(("1 1 1", false), (Cluster.Terms(cluster[1].Raft), cluster[1].Raft.IsRecovering));
    }

    [Theory]
    [InlineData(0ul)]
    [InlineData(1ul)]
    public void A_late_or_unknown_recovery_request_stops_the_leader_from_counting_the_node_only_until_the_node_responds(ulong idOffset)
    {
        Cluster cluster = Asking(out SentMessage letter);
        var request = (RecoveryNotice)letter.Message;
        for (int i = 0; i < 3; i++)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }

        Assert.False(cluster[2].Raft.IsRecovering);
        cluster.Deliver(2, 1, request with { Id = request.Id + idOffset });
        Assert.False(cluster[1].Raft.Peers[0].Counts);
        cluster.Deliver(Assert.Single(cluster.Take<RecoveryNotice>(1, 2)));
        cluster.Deliver(Assert.Single(cluster.Take<RecoveryNotice>(2, 1)));
        Assert.True(cluster[1].Raft.Peers[0].Counts);
    }

    [Fact]
    public void The_target_of_another_recovery_ends_nothing_and_causes_a_new_request_for_the_current_one()
    {
        Cluster cluster = Asking(out SentMessage letter);
        var request = (RecoveryNotice)letter.Message;
        cluster.Deliver(1, 2, request with { Step = RecoveryStep.Target, Id = request.Id + 1 });
        Assert.Equal(request, cluster.TakeOne<RecoveryNotice>(2, 1));
        Assert.True(cluster[2].Raft.IsRecovering);
    }

    private static Cluster Corrupted(int lost)
    {
        var cluster = new Cluster(3, logs: [[1, 1, 1], [1, 1, 1], [1, 1, 1]]);
        cluster[1].RestartWithout(lost, RecoveryReason.Damaged);
        return cluster;
    }

    /// <summary>n2 is recovering and has received a heartbeat from n1, the leader. Its recovery request is held back.</summary>
    private static Cluster Asking(out SentMessage request)
    {
        var cluster = new Cluster(3);
        cluster.Elect(1);
        cluster[2].RestartWithout(0);
        cluster.RunHeartbeat(1);
        cluster.Deliver(Assert.Single(cluster.Take<Heartbeat>(1, 2)));
        request = Assert.Single(cluster.Take<RecoveryNotice>(2, 1));
        cluster.Mail.Clear();
        return cluster;
    }
}
