using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Raft.Recovery;

/// <summary>Covers a node that lacks entries which it has acknowledged (invariants Y1 to Y3; docs/operating/recovery.md).</summary>
public sealed class RecoveryTests
{
    [Fact]
    public void A_recovering_node_grants_no_vote_and_does_not_campaign()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        cluster[2].RestartWithout(1);
        Assert.Equal([RecoveryStage.Began], cluster[2].Recovery);
        cluster.Cut(1);
        cluster.Mail.Clear();
        cluster.Pass(cluster.Options.ElectionTimeoutMax);
        cluster.Deliver(3, 2, new PreVoteRequest(2, leader.Raft.Log.Last));
        Assert.False(cluster.TakeOne<PreVoteResponse>(2, 3).Granted);
        cluster.Deliver(3, 2, new VoteRequest(2, leader.Raft.Log.Last, LeadershipTransfer: true));
        Assert.False(cluster.TakeOne<VoteResponse>(2, 3).Granted);
        cluster.Deliver(1, 2, new TimeoutNow(2));
        cluster.Campaign(2);
        Assert.Equal(Role.Follower, cluster[2].Raft.Role);
        Assert.Empty(cluster.Take<PreVoteRequest>());
        Assert.Empty(cluster.Take<VoteRequest>());
    }

    [Fact]
    public void Entries_that_a_recovering_node_acknowledged_are_committed_when_it_reports_that_it_has_recovered()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        cluster.Cut(3);
        var notice = new RecoveryNotice(leader.Raft.Term, RecoveryStep.Request, 7, default, RecoveryReason.UnsyncedLost, true, false, default);
        cluster.Deliver(2, 1, notice);
        LogPosition proposed = leader.Propose(9);
        cluster.Deliver(2, 1, new AppendAccepted(leader.Raft.Term, proposed, 0, notice.Id, default));
        Assert.Equal(proposed.Index - 1, leader.Raft.CommitIndex);
        cluster.Deliver(2, 1, notice with { Step = RecoveryStep.Over });
        Assert.Equal(proposed.Index, leader.Raft.CommitIndex);
    }

    [Fact]
    public void Acknowledgements_from_a_recovering_node_commit_nothing()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        cluster[2].RestartWithout(2);
        cluster.Cut(3);
        long committed = leader.Raft.CommitIndex;
        leader.Propose(9);
        RunHeartbeat(cluster, 3);
        Assert.Equal(leader.Raft.Log.LastIndex, leader.Raft.Peers[0].Match);
        Assert.Equal(0, leader.Raft.Peers[0].CountedMatch);
        Assert.Equal(committed, leader.Raft.CommitIndex);
        Assert.True(cluster[2].Raft.IsRecovering);
    }

    [Fact]
    public void A_recovering_node_confirms_no_lease_and_no_read()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        cluster[2].RestartWithout(1);
        cluster.Cut(3);
        leader.Propose(9);
        cluster.Pass(cluster.Options.LeaseDuration);
        leader.Read(1);
        RunHeartbeat(cluster, 2);
        Assert.False(leader.HoldsLease());
        Assert.DoesNotContain(1ul, leader.Reads);
    }

    [Fact]
    public void A_recovering_node_counts_again_when_it_holds_what_the_leader_held_on_contact_and_that_is_committed()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        cluster[2].RestartWithout(3);
        RunHeartbeat(cluster, 4);
        Assert.False(cluster[2].Raft.IsRecovering);
        Assert.Equal([RecoveryStage.Began, RecoveryStage.Ended], cluster[2].Recovery);
        Assert.Equal(Cluster.Terms(leader.Raft), Cluster.Terms(cluster[2].Raft));
        cluster.Cut(3);
        leader.Propose(9);
        cluster.Run();
        Assert.Equal(leader.Raft.Log.LastIndex, leader.Raft.CommitIndex);

        // The end of the recovery is durable, so the next incarnation is not recovering.
        cluster[2].Restart();
        Assert.False(cluster[2].Raft.IsRecovering);
    }

    /// <summary>Entry A is the recovery target, and the other nodes commit it. Entry B follows A and is the last entry.</summary>
    [Fact]
    public void Entries_that_a_recovering_node_acknowledged_are_committed_when_it_counts_again()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        leader.Propose(1);
        SentMessage withA = Assert.Single(cluster.Take<AppendRequest>(1, 3));
        cluster.Mail.Clear();
        cluster.Cut(3);
        cluster[2].RestartWithout(3);
        RunHeartbeat(cluster, 2);
        LogPosition last = leader.Propose(2);
        RunHeartbeat(cluster, 4);
        Assert.True(cluster[2].Raft.IsRecovering);

        cluster.Deliver(withA);
        cluster.Deliver(Assert.Single(cluster.Take<AppendAccepted>(3, 1)));
        RunHeartbeat(cluster, 3);
        Assert.False(cluster[2].Raft.IsRecovering);
        Assert.Equal(last.Index, leader.Raft.CommitIndex);
    }

    /// <summary>
    /// DESIGN §5: the leader's commit index on contact is not enough. n3 has acknowledged entry 3, which is committed because n1 and n2 hold it
    /// too. n1 is down, and n2, just elected, has committed nothing in its term. If n3 recovered only to n2's commit index, it could help n4 and
    /// n5 to lose entry 3.
    /// </summary>
    [Fact]
    public void A_node_recovers_up_to_the_last_index_of_a_new_leader_and_not_only_to_its_commit_index()
    {
        var cluster = new Cluster(5, logs: [[1, 1, 1], [1, 1, 1], [1, 1, 1], [1, 1], [1, 1]]);
        cluster[3].RestartWithout(1);
        cluster.Cut(1);
        Member leader = cluster.Elect(2);
        Assert.Equal(4, leader.Raft.Log.LastIndex);

        // Nothing but heartbeats gets from n2 to the others.
        for (int beats = 0; beats < 4; beats++)
        {
            cluster.RunHeartbeat(2);
            cluster.Take<AppendRequest>();
            cluster.Run();
        }

        cluster.Cut(2);
        Assert.True(cluster[3].Raft.IsRecovering || cluster[3].Raft.Log.LastIndex >= 3);
        cluster.Campaign(4);
        cluster.Run();
        Assert.True(cluster[4].Raft.Role != Role.Leader || cluster[4].Raft.Log.LastIndex > 4, "entry 3 was committed and is not forgotten");
    }

    /// <summary>
    /// The leader still assumes that the node has the entries that it acknowledged and then lost, and the node may hold different entries at
    /// those indexes. The node therefore ignores the commit index in the heartbeat. It responds with a negative round number, which means that
    /// it has received the round but does not confirm it.
    /// </summary>
    [Fact]
    public void A_commit_index_is_trusted_only_as_far_as_the_current_incarnation_has_matched()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        cluster[2].RestartWithout(3, RecoveryReason.Damaged);
        long kept = cluster[2].Raft.Log.LastIndex;
        cluster.Deliver(1, 2, new Heartbeat(leader.Raft.Term, leader.Raft.CommitIndex, 50));
        Assert.Equal(0, cluster[2].Raft.CommitIndex);
        Assert.Equal(kept, cluster[2].Raft.Log.LastIndex);

        // The node has received the round, and confirms nothing.
        Assert.Equal(-50, cluster.TakeOne<HeartbeatResponse>(2, 1).Round);
    }

    [Fact]
    public void Late_acknowledgements_from_an_earlier_incarnation_do_not_hide_a_loss()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        long last = leader.Raft.Log.LastIndex;
        cluster[2].RestartWithout(3);
        cluster.RunHeartbeat(1);
        cluster.Deliver(1, 2, cluster.TakeOne<Heartbeat>(1, 2));
        cluster.Deliver(2, 1, cluster.TakeOne<RecoveryNotice>(2, 1));
        cluster.Mail.Clear();
        Assert.NotNull(leader.Raft.Peers[0].Recovery);
        cluster.Deliver(2, 1, new AppendAccepted(leader.Raft.Term, leader.Raft.Log[last - 1].Position, Round: 0));
        Assert.Equal(0, leader.Raft.Peers[0].Match);
        RunHeartbeat(cluster, 4);
        Assert.Equal(last, cluster[2].Raft.Log.LastIndex);
        Assert.False(cluster[2].Raft.IsRecovering);
    }

    /// <summary>A late copy of a recovery request makes the leader think that an intact node is recovering. The node corrects that.</summary>
    [Fact]
    public void A_late_request_does_not_stop_an_intact_node_from_counting()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        cluster.Deliver(2, 1, new RecoveryNotice(leader.Raft.Term, RecoveryStep.Request, 77, default, RecoveryReason.UnsyncedLost, true, true));
        Assert.NotNull(leader.Raft.Peers[0].Recovery);
        RunHeartbeat(cluster, 2);
        Assert.Null(leader.Raft.Peers[0].Recovery);
        cluster.Cut(3);
        leader.Propose(9);
        cluster.Run();
        Assert.Equal(leader.Raft.Log.LastIndex, leader.Raft.CommitIndex);
    }

    [Fact]
    public void When_a_majority_has_lost_entries_no_leader_is_elected_until_every_voter_has_reported()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        string all = Cluster.Terms(leader.Raft);
        cluster[1].RestartWithout(2);
        cluster[2].RestartWithout(1);
        cluster.Mail.Clear();
        cluster.Cut(3);
        ExpireVoterTimers(cluster, 4);
        Assert.Contains(RecoveryStage.MajorityLost, cluster[1].Recovery);
        Assert.DoesNotContain(RecoveryStage.LossAccepted, cluster[1].Recovery);
        Assert.True(cluster[1].Raft.IsRecovering && cluster[2].Raft.IsRecovering);

        cluster.Heal();
        ExpireVoterTimers(cluster, 6);
        Assert.Contains(RecoveryStage.LossAccepted, cluster[1].Recovery);
        Assert.Equal(RecoveryStage.Ended, cluster[1].Recovery[^1]);
        Assert.Equal(RecoveryStage.Ended, cluster[2].Recovery[^1]);

        // The node that lost nothing had the longest log, so no entry is lost after all.
        for (uint id = 1; id <= 3; id++) Assert.StartsWith(all, Cluster.Terms(cluster[id].Raft), StringComparison.Ordinal);
    }

    [Fact]
    public void An_operator_can_make_the_remaining_nodes_continue()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        string all = Cluster.Terms(leader.Raft);
        cluster[1].RestartWithout(2);
        cluster[2].RestartWithout(1);
        cluster.Mail.Clear();
        cluster.Cut(3);
        ExpireVoterTimers(cluster, 2);
        cluster[2].AcceptLoss();
        cluster[1].AcceptLoss();
        ExpireVoterTimers(cluster, 6);
        Assert.Contains(RecoveryStage.LossOrdered, cluster[1].Recovery);
        Assert.Contains(cluster[1].RoleChanges.Concat(cluster[2].RoleChanges), change => change.To == Role.Leader);
        Assert.StartsWith(all[..^2], Cluster.Terms(cluster[1].Raft), StringComparison.Ordinal);
        Assert.False(cluster[1].Raft.IsRecovering);
        Assert.Equal(LossOutcome.NothingToAccept, cluster[1].Raft.AcceptLoss(cluster.Now).Outcome);
    }

    /// <summary>n1 and n2 have accepted their loss, and n3, which has everything, is to lead. Then n3's disk fails.</summary>
    [Fact]
    public void An_operator_can_give_up_the_longest_log_that_is_left_when_it_has_gone_as_well()
    {
        Cluster cluster = WithEntries(3, out _);
        cluster[1].RestartWithout(2);
        cluster[2].RestartWithout(1);
        cluster.Mail.Clear();
        for (int asked = 0; asked < 2; asked++)
        {
            cluster.Campaign(1);
            cluster.Campaign(2);
            cluster.Run();
        }

        Assert.Equal(RecoveryStage.LossAccepted, cluster[1].Recovery[^1]);
        Assert.Equal(RecoveryStage.LossAccepted, cluster[2].Recovery[^1]);
        cluster.Cut(3);
        ExpireVoterTimers(cluster, 12);
        Assert.DoesNotContain(Enumerable.Range(1, 2), id => cluster[(uint)id].Raft.IsLeader);

        // n3 may only be frozen, so its log is not given up until the admin request names it.
        var rejected = new LossDecision(LossOutcome.WouldGiveUpMore, new NodeId(3), cluster[3].Raft.Log.Last);
        Assert.Equal(rejected, cluster[1].Raft.AcceptLoss(cluster.Now));
        Assert.Equal(rejected, cluster[2].Raft.AcceptLoss(cluster.Now, new NodeId(1)));
        ExpireVoterTimers(cluster, 6);
        Assert.DoesNotContain(Enumerable.Range(1, 2), id => cluster[(uint)id].Raft.IsLeader);

        Assert.Equal([new NodeId(3)], cluster[1].Raft.MissingMembers);
        cluster[1].AcceptLoss();
        cluster[2].AcceptLoss();
        ExpireVoterTimers(cluster, 6);
        Assert.Contains(Enumerable.Range(1, 2), id => cluster[(uint)id].Raft.IsLeader);
        for (uint id = 1; id <= 2; id++)
            Assert.Equal([RecoveryStage.LossOrdered, RecoveryStage.MembersMissing, RecoveryStage.Ended], cluster[id].Recovery[^3..]);
    }

    /// <summary>n3 has everything and is running, so the others wait for it regardless of the admin request.</summary>
    [Fact]
    public void A_request_to_accept_a_loss_returns_the_longest_known_log()
    {
        Cluster cluster = WithEntries(3, out _);
        for (uint id = 1; id <= 2; id++) cluster[id].RestartWithout(1, RecoveryReason.Damaged);
        cluster.Mail.Clear();
        cluster.Campaign(1);
        cluster.Run();
        var response = new LossDecision(LossOutcome.Accepted, new NodeId(3), cluster[3].Raft.Log.Last);
        Assert.Equal(response, cluster[1].Raft.AcceptLoss(cluster.Now));
        Assert.Equal(response, cluster[1].Raft.AcceptLoss(cluster.Now, new NodeId(3)));

        // n2 does not know of any other log yet.
        Assert.Equal(new LossDecision(LossOutcome.WouldGiveUpMore, new NodeId(1)), cluster[2].Raft.AcceptLoss(cluster.Now));
        var alone = new LossDecision(LossOutcome.Accepted, new NodeId(2), cluster[2].Raft.Log.Last);
        Assert.Equal(alone, cluster[2].Raft.AcceptLoss(cluster.Now, new NodeId(1), new NodeId(3)));
    }

    /// <summary>
    /// Seed 3425: all nodes had lost entries and accepted the loss. Then earlier messages from the old leader arrived, with the same term.
    /// </summary>
    [Fact]
    public void Late_messages_of_the_leader_before_an_accepted_loss_neither_end_the_recovery_nor_commit_what_is_gone()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        long term = leader.Raft.Term;
        long acknowledged = leader.Raft.Log.LastIndex;
        cluster[1].RestartWithout(1);
        cluster[2].RestartWithout(3);
        cluster[3].RestartWithout(3);
        Entry[] left = [.. Enumerable.Range(2, 2).Select(index => cluster[1].Raft.Log[index])];
        cluster.Mail.Clear();
        for (int asked = 0; asked < 2; asked++)
        {
            cluster.Campaign(2);
            cluster.Run();
        }

        Member settled = cluster[2];
        Assert.Equal(RecoveryStage.LossAccepted, settled.Recovery[^1]);
        Assert.Equal(term, settled.Raft.Term);
        cluster.Deliver(1, 2, new AppendRequest(term, left[0].Position with { Index = 1 }, 2, 0, 1), left[0]);
        Assert.Equal(2, settled.Raft.CommitIndex);
        Assert.Equal(RecoveryStage.LossAccepted, settled.Recovery[^1]);

        cluster.Deliver(1, 2, new AppendRequest(term, left[0].Position, 3, 0, 1), left[1]);
        Assert.Equal(RecoveryStage.Ended, settled.Recovery[^1]);
        cluster.Deliver(1, 2, new Heartbeat(term, acknowledged, 50));
        Assert.Equal(3, settled.Raft.CommitIndex);
    }

    /// <summary>
    /// Found by simulation seed 95. Two of three nodes restarted in recovery, under a leader that could commit nothing without them. They
    /// needed a commit to finish recovering, so all three waited for one another.
    /// </summary>
    [Fact]
    public void A_leader_whose_majority_is_recovering_steps_down()
    {
        Cluster cluster = WithEntries(3, out Member leader);
        cluster[2].RestartWithout(1);
        cluster[3].RestartWithout(1);
        leader.Propose(9);
        RunHeartbeat(cluster, 3);
        TimeSpan end = cluster.Now + (cluster.Options.ElectionTimeoutMax * 2);
        while (cluster.Now < end && leader.Raft.IsLeader) RunHeartbeat(cluster, 1);
        Assert.False(leader.Raft.IsLeader);
        ExpireVoterTimers(cluster, 8);
        Assert.False(cluster[2].Raft.IsRecovering || cluster[3].Raft.IsRecovering);
    }

    /// <summary>One node of three is down, and another loses power once. No majority has lost data, and yet no leader can be elected.</summary>
    [Fact]
    public void A_node_that_waits_for_silent_members_reports_them_after_a_while_and_gives_nothing_up()
    {
        Cluster cluster = WithEntries(3, out _);
        cluster.Cut(3);
        cluster[1].Restart();
        cluster[2].RestartWithout(1);
        cluster.Mail.Clear();
        ExpireVoterTimers(cluster, 5);
        Assert.DoesNotContain(RecoveryStage.MembersMissing, cluster[2].Recovery);
        ExpireVoterTimers(cluster, 10);
        Assert.Equal([RecoveryStage.Began, RecoveryStage.MembersMissing], cluster[2].Recovery);
        Assert.Equal([new NodeId(3)], cluster[2].Raft.MissingMembers);
        cluster.Heal();
        cluster.Campaign(2);
        cluster.Run();
        cluster.Campaign(2);
        Assert.Equal([RecoveryStage.Began, RecoveryStage.MembersMissing, RecoveryStage.MembersMissing], cluster[2].Recovery);
        cluster.Elect(1);
        RunHeartbeat(cluster, 4);
        Assert.Empty(cluster[2].Raft.MissingMembers);
        Assert.False(cluster[2].Raft.IsRecovering);
    }

    [Fact]
    public void A_single_node_cluster_continues_and_reports_the_possible_loss()
    {
        var cluster = new Cluster(1, logs: [[1, 1]]);
        cluster[1].RestartWithout(1);
        for (int i = 0; i < 4; i++) cluster.Campaign(1);
        Assert.Equal(
            [RecoveryStage.Began, RecoveryStage.MajorityLost, RecoveryStage.LossAccepted, RecoveryStage.Ended], cluster[1].Recovery);
        Assert.True(cluster[1].Raft.IsLeader);
    }

    private static Cluster WithEntries(int nodes, out Member leader)
    {
        var cluster = new Cluster(nodes);
        leader = cluster.Elect(1);
        for (byte i = 0; i < 3; i++) leader.Propose(i);
        cluster.Run();
        cluster.RunHeartbeat(1);
        cluster.Run();
        return cluster;
    }

    private static void RunHeartbeat(Cluster cluster, int times)
    {
        for (int i = 0; i < times; i++)
        {
            cluster.RunHeartbeat(1);
            cluster.Run();
        }
    }

    /// <summary>Lets the election timeout of each voter expire, one after another.</summary>
    private static void ExpireVoterTimers(Cluster cluster, int times)
    {
        for (int i = 0; i < times; i++)
        {
            for (uint id = 1; id <= cluster.Membership.Voters.Length; id++)
            {
                if (cluster[id].Raft.IsLeader) cluster.RunHeartbeat(id);
                else cluster.Campaign(id);
                cluster.Run();
            }
        }
    }
}
