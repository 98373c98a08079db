using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers the messages that a leader sends, and how it handles the responses (paper §5.3).</summary>
public sealed class LeaderTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void A_heartbeat_response_updates_the_peers_last_contact_and_round_trip_time(long round)
    {
        ScriptedRaft node = Leading().TimeOut().Wait(7).From(2, new HeartbeatResponse(3, round));
        Assert.Equal((Ms(7), node.Now, node.Now), (node.Peer(2).RoundTrip, node.Peer(2).HeardAt, node.Peer(2).LastContact));
        Assert.Equal(Math.Max(round, 0), node.Raft.ConfirmedRound);
    }

    [Theory]
    [InlineData(2, 3, 1)]
    [InlineData(2, 2, 0)]
    [InlineData(4, 3, 0)]
    public void Only_a_member_in_this_term_confirms_a_round(uint peer, long term, long confirmed) =>
        Assert.Equal(confirmed, Leading().TimeOut().From(peer, new HeartbeatResponse(term, 1)).Raft.ConfirmedRound);

    [Fact]
    public void A_leader_that_has_stepped_down_commits_and_sends_nothing_more()
    {
        ScriptedRaft node = Leading().Propose().Accepted(2).Wait(2000).Tick().Sync();
        Assert.Equal((Role.Follower, 4, false), (node.Raft.Role, node.Raft.CommitIndex, node.Raft.HasCommittedInTerm));
        Assert.Empty(node.Confirmed(3).Sent);
    }

    [Fact]
    public void An_append_that_carries_the_commit_index_makes_a_separate_commit_notice_unnecessary()
    {
        ScriptedRaft node = Leading().Propose().Sync().Accepted(2).Propose();
        Assert.Equal([new AppendRequest(3, At(3, 5), 5, 0, 1)], node.SentTo<object>(3));
        Assert.Empty(node.From(3, new AppendAccepted(3, At(3, 5), 0)).Sent);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_peer_that_is_replaced_or_abandoned_is_sent_no_entries(bool isReplaced)
    {
        ScriptedRaft node = Leading();
        if (isReplaced) node.Peer(3).BecomeReplaced(5, 0);
        else node.From(3, new RecoveryNotice(3, RecoveryStep.Abandoned, 0, At(2, 3), default, true, false));
        Assert.Equal([2u], node.Propose().Sent.Select(letter => letter.To));
    }

    /// <summary>A sixteenth of the limit is 100 bytes, and an entry has a header of 32.</summary>
    [Theory]
    [InlineData(36, 2)]
    [InlineData(37, 0)]
    public void A_probe_is_retried_without_its_entries_if_they_are_large(int bytes, int count)
    {
        ScriptedRaft node = Start(new() { Options = new RaftOptions { AppendBytesMax = 1600 } }).Win().Propose(bytes).TimeOut().Confirmed(2);
        Assert.Equal([new AppendRequest(3, At(2, 3), 0, 1, count)], node.SentTo<object>(2));
    }

    [Fact]
    public void A_probe_of_another_position_carries_its_entries_however_large_they_are()
    {
        ScriptedRaft node = Start(new() { Options = new RaftOptions { AppendBytesMax = 1600 } }).Win().Propose(500);
        node.From(2, new AppendRejected(3, 3, At(1, 2), 0));
        Assert.Equal([new AppendRequest(3, At(1, 2), 0, 0, 3)], node.SentTo<object>(2));
        Assert.Equal([new AppendRetried(N2, 3, 3)], node.Events);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(1, false)]
    public void A_peer_with_an_unacknowledged_append_is_probed_at_the_last_sent_entry_unless_that_entry_is_compacted(int unsent, bool isAsked)
    {
        ScriptedRaft node = Leading(new() { Options = new RaftOptions { InflightMessagesMax = 1 } }).Propose();
        if (unsent > 0) node.Propose();
        node.Sync().Accepted(2).TimeOut();
        node.Raft.OnSnapshotSaved(new SnapshotId(node.Raft.Log.Last, 1000, 1), node.Now);
        node.Raft.Compact(long.MaxValue);
        Assert.Equal(isAsked ? [new AppendRequest(3, At(3, 5), 5, 1, 0)] : [], node.Confirmed(3).SentTo<AppendRequest>(3));
        Assert.Equal(isAsked ? 0 : 1, node.Requests.Length);
        Assert.Empty(node.Confirmed(2).Sent);
    }

    [Fact]
    public void A_witness_is_sent_committed_entries_without_their_data()
    {
        ScriptedRaft node = Leading(new() { Members = "1 2 w3" }).Propose().Propose().Sync();
        Assert.Equal(5, node.Peer(3).Next);
        SentMessage letter = Assert.Single(node.From(2, new AppendAccepted(3, At(3, 5), 0)).Sent, letter => letter.To == 3);
        Entry entry = Assert.Single(letter.Entries);
        Assert.Equal((At(3, 5), EntryKind.Omitted, 0), (entry.Position, entry.Kind, entry.Payload.Length));
    }

    [Fact]
    public void A_new_leader_relies_on_its_witness_when_no_other_server_has_its_first_entry_after_one_heartbeat()
    {
        ScriptedRaft node = Start(new() { Members = "1 2 w3" }).Win().Sync().From(2, new AppendAccepted(3, At(2, 3), 0));
        Assert.Equal([new WitnessEvent(WitnessStage.ReliedOn)], node.TimeOut().Events);
        Assert.Equal([new WitnessEvent(WitnessStage.Relieved)], node.Accepted(2).TimeOut().Events);
    }

    [Fact]
    public void An_acknowledgement_that_makes_the_log_grow_does_not_trigger_TimeoutNow_for_the_transfer_target()
    {
        ScriptedRaft node = Leading(new() { Members = "1 2 3 4 5" });
        node.Raft.ChangeMembership([new MembershipChange(N4, MembershipTarget.Learner), new MembershipChange(N3, MembershipTarget.Learner)], node.Now);
        Assert.True(node.Raft.TransferLeadership(N2, node.Now));
        Assert.Empty(node.Pass().Sync().Accepted(3).Accepted(2).SentTo<TimeoutNow>(2));
        Assert.Single(node.Accepted(2).SentTo<TimeoutNow>(2));
    }

    [Fact]
    public void A_recovering_peer_is_probed_again_and_its_target_is_where_the_log_ended_when_it_first_asked()
    {
        ScriptedRaft node = Leading().From(2, Notice(RecoveryStep.Request, 7));
        Assert.Equal([new AppendRequest(3, At(3, 4), 4, 0, 0)], node.SentTo<AppendRequest>(2));
        Assert.Equal([(7UL, At(3, 4))], Targets(node));
        Assert.Equal([(7UL, At(3, 4))], Targets(node.Propose().From(2, Notice(RecoveryStep.Request, 7))));
        Assert.Equal([(8UL, At(3, 5))], Targets(node.From(2, Notice(RecoveryStep.Request, 8))));
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(0, 0)]
    [InlineData(-1, 0)]
    public void A_peer_that_confirms_a_round_while_the_leader_considers_it_recovering_is_sent_its_recovery_target_again(long round, int reminders) =>
        Assert.Equal(reminders, Targets(Leading().TimeOut().From(2, Notice(RecoveryStep.Request, 7)).From(2, new HeartbeatResponse(3, round))).Length);

    [Theory]
    [InlineData(7, 5)]
    [InlineData(6, 4)]
    public void The_acknowledgements_of_a_recovering_peer_count_when_that_same_recovery_is_over(ulong over, long committed)
    {
        ScriptedRaft node = Leading().From(2, Notice(RecoveryStep.Request, 7)).Propose().Sync().From(2, new AppendAccepted(3, At(3, 5), 0, Recovery: 7));
        Assert.Equal(4, node.Raft.CommitIndex);
        Assert.Equal(committed, node.From(2, Notice(RecoveryStep.Over, over)).Raft.CommitIndex);
    }

    private static RecoveryNotice Notice(RecoveryStep step, ulong id) => new(3, step, id, At(2, 3), RecoveryReason.UnsyncedLost, true, true);

    private static (ulong, LogPosition)[] Targets(ScriptedRaft node) =>
        [.. node.SentTo<RecoveryNotice>(2).Where(notice => notice.Step == RecoveryStep.Target).Select(notice => (notice.Id, notice.Last))];
}
