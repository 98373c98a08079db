using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Recovery;

/// <summary>
/// Covers a node that returns with committed entries that an accepted loss has discarded. Such a node is abandoned: it keeps its data, but it
/// does not vote or count toward a quorum (invariant Y6; docs/operating/recovery.md).
/// </summary>
public sealed class AbandonedTests
{
    private static readonly LogPosition Committed = new(1, 10);

    [Fact]
    public void A_node_with_a_snapshot_of_discarded_entries_is_abandoned_and_no_node_crashes()
    {
        Cluster cluster = WithLoss(out Member leader, hasSnapshot: true);
        Assert.Equal(8, leader.Raft.Log.LastIndex);
        RunHeartbeat(cluster, 3);
        ExpectAbandoned(cluster, leader);
    }

    [Fact]
    public void A_node_with_a_log_of_discarded_entries_is_abandoned_and_no_node_crashes()
    {
        Cluster cluster = WithLoss(out Member leader, hasSnapshot: false);
        RunHeartbeat(cluster, 3);
        ExpectAbandoned(cluster, leader);
    }

    [Fact]
    public void An_abandoned_node_does_not_count_for_entries_that_it_does_not_hold()
    {
        Cluster cluster = WithLoss(out Member leader, hasSnapshot: true);
        cluster.Cut(3);
        long before = leader.Raft.CommitIndex;
        for (byte i = 0; i < 4; i++) leader.Propose(i);
        RunHeartbeat(cluster, 10);
        Assert.Equal(before, leader.Raft.CommitIndex);
        Assert.Equal(0, leader.Raft.Peers[0].Match);
        ExpectAbandoned(cluster, leader);
    }

    [Fact]
    public void An_abandoned_node_grants_no_vote_does_not_campaign_and_keeps_no_leader_in_office()
    {
        Cluster cluster = WithLoss(out Member leader, hasSnapshot: true);
        RunHeartbeat(cluster, 3);
        cluster.Cut(3);
        TimeSpan end = cluster.Now + (cluster.Options.ElectionTimeoutMax * 2);
        while (cluster.Now < end && leader.Raft.IsLeader) RunHeartbeat(cluster, 1);
        Assert.False(leader.Raft.IsLeader);
        cluster.Campaign(1);
        Assert.Equal(Role.Follower, cluster[1].Raft.Role);
        cluster.Mail.Clear();
        cluster.Deliver(2, 1, new VoteRequest(leader.Raft.Term + 1, leader.Raft.Log.Last, LeadershipTransfer: true));
        Assert.False(cluster.TakeOne<VoteResponse>(1, 2).Granted);
    }

    /// <summary>The next leader is notified too, and, like the previous one, does not crash.</summary>
    [Fact]
    public void The_next_leader_does_not_count_an_abandoned_node_either()
    {
        Cluster cluster = WithLoss(out Member leader, hasSnapshot: true);
        RunHeartbeat(cluster, 3);
        Assert.True(leader.Raft.TransferLeadership(new NodeId(3), cluster.Now));
        leader.Pump();
        cluster.Run();
        Member next = cluster[3];
        Assert.True(next.Raft.IsLeader);
        RunHeartbeat(cluster, 2, leader: 3);
        Assert.True(next.Raft.Peers[0].IsAbandoned);
        Assert.False(leader.Raft.IsAbandoned);
        Assert.Equal([RecoveryStage.Abandoned], cluster[1].Recovery);
    }

    /// <summary>
    /// A contradiction notice tells a follower where the leader's log ends. A delayed notice may end before entries that the same leader has
    /// added since, which does not mean that those entries were discarded.
    /// </summary>
    [Fact]
    public void A_late_contradiction_about_entries_of_the_leaders_own_term_abandons_no_node()
    {
        var cluster = new Cluster(3);
        Member leader = cluster.Elect(1);
        for (byte i = 0; i < 3; i++) leader.Propose(i);
        cluster.Run();
        RunHeartbeat(cluster, 1, leader: 1);
        Assert.Equal(4, cluster[2].Raft.CommitIndex);
        cluster.Deliver(1, 2, Contradiction(leader, new LogPosition(1, 1)));
        cluster.Deliver(1, 2, Contradiction(leader, new LogPosition(1, 4)));
        Assert.False(cluster[2].Raft.IsAbandoned);
    }

    /// <summary>
    /// The leader cannot compare an acknowledged position with entries that it has compacted. It therefore sends the follower a snapshot, and
    /// counts the follower's acknowledgments only from there.
    /// </summary>
    [Fact]
    public void An_acknowledgement_below_the_leaders_snapshot_does_not_count_and_leads_to_a_snapshot()
    {
        var cluster = new Cluster(3);
        Member leader = cluster.Elect(1);
        for (byte i = 0; i < 5; i++) leader.Propose(i);
        cluster.Run();
        RunHeartbeat(cluster, 1, leader: 1);
        cluster.Cut(3);
        for (byte i = 0; i < 5; i++) leader.Propose(i);
        cluster.Run();
        leader.SaveSnapshot();
        PeerProgress peer = leader.Raft.Peers[1];
        long match = peer.Match;
        peer.Reset(leader.Raft.Log.LastIndex + 1, cluster.Now);
        cluster.Mail.Clear();
        cluster.Deliver(3, 1, new AppendAccepted(leader.Raft.Term, new LogPosition(1, match), 0));
        Assert.Equal(0, peer.Match);
        Assert.Equal(ReplicationState.Snapshot, peer.State);
        cluster.Heal();
        RunHeartbeat(cluster, 6, leader: 1);
        Assert.Equal(leader.Raft.Log.LastIndex, peer.Match);
    }

    /// <summary>The leader compares positions itself, because the follower may detect late, or never, that its log was discarded.</summary>
    [Fact]
    public void An_acknowledgement_of_an_entry_that_differs_from_the_leaders_does_not_count()
    {
        var cluster = new Cluster(3);
        cluster.Elect(1);
        cluster.Run();
        cluster.Cut(1);
        Member leader = cluster.Elect(2);
        cluster.Run();
        cluster.Cut(3);
        for (byte i = 0; i < 5; i++) leader.Propose(i);
        cluster.Mail.Clear();
        long before = leader.Raft.CommitIndex;
        PeerProgress peer = leader.Raft.Peers[0];
        cluster.Deliver(1, 2, new AppendAccepted(leader.Raft.Term, new LogPosition(1, leader.Raft.Log.LastIndex), 0));
        Assert.Equal(before, leader.Raft.CommitIndex);
        Assert.Equal(0, peer.Match);
        RecoveryNotice reported = cluster.TakeOne<RecoveryNotice>(2, 1);
        Assert.Equal(RecoveryStep.Contradiction, reported.Step);
        Assert.Equal(leader.Raft.Log.Last, reported.Last);
    }

    private static RecoveryNotice Contradiction(Member leader, LogPosition last) =>
        new(leader.Raft.Term, RecoveryStep.Contradiction, 0, last, RecoveryReason.None, KnowsLeader: true, MayLead: true);

    private static void ExpectAbandoned(Cluster cluster, Member leader)
    {
        RaftNode returned = cluster[1].Raft;
        Assert.True(returned.IsAbandoned);
        Assert.False(returned.Counts);
        Assert.Equal([RecoveryStage.Abandoned], cluster[1].Recovery);
        Assert.Equal(Committed.Index, returned.CommitIndex);
        Assert.True(leader.Raft.IsLeader);
        Assert.True(leader.Raft.Peers[0].IsAbandoned);
        Assert.Equal(0, leader.Raft.Peers[0].CountedMatch);
    }

    /// <summary>
    /// n1 has led and committed ten entries, and is cut off. n2 and n3 lose three of them, their loss is accepted, and n2 leads with a log that
    /// ends at 2:8. Then n1 returns.
    /// </summary>
    private static Cluster WithLoss(out Member leader, bool hasSnapshot)
    {
        var cluster = new Cluster(3);
        Member first = cluster.Elect(1);
        for (byte i = 0; i < 9; i++) first.Propose(i);
        cluster.Run();
        RunHeartbeat(cluster, 1, leader: 1);
        Assert.Equal(Committed.Index, first.Raft.CommitIndex);
        if (hasSnapshot) first.SaveSnapshot();
        cluster.Cut(1);
        cluster[2].RestartWithout(3);
        cluster[3].RestartWithout(3);
        cluster.Mail.Clear();
        cluster[2].AcceptLoss();
        cluster[3].AcceptLoss();
        cluster.Pass(cluster.Options.ElectionTimeoutMax * 2);
        leader = cluster.Elect(2);
        RunHeartbeat(cluster, 3);
        Assert.False(leader.Raft.IsRecovering);
        cluster.Heal();
        if (hasSnapshot)
        {
            cluster[1].Restart();
            cluster[1].Pump();
        }

        return cluster;
    }

    private static void RunHeartbeat(Cluster cluster, int times, uint leader = 2)
    {
        for (int i = 0; i < times; i++)
        {
            cluster.RunHeartbeat(leader);
            cluster.Run();
        }
    }
}
