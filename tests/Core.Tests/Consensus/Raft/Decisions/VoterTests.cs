using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers how a node responds to candidates (paper §5.2, §5.4.1, thesis §9.6).</summary>
public sealed class VoterTests
{
    private const string TermOver = "the candidate's term is stale";
    private const string NotCounting = "this node does not count toward a quorum, or is recovering";
    private const string Protecting = "this node is the leader, has recently heard from a leader, or has just started";
    private const string Behind = "the candidate's log is behind";
    private const string AlreadyVoted = "this node has already voted, or the request was addressed to a different data directory";

    [Theory]
    [InlineData(6, 3, 0, null)]
    [InlineData(6, 3, 3, null)]
    [InlineData(5, 3, 0, null)]
    [InlineData(5, 3, 2, null)]
    [InlineData(5, 3, 3, AlreadyVoted)]
    [InlineData(4, 3, 0, TermOver)]
    [InlineData(6, 2, 0, Behind)]
    public void A_pre_vote_gets_the_response_that_the_vote_would_and_changes_nothing(long term, long last, uint votedFor, string? rejection)
    {
        ScriptedRaft node = StartAndWaitOneTimeout(new() { Term = 5, VotedFor = votedFor });
        TimeSpan deadline = node.Raft.NextDeadline;
        node.From(2, new PreVoteRequest(term, At(2, last)));
        Assert.Equal([new PreVoteResponse(rejection is null ? term : 5, rejection is null)], node.SentTo<object>(2));
        Assert.Equal([new VoteDecided(N2, term, IsPreVote: true, rejection)], node.Events);
        Assert.Equal((new HardState(5, new NodeId(votedFor)), deadline), (node.Raft.HardState, node.Raft.NextDeadline));
    }

    [Theory]
    [InlineData(6, 3, 3, null)]
    [InlineData(5, 3, 0, null)]
    [InlineData(5, 3, 2, null)]
    [InlineData(5, 3, 3, AlreadyVoted)]
    [InlineData(4, 3, 0, TermOver)]
    [InlineData(6, 2, 0, Behind)]
    public void A_vote_waits_for_the_disk_and_restarts_the_timer_and_a_rejection_does_neither(long term, long last, uint votedFor, string? rejection)
    {
        ScriptedRaft node = Start(new() { Term = 5, VotedFor = votedFor }).Wait(5000).From(2, new VoteRequest(term, At(2, last), false));
        bool isGranted = rejection is null;
        Assert.Equal([new VoteResponse(Math.Max(term, 5), isGranted)], isGranted ? node.PromisedTo<object>(2) : node.SentTo<object>(2));
        Assert.Empty(isGranted ? node.Sent : node.Promised);
        Assert.Equal(new VoteDecided(N2, term, IsPreVote: false, rejection), node.Events[^1]);
        Assert.Equal(isGranted, node.Raft.NextDeadline > node.Now);
        Assert.Equal(isGranted, node.Raft.HardState.VotedFor == N2);
    }

    [Fact]
    public void A_vote_that_is_given_again_is_not_written_again() =>
        Assert.True(StartAndWaitOneTimeout(new() { VotedFor = 2 }).From(2, new VoteRequest(2, At(2, 3), false)).Written.IsEmpty);

    [Fact]
    public void A_recovering_node_grants_neither_a_pre_vote_nor_a_vote()
    {
        ScriptedRaft node = StartAndWaitOneTimeout(new() { Recovery = RecoveryReason.UnsyncedLost });
        Assert.Equal(NotCounting, RejectionReason(node.From(2, new PreVoteRequest(3, At(2, 3)))));
        Assert.Equal(NotCounting, RejectionReason(node.From(2, new VoteRequest(3, At(2, 3), false))));
    }

    [Theory]
    [InlineData(0, false, Protecting)]
    [InlineData(2, false, null)]
    [InlineData(0, true, null)]
    public void While_a_leader_is_protected_a_vote_is_granted_only_if_it_was_already_given_or_is_for_a_transfer(
        uint votedFor, bool isTransfer, string? rejection) =>
        Assert.Equal(rejection, RejectionReason(Start(new() { VotedFor = votedFor }).From(2, new VoteRequest(2, At(2, 3), isTransfer))));

    [Theory]
    [InlineData(999, Protecting)]
    [InlineData(1000, null)]
    public void A_leader_is_protected_for_the_shortest_election_timeout_after_its_last_contact(int silentMs, string? rejection) =>
        Assert.Equal(rejection, RejectionReason(StartAndWaitOneTimeout().ReceiveFromLeader().Wait(silentMs).From(3, new PreVoteRequest(3, At(2, 3)))));

    [Theory]
    [InlineData("1 2 3", 2, 4999, Protecting)]
    [InlineData("1 2 3", 2, 5000, null)]
    [InlineData("1 (2)", 2, 1000, null)]
    [InlineData("1 2 3", 0, 0, null)]
    public void After_startup_votes_are_denied_for_the_promised_protection_time_if_another_node_may_have_been_leader(
        string members, long term, int ms, string? rejection)
    {
        ScriptedRaft node = Start(new() { Members = members, Log = [], Term = term, ProtectedMs = 5000 });
        Assert.Equal(rejection, RejectionReason(node.Wait(ms).From(2, new PreVoteRequest(3, At(2, 3)))));
    }

    [Fact]
    public void No_vote_is_given_in_a_term_whose_leader_is_known() =>
        Assert.Equal(AlreadyVoted, RejectionReason(StartAndWaitOneTimeout().ReceiveFromLeader().Wait(1000).From(3, new VoteRequest(2, At(2, 3), false))));

    [Theory]
    [InlineData(1000, null)]
    [InlineData(1001, AlreadyVoted)]
    [InlineData(0, AlreadyVoted)]
    public void A_member_grants_and_repeats_a_vote_only_if_the_request_names_its_own_directory(ulong voter, string? rejection)
    {
        ScriptedRaft node = StartAndWaitOneTimeout(new() { AreDirectoriesKnown = true });
        var request = new VoteRequest(3, At(2, 3), false, DirectoryOf(2), new NodeIdentity(voter));
        Assert.Equal(rejection, RejectionReason(node.From(2, request)));
        Assert.Equal(rejection, RejectionReason(node.From(2, request)));
    }

    [Fact]
    public void A_vote_that_forms_a_cluster_is_given_once()
    {
        ScriptedRaft node = Start(RaftSetup.Forming);
        var request = new VoteRequest(1, LogPosition.Origin, false, DirectoryOf(2));
        Assert.Null(RejectionReason(node.From(2, request)));
        Assert.Equal(AlreadyVoted, RejectionReason(node.From(2, request)));
    }

    [Theory]
    [InlineData(0, AlreadyVoted)]
    [InlineData(1000, null)]
    public void A_node_that_knows_of_a_cluster_does_not_help_to_form_another(ulong voter, string? rejection)
    {
        ScriptedRaft node = Start(RaftSetup.Forming).From(3, new IdentityNotice(1, new NodeIdentity(77), default, At(1, 5)));
        Assert.Equal(rejection, RejectionReason(node.From(2, new PreVoteRequest(1, LogPosition.Origin, DirectoryOf(2), new NodeIdentity(voter)))));
    }

    [Theory]
    [InlineData(2, 1)]
    [InlineData(3, 0)]
    public void A_rejected_candidate_that_is_not_a_member_also_gets_an_identity_notice(long last, int notices)
    {
        ScriptedRaft node = StartAndWaitOneTimeout(new() { AreDirectoriesKnown = true })
            .From(4, new PreVoteRequest(3, At(2, last), DirectoryOf(4), DirectoryOf(1)));
        Assert.Equal(notices, node.SentTo<IdentityNotice>(4).Length);
    }

    [Theory]
    [InlineData("w1 2 3", 2, 1000, true)]
    [InlineData("w1 2 3", 3, 1000, false)]
    [InlineData("w1 2 3", 2, 999, false)]
    [InlineData("1 2 3", 2, 1000, false)]
    public void A_witness_without_a_leader_reports_its_last_position_to_a_candidate_with_a_shorter_log(string members, long last, int ms, bool reports)
    {
        ScriptedRaft node = Start(new() { Members = members }).Wait(ms).From(2, new PreVoteRequest(3, At(2, last)));
        Assert.Equal(reports ? [(RecoveryStep.Witnessed, At(2, 3))] : [], node.SentTo<RecoveryNotice>(2).Select(notice => (notice.Step, notice.Last)));
    }

    [Theory]
    [InlineData(4, false, true)]
    [InlineData(3, false, false)]
    [InlineData(2, false, false)]
    [InlineData(4, true, false)]
    public void A_witness_that_is_ahead_is_reported_while_there_is_no_leader(long witnessed, bool hasLeader, bool isReported)
    {
        ScriptedRaft node = hasLeader ? Start().ReceiveFromLeader() : Start();
        node.From(3, new RecoveryNotice(2, RecoveryStep.Witnessed, 0, At(2, witnessed), default, true, false));
        Assert.Equal(isReported ? [new WitnessEvent(WitnessStage.Ahead, N3, witnessed)] : [], node.Events);
    }

    /// <summary>The configuration is at 1:2, and the log ends with 2:3.</summary>
    [Theory]
    [InlineData("(1) 2 3", 1, 2, 1000, 1000, 1000, true)]
    [InlineData("(1) 2 3", 1, 1, 1000, 1000, 1000, false)]
    [InlineData("(1) 2 3", 2, 3, 1000, 1000, 1000, false)]
    [InlineData("(1) 2 3", 1, 2, 999, 1000, 1000, false)]
    [InlineData("(1) 2 3", 1, 2, 1000, 1001, 1000, false)]
    [InlineData("(1) 2 3", 1, 2, 1000, 1001, 1001, false)]
    [InlineData("(w1) 2 3", 1, 2, 1000, 1000, 1000, false)]
    public void An_eligible_learner_campaigns_after_a_pre_vote_request_from_a_candidate_with_the_same_members_and_a_shorter_log(
        string members, long term, long last, int ms, ulong asked, ulong directory, bool campaigns)
    {
        ScriptedRaft node = Start(new() { Members = members, Logged = (2, members), AreDirectoriesKnown = true, Directory = directory });
        node.Wait(ms).From(2, new PreVoteRequest(3, At(term, last), DirectoryOf(2), new NodeIdentity(asked))).TimeOut();
        Assert.Equal(campaigns ? 1 : 0, node.SentTo<PreVoteRequest>(3).Length);
    }

    [Fact]
    public void A_demoted_leader_does_not_campaign_because_of_a_pre_vote_request_from_before_its_leadership()
    {
        ScriptedRaft node = StartAndWaitOneTimeout().From(2, new PreVoteRequest(3, At(1, 2))).Win().Sync().Accepted(2);
        node.Change(1, MembershipTarget.Learner).Sync().Accepted(2).Accepted(3);
        Assert.Equal(Role.Follower, node.TimeOut().Raft.Role);
    }

    private static string? RejectionReason(ScriptedRaft node) => Assert.Single(node.Events.OfType<VoteDecided>()).Refusal;
}
