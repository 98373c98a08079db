using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Members.Changes;

/// <summary>Covers when a leader changes the membership, and the effects of a change (Z1, Z2).</summary>
public sealed class LeaderChangeTests
{
    private static readonly MembershipChange AddLearner = new(new NodeId(9), MembershipTarget.Learner);
    private static readonly MembershipChange Promote = new(N4, MembershipTarget.Voter);

    [Fact]
    public void A_change_needs_a_leader_that_has_committed_in_its_term_and_has_nothing_else_under_way()
    {
        var n1 = new ScriptedRaft("1 2 3");
        Assert.Equal(MembershipStatus.NotLeader, n1.Change(AddLearner));
        Assert.Equal(MembershipStatus.NotReady, n1.Elect().Change(AddLearner));
        n1.Acknowledge(2);
        Assert.Equal(MembershipStatus.NotMember, n1.Change(Promote));
        Assert.Equal(MembershipStatus.Unchanged, n1.Change(new MembershipChange(N2, MembershipTarget.Voter)));
        Assert.Equal(1, n1.Raft.Log.LastIndex);
        Assert.Equal(MembershipStatus.Proposed, n1.Change(AddLearner));
        Assert.Equal(MembershipStatus.Busy, n1.Change(AddLearner with { Node = N4 }));
        n1.Acknowledge(2);
        Assert.True(n1.Raft.TransferLeadership(N3, n1.Now));
        Assert.Equal(MembershipStatus.Busy, n1.Change(AddLearner with { Node = N4 }));
        Assert.Equal("n1 n2 n3 (n9)", n1.Raft.Membership.ToString());
    }

    [Theory]
    [InlineData(1, 2, 1000, MembershipStatus.Proposed)]
    [InlineData(1, 3, 1000, MembershipStatus.NotCaughtUp)]
    [InlineData(1, 300, 900, MembershipStatus.Proposed)]
    [InlineData(0, 0, 0, MembershipStatus.NotCaughtUp)]
    internal void A_learner_is_promoted_if_it_holds_something_and_lacks_few_entries_or_only_recent_ones(long held, int more, int ageMs, MembershipStatus status)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3 4l").Elect();
        n1.Acknowledge(2);
        if (held > 0) n1.Acknowledge(4);
        n1.Propose(more);
        n1.Pass(Ms(ageMs));
        Assert.Equal(status, n1.Change(Promote));
        Assert.Equal(status == MembershipStatus.Proposed, n1.Raft.Membership.IsVoter(N4));
    }

    [Fact]
    public void A_learner_has_not_caught_up_before_the_log_names_its_directory()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3 4l?").Elect();
        n1.RunHeartbeat();
        n1.Acknowledge(4);
        Assert.False(n1.Raft.HasCaughtUp(N4));
        n1.Acknowledge(2);
        Assert.Equal(Parse("1 2 3 4l"), n1.Raft.Membership);
        Assert.True(n1.Raft.HasCaughtUp(N4));
        Assert.False(n1.Raft.HasCaughtUp(new NodeId(9)));
    }

    [Theory]
    [InlineData(1999, false, MembershipStatus.Proposed)]
    [InlineData(2000, false, MembershipStatus.WouldStop)]
    [InlineData(0, true, MembershipStatus.WouldStop)]
    internal void A_change_is_rejected_unless_a_quorum_of_the_next_voters_is_alive_and_counts(int silentMs, bool isRecovering, MembershipStatus status)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        if (isRecovering) n1.ReceiveRecoveryNotice(2);
        n1.Pass(Ms(silentMs));
        n1.ReceiveFrom(3);
        Assert.Equal(status, n1.Change(new MembershipChange(N3, MembershipTarget.Removed)));
    }

    [Fact]
    public void A_change_of_the_voters_ends_the_lease_until_a_later_round_is_confirmed_and_a_new_learner_does_not()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3 4l").Lead();
        n1.RunHeartbeat(2);
        n1.Change(AddLearner);
        Assert.True(n1.Raft.HoldsLeaseAt(n1.Now));
        n1.Acknowledge(2);
        Assert.Equal(MembershipStatus.Proposed, n1.Change(Promote));
        n1.ReceiveFrom(3);
        Assert.False(n1.Raft.HoldsLeaseAt(n1.Now));
        n1.RunHeartbeat(2, 3);
        Assert.True(n1.Raft.HoldsLeaseAt(n1.Now));
    }

    [Fact]
    public void A_joint_configuration_is_completed_when_it_is_committed_itself()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3 4l").Lead();
        n1.Propose();
        n1.Change(Promote, new MembershipChange(N3, MembershipTarget.Removed));
        n1.AcknowledgeUpTo(2, 2);
        Assert.Equal((2, "n1 n2 -n3 +n4"), (n1.Raft.CommitIndex, n1.Raft.Membership.ToString()));
        n1.Acknowledge(2);
        Assert.Equal((4, "n1 n2 n4"), (n1.Raft.MembershipIndex, n1.Raft.Membership.ToString()));
    }

    [Fact]
    public void A_removed_leader_leads_until_that_is_committed_and_then_has_a_voter_campaign()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.Change(new MembershipChange(N1, MembershipTarget.Removed));
        n1.Acknowledge(2);
        Assert.True(n1.Raft.IsLeader);
        n1.Pass(Ms(1));
        n1.Acknowledge(3);
        Assert.Equal((Role.Follower, NodeId.None), (n1.Raft.Role, n1.Raft.Leader));
        Assert.Equal([(N3, new TimeoutNow(2))], n1.Take<TimeoutNow>());
    }

    [Fact]
    public void A_learner_that_had_to_be_elected_leads_until_an_entry_of_its_term_is_committed()
    {
        var n1 = new ScriptedRaft("1l 2 3", log: [Noop(1, 1)]);
        n1.Receive(2, new PreVoteRequest(2, default, DirectoryOf(2), DirectoryOf(1)));
        n1.Elect().Acknowledge(2);
        Assert.True(n1.Raft.IsLeader);
        n1.Acknowledge(3);
        Assert.False(n1.Raft.IsLeader);
    }

    [Fact]
    public void A_membership_is_reported_when_it_takes_effect_or_is_rolled_back_but_not_for_a_directory_update()
    {
        var n1 = new ScriptedRaft("1 2 3");
        n1.Append(2, default, 0, MembershipEntry(2, 1, "1 2 3 4l?"), MembershipEntry(2, 2, "1 2 3 4l"));
        Assert.Equal([new MembershipEvent(MembershipStage.InEffect, Parse("1 2 3 4l?"), 1)], n1.EventsOf<MembershipEvent>());
        Assert.NotNull(n1.Raft.ProgressOf(N4));
        n1.Append(3, default, 0, Noop(3, 1));
        Assert.Equal([new MembershipEvent(MembershipStage.InEffect, Parse("1 2 3"), 0)], n1.EventsOf<MembershipEvent>());
        Assert.Null(n1.Raft.ProgressOf(N4));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_leader_logs_the_new_incarnation_of_any_member_once_when_it_may_change_the_membership(uint id)
    {
        var n1 = new ScriptedRaft("1 2 3", directory: StampOf(1, incarnation: id == 1 ? 3u : 2u));
        n1.Stamps[id] = StampOf(id, incarnation: 3);
        Assert.Equal(1, n1.Elect().Raft.Log.LastIndex);
        n1.Acknowledge(2, 3);
        Assert.Equal((2, 2, IncarnationOf(3)), (n1.Raft.Log.LastIndex, n1.Raft.CommitIndex, n1.Raft.Membership.FindOrDefault(new NodeId(id)).Incarnation));
    }

    [Fact]
    public void A_leader_without_a_directory_logs_no_directories()
    {
        ScriptedRaft n1 = new ScriptedRaft("1? 2?", directory: default(DirectoryStamp)).Elect();
        n1.RunHeartbeat();
        n1.Acknowledge(2);
        Assert.Equal((1, 1), (n1.Raft.CommitIndex, n1.Raft.Log.LastIndex));
    }

    [Theory]
    [InlineData("1 2 3", false)]
    [InlineData("1 2 3?", false)]
    [InlineData("1 2 3x", true)]
    [InlineData("1 2 3l", true)]
    [InlineData("1 2", true)]
    public void A_voter_is_a_recent_replacement_if_it_previously_had_no_vote_or_another_directory(string before, bool hasTakenPlace) =>
        Assert.Equal(hasTakenPlace, new ScriptedRaft(before, log: [MembershipEntry(1, 1, "1 2 3")]).Raft.IsRecentReplacement(N3));

    [Theory]
    [InlineData("1 2 9", "1 2 3", false, true)]
    [InlineData("new 1 2 9", "1 2 3", false, false)]
    [InlineData("1 2", "1 2", false, false)]
    [InlineData("1 2", "1 2", true, true)]
    [InlineData("1", "1", true, true)]
    [InlineData("1 2 3", "1 2 3", true, false)]
    public void A_node_may_be_a_former_member_if_an_earlier_membership_lists_it_or_a_compacted_log_seems_to_lack_a_voter(
        string before, string after, bool isCut, bool mayHaveLeft)
    {
        var n1 = new ScriptedRaft(before, log: [MembershipEntry(1, isCut ? 2 : 1, after)], snapshot: isCut ? new LogPosition(1, 1) : default);
        Assert.Equal(mayHaveLeft, n1.Raft.MayHaveLeft(new NodeId(9)));
    }

    [Theory]
    [InlineData(1999, MembershipStatus.Proposed)]
    [InlineData(2000, MembershipStatus.NotCaughtUp)]
    internal void The_feature_level_is_raised_only_if_every_member_has_responded_within_an_election_timeout(int silentMs, MembershipStatus status)
    {
        ScriptedRaft n1 = new ScriptedRaft(Parse("1 2 3l")).Lead();
        n1.Pass(Ms(silentMs));
        n1.ReceiveFrom(2);
        Assert.Equal(status, n1.Raft.RaiseFeatureLevel(n1.Now, out FeatureLevel level));
        FeatureLevel expected = status == MembershipStatus.Proposed ? FeatureLevel.Newest : FeatureLevel.OldestServed;
        Assert.Equal((expected, expected), (level, n1.Raft.Membership.Level));
    }

    [Theory]
    [InlineData(1, 1, 0, 0, 2)]
    [InlineData(1, 1, 0, 1, 3)]
    [InlineData(1, 1, 1, 0, 2)]
    [InlineData(2, 1, 0, 1, 2)]
    [InlineData(1, 2, 1, 0, 3)]
    public void The_successor_is_the_voter_with_the_longest_log_and_the_most_recent_response_breaks_a_tie(
        long held2, long held3, int lastContact2, int lastContact3, uint successor)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.Propose();
        n1.AcknowledgeUpTo(2, held2);
        n1.AcknowledgeUpTo(3, held3);
        n1.Pass(Ms(1));
        if (lastContact2 > 0) n1.ReceiveFrom(2);
        if (lastContact3 > 0) n1.ReceiveFrom(3);
        Assert.Equal(new NodeId(successor), n1.Raft.FindSuccessor());
        Assert.Equal(new NodeId(5 - successor), n1.Raft.FindSuccessor(peer => peer.Value != successor));
    }

    [Fact]
    public void Leadership_goes_to_no_learner_witness_or_voter_that_does_not_count_and_only_from_a_leader()
    {
        var n1 = new ScriptedRaft("1 2 3w 4l");
        Assert.Equal(NodeId.None, n1.Raft.FindSuccessor());
        Assert.False(n1.Raft.TransferLeadership(N2, n1.Now));
        n1.Lead().ReceiveRecoveryNotice(2);
        for (uint id = 0; id <= 5; id++) Assert.False(n1.Raft.TransferLeadership(new NodeId(id), n1.Now));
    }

    [Fact]
    public void Only_the_transfer_target_gets_TimeoutNow_once_it_has_the_complete_log_and_that_forfeits_the_lease()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.Propose();
        Assert.True(n1.Raft.TransferLeadership(N2, n1.Now));
        Assert.False(n1.Raft.TransferLeadership(N3, n1.Now));
        n1.Acknowledge(3);
        Assert.False(n1.Raft.HasForfeitedLease);
        n1.Acknowledge(2);
        Assert.Equal([(N2, new TimeoutNow(2))], n1.Take<TimeoutNow>());
        Assert.True(n1.Raft.HasForfeitedLease);
    }

    [Theory]
    [InlineData("1 2 3", RecoveryReason.None, 2, 2, true)]
    [InlineData("1 2 3", RecoveryReason.None, 3, 2, false)]
    [InlineData("1 2 3", RecoveryReason.None, 2, 1, false)]
    [InlineData("1 2 3", RecoveryReason.Damaged, 2, 2, false)]
    [InlineData("1l 2 3", RecoveryReason.None, 2, 2, false)]
    [InlineData("1w 2 3", RecoveryReason.None, 2, 2, false)]
    [InlineData("new 1 2 3", RecoveryReason.None, 2, 2, false)]
    public void Only_a_voter_that_may_lead_campaigns_on_TimeoutNow_from_its_current_leader(
        string members, RecoveryReason recovery, uint from, long term, bool campaigns)
    {
        ScriptedRaft n1 = new ScriptedRaft(members, recovery: recovery).Follow(term: 2);
        n1.Receive(from, new TimeoutNow(term));
        Assert.Equal(campaigns ? 3 : 2, n1.Raft.Term);
    }

    [Fact]
    public void A_leader_does_not_campaign_on_TimeoutNow_from_its_own_id()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.Raft.OnTimeoutNow(N1, new TimeoutNow(2), n1.Now);
        Assert.True(n1.Raft.IsLeader);
    }
}
