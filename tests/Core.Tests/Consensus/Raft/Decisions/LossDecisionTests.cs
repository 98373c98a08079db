using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers how a recovering node polls its peers while there is no leader, and when it continues with the data that is left (Y3).</summary>
public sealed class LossDecisionTests
{
    private static readonly RaftSetup Lost = new() { Recovery = RecoveryReason.UnsyncedLost };

    [Theory]
    [InlineData("1 2 3", "1 2 3", 1000, true)]
    [InlineData("(1) 2 3", "(1) 2 3", 1000, true)]
    [InlineData("1 2 3", "x1 2 3", 1000, true)]
    [InlineData("(1) 2 3", "x1 2 3", 1000, false)]
    [InlineData("1 2 3", "1 2 3", 1001, false)]
    public void A_recovering_node_polls_its_peers_if_it_is_a_member_or_might_campaign(string committed, string logged, ulong directory, bool asks)
    {
        ScriptedRaft node = Start(Lost with { Members = committed, Logged = (3, logged), AreDirectoriesKnown = true, Directory = directory }).TimeOut();
        Assert.Equal(asks ? [2u, 3u] : [], node.Sent.Select(letter => letter.To));
    }

    [Fact]
    public void A_recovering_learner_that_was_removed_does_not_poll_its_peers_because_of_a_shorter_candidate()
    {
        ScriptedRaft node = StartAndWaitOneTimeout(Lost with { Members = "(1) 2 3", Logged = (2, "x1 2 3") });
        Assert.Empty(node.From(2, new PreVoteRequest(3, At(1, 2))).TimeOut().Sent);
    }

    [Fact]
    public void A_node_reports_that_it_may_lead_if_it_is_a_voter_and_neither_a_stale_copy_nor_abandoned()
    {
        Assert.Equal(new RecoveryNotice(2, RecoveryStep.Answer, 7, At(2, 3), Lost.Recovery, KnowsLeader: false, MayLead: true),
            ReportOf(StartAndWaitOneTimeout(Lost)));
        Assert.True(ReportOf(Start()).KnowsLeader);
        Assert.False(ReportOf(Start(new() { Members = "(1) 2 3" })).MayLead);
        Assert.False(ReportOf(Start(new() { Recovery = RecoveryReason.Superseded })).MayLead);
        Assert.False(ReportOf(Start(new() { Committed = 3 }).Append(3, At(3, 3), 0)).MayLead);
    }

    [Theory]
    [InlineData("1 2 3", "1 2 3", true)]
    [InlineData("w1 2 3", "w1 2 3", true)]
    [InlineData("1 2 3", "(1) 2 3", true)]
    [InlineData("(1) 2 3", "(1) 2 3", false)]
    public void A_possible_voter_accepts_the_loss_once_when_all_peers_report_that_they_have_lost_entries(string committed, string logged, bool accepts)
    {
        ScriptedRaft node = Start(Lost with { Members = committed, Logged = (3, logged) });
        RecoveryNotice response = Ask(node);
        RecoveryStage[] stages = [.. node.From(2, response).Stages, .. node.From(3, response).Stages, .. node.From(3, response).Stages];
        Assert.Equal(accepts ? [RecoveryStage.MajorityLost, RecoveryStage.LossAccepted] : [RecoveryStage.MajorityLost], stages);
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void Reports_are_not_evaluated_while_a_leader_is_protected_and_afterwards_only_if_they_are_fresh(bool areLate, bool accepts)
    {
        ScriptedRaft node = Start(Lost);
        RecoveryNotice response = Ask(node);
        if (areLate) node.TimeOut();
        Assert.False(node.ReceiveFromLeader().From(2, response).From(3, response).Raft.Counts);
        Assert.Equal(accepts, node.TimeOut().Raft.Counts);
    }

    [Fact]
    public void Late_responses_that_nothing_was_committed_end_no_recovery_under_a_leader()
    {
        ScriptedRaft node = Start(Lost);
        RecoveryNotice response = Ask(node) with { Reason = RecoveryReason.None, Last = LogPosition.Origin };
        Assert.True(node.ReceiveFromLeader().From(2, response).From(3, response).Raft.IsRecovering);
    }

    [Fact]
    public void An_abandoned_node_evaluates_no_reports()
    {
        ScriptedRaft node = Start(Lost with { Committed = 3 });
        RecoveryNotice response = Ask(node);
        node.Append(3, At(3, 3), 0).Wait(1000);
        Assert.Empty(node.From(2, response).Stages);
        Assert.Empty(node.From(3, response).Stages);
    }

    [Theory]
    [InlineData(RecoveryReason.Damaged, false, false)]
    [InlineData(RecoveryReason.Damaged, true, true)]
    [InlineData(RecoveryReason.Superseded, false, true)]
    public void A_recovery_ends_if_a_quorum_of_known_members_reports_empty_logs_unless_the_node_is_a_stale_copy(
        RecoveryReason reason, bool isInitial, bool goesOn)
    {
        ScriptedRaft node = Start(new() { Recovery = reason, IsInitial = isInitial });
        RecoveryNotice response = Ask(node) with { Reason = RecoveryReason.None, Last = LogPosition.Origin };
        Assert.Equal(goesOn, node.From(2, response).From(3, response).Raft.IsRecovering);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_learner_that_turns_out_to_hold_more_is_reported_unless_an_operator_has_given_it_up(bool isRequested)
    {
        ScriptedRaft node = Start(Lost with { Members = "1 2 3 (4)" });
        RecoveryNotice response = Ask(node);
        Assert.True(node.From(2, response).From(3, response).From(4, response).Raft.Counts);
        if (isRequested) RequestAcceptLoss(node);
        node.From(4, response with { Last = At(2, 9) });
        Assert.Equal(isRequested ? [] : [new RecoveryEvent(RecoveryStage.HeldByLearner, Lost.Recovery, At(2, 3), At(2, 9))], node.Events);
    }

    [Fact]
    public void A_learner_that_holds_more_is_reported_again_after_the_loss_was_accepted()
    {
        ScriptedRaft node = Start(Lost with { Members = "1 2 3 (4)" });
        RecoveryNotice response = Ask(node);
        Assert.Equal([RecoveryStage.HeldByLearner], node.From(2, response).From(3, response).From(4, response with { Last = At(2, 9) }).Stages);
        Assert.Equal([RecoveryStage.LossAccepted], node.From(2, response with { Last = At(2, 9) }).Stages);
        Assert.Equal([RecoveryStage.HeldByLearner], node.From(4, response with { Last = At(3, 10) }).Stages);
    }

    [Theory]
    [InlineData(RecoveryReason.None)]
    [InlineData(RecoveryReason.Superseded)]
    public void An_intact_node_or_a_stale_copy_has_no_loss_to_accept(RecoveryReason reason) =>
        Assert.Equal(new LossDecision(LossOutcome.NothingToAccept), RequestAcceptLoss(Start(new() { Recovery = reason })));

    [Fact]
    public void A_recovering_node_would_accept_a_loss_if_the_admin_request_names_the_silent_peers()
    {
        Assert.True(Start(Lost).Raft.WouldAcceptLoss([N2, N3]));
        Assert.False(Start(Lost).Raft.WouldAcceptLoss([N2]));
        Assert.False(Start().Raft.WouldAcceptLoss([N2, N3]));
    }

    [Theory]
    [InlineData("1 2 3", 9, 0, 2, 9)]
    [InlineData("1 2 3", 9, 10, 1, 3)]
    [InlineData("1 2 3", 3, 0, 1, 3)]
    [InlineData("1 2 3", 2, 0, 1, 3)]
    [InlineData("(1) 2 3", 9, 0, 2, 9)]
    public void An_accept_loss_request_returns_the_longest_log_among_nodes_that_have_not_been_silent_for_long(
        string members, long reported, int unanswered, uint longest, long last)
    {
        ScriptedRaft node = Start(Lost with { Members = members });
        node.From(2, Ask(node) with { Last = At(2, reported) });
        for (int i = 0; i < unanswered; i++) node.TimeOut();
        Assert.Equal(new LossDecision(LossOutcome.Accepted, new NodeId(longest), At(2, last)), RequestAcceptLoss(node));
        Assert.Equal([new RecoveryEvent(RecoveryStage.LossOrdered, Lost.Recovery, At(2, 3), At(2, last))], node.Events);
    }

    [Theory]
    [InlineData("(1) 2 3", 2)]
    [InlineData("(1) 2 3", 3)]
    [InlineData("w1 2 3", 3)]
    public void A_node_that_cannot_lead_names_a_voter_in_its_accept_loss_response_even_if_its_own_log_is_as_long(string members, long reported)
    {
        ScriptedRaft node = Start(Lost with { Members = members });
        node.From(2, Ask(node) with { Last = At(2, reported) });
        Assert.Equal(new LossDecision(LossOutcome.Accepted, N2, At(2, reported)), RequestAcceptLoss(node));
    }

    [Fact]
    public void An_abandoned_node_reports_no_missing_members_not_even_itself()
    {
        ScriptedRaft node = Start(Lost with { Committed = 3 }).Append(3, At(3, 3), 0);
        for (int i = 0; i < 12; i++) node.TimeOut();
        Assert.Empty(node.Raft.MissingMembers);
    }

    [Fact]
    public void A_node_that_may_no_longer_be_a_voter_reports_its_own_log_as_the_longest()
    {
        ScriptedRaft node = Start(Lost with { Logged = (3, "(1) 2 3") });
        RequestAcceptLoss(node);
        Assert.Equal([new RecoveryEvent(RecoveryStage.LossOrdered, Lost.Recovery, At(2, 3), At(2, 3))], node.Events);
    }

    [Fact]
    public void After_an_accepted_loss_a_node_helps_only_the_longest_log_to_lead()
    {
        ScriptedRaft node = AcceptedBehindLongerLog().From(2, new Heartbeat(2, 0, 1));
        Assert.Equal(Role.Follower, node.TimeOut().Raft.Role);
        Assert.Empty(node.From(3, new VoteRequest(3, At(2, 8), false)).Promised);
        Assert.Equal([new VoteResponse(3, true, GivenUpTerm: 2)], node.From(2, new VoteRequest(3, At(2, 9), false)).PromisedTo<object>(2));
    }

    [Fact]
    public void An_accepted_loss_is_over_when_an_entry_of_the_next_leader_is_committed_and_durable()
    {
        ScriptedRaft node = Start(Lost);
        RequestAcceptLoss(node);
        Assert.True(node.Append(3, At(2, 3), 3).Raft.IsRecovering);
        Assert.True(node.Append(3, At(2, 3), 4, Entries(4, 3)).Raft.IsRecovering);
        Assert.Equal([RecoveryStage.Ended], node.Sync().Stages);
        Assert.Empty(node.Sent);
    }

    [Fact]
    public void A_late_commit_of_the_old_leader_does_not_end_an_accepted_loss() =>
        Assert.True(AcceptedBehindLongerLog().Append(2, At(2, 3), 3).Raft.IsRecovering);

    [Fact]
    public void A_commit_index_that_was_only_read_from_disk_does_not_end_the_recovery_after_an_accepted_loss()
    {
        ScriptedRaft node = Start(Lost with { Committed = 3 });
        RequestAcceptLoss(node);
        Assert.True(node.From(2, new Heartbeat(2, 3, 1)).Raft.IsRecovering);
        Assert.False(node.Append(2, At(2, 3), 3).Raft.IsRecovering);
    }

    [Fact]
    public void A_leader_ends_its_accepted_loss_with_its_first_commit()
    {
        ScriptedRaft node = Start(Lost);
        RequestAcceptLoss(node);
        Assert.True(node.Win().Sync().Raft.IsRecovering);
        Assert.Equal([RecoveryStage.Ended], node.Accepted(2).Stages);
    }

    [Fact]
    public void Members_are_reported_missing_only_without_a_leader_and_never_by_a_stale_copy()
    {
        ScriptedRaft node = LongUnanswered(Lost);
        Assert.Equal([RecoveryStage.MembersMissing], node.Stages);
        Assert.Empty(node.ReceiveFromLeader().Raft.MissingMembers);
        Assert.Equal([N2, N3], node.Wait(1000).Pass().Raft.MissingMembers);
        Assert.Empty(LongUnanswered(new() { Recovery = RecoveryReason.Superseded }).Raft.MissingMembers);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Contact_from_a_leader_resets_the_silence_of_the_missing_members(bool byHeartbeat)
    {
        ScriptedRaft node = LongUnanswered(Lost);
        if (byHeartbeat) node.From(2, new Heartbeat(2, 0, 1));
        else node.Append(2, At(2, 3), 0);
        Assert.Empty(node.Wait(1000).Pass().Raft.MissingMembers);
    }

    /// <summary>Makes the node poll its peers, and returns the response of a peer with the same loss and the same log.</summary>
    private static RecoveryNotice Ask(ScriptedRaft node) =>
        Assert.Single(node.TimeOut().SentTo<RecoveryNotice>(2)) with { Step = RecoveryStep.Answer, MayLead = true };

    private static RecoveryNotice ReportOf(ScriptedRaft node) =>
        Assert.Single(node.From(3, new RecoveryNotice(2, RecoveryStep.Report, 7, default, default, false, false)).SentTo<RecoveryNotice>(3));

    private static LossDecision RequestAcceptLoss(ScriptedRaft node)
    {
        LossDecision response = node.Raft.AcceptLoss(node.Now, N1, N2, N3, N4);
        node.Pass();
        return response;
    }

    private static ScriptedRaft AcceptedBehindLongerLog()
    {
        ScriptedRaft node = Start(Lost);
        RequestAcceptLoss(node.From(2, Ask(node) with { Last = At(2, 9) }));
        return node;
    }

    private static ScriptedRaft LongUnanswered(RaftSetup setup)
    {
        ScriptedRaft node = Start(setup);
        for (int i = 0; i < 10; i++) node.TimeOut();
        return node;
    }
}
