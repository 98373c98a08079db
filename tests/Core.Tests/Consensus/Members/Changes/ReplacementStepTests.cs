using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Wire;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Members.Changes;

/// <summary>Covers each step of a replacement, and each reason to wait or to reject it (Z10).</summary>
public sealed class ReplacementStepTests
{
    private static readonly ReplacementStep Done = new(ReplacementStage.Done);

    [Theory]
    [InlineData("1 2 3", "1 2", "n1 n2 n3", MemberAttributes.None)]
    [InlineData("1 2 3", "1 2 3l", "n1 n2 n3", MemberAttributes.None)]
    [InlineData("1 2 3w", "1 2", "n1 n2 n3", MemberAttributes.Witness)]
    [InlineData("1 2 3l", "1 2 3lp", "n1 n2 n3", MemberAttributes.None)]
    [InlineData("1 2 3l", "1 2 3l", "n1 n2 (n3)", MemberAttributes.None)]
    [InlineData("1 2 3lr", "1 2 3", "n1 n2 (n3)", MemberAttributes.ReadOnly)]
    internal void A_member_leaves_joins_catches_up_and_regains_its_former_role(string members, string listed, string after, MemberAttributes attributes)
    {
        ScriptedRaft n1 = new ScriptedRaft(members, listed).Lead();
        n1.Stamps[3] = Wiped;
        n1.ReceiveFrom(3);
        var replacement = Replacement.Of(N3, n1.Raft);
        Assert.False(replacement.HasBegun);
        Assert.Equal(Made(MembershipTarget.Removed), Advance(n1, replacement));
        Assert.True(replacement.HasBegun);
        Assert.Equal(Waits(ReplacementReason.NotCommitted), Advance(n1, replacement));
        n1.Acknowledge(2);
        Assert.Equal(Made(MembershipTarget.Learner), Advance(n1, replacement));
        n1.Acknowledge(2);
        Assert.Equal(Waits(ReplacementReason.NotHeard), Advance(n1, replacement));
        n1.RunHeartbeat(3);
        n1.Acknowledge(2);
        Assert.Equal(Waits(ReplacementReason.NotCaughtUp), Advance(n1, replacement));
        n1.Acknowledge(3);
        if (after == "n1 n2 n3") Assert.Equal(Made(MembershipTarget.Voter), Advance(n1, replacement));
        n1.Acknowledge(2, 3);

        // The request remembers its own progress, even after a snapshot has removed those entries from the log.
        n1.Raft.OnSnapshotSaved(new SnapshotId(n1.Raft.Log.Last, 1, 1), n1.Now);
        Assert.Equal(Done, Advance(n1, replacement));
        Member member = n1.Raft.Membership.FindOrDefault(N3);
        Assert.Equal((after, OtherDirectory, attributes, "n3:1"), (n1.Raft.Membership.ToString(), member.Identity, member.Attributes, member.Address));
    }

    [Theory]
    [InlineData(false, true, true, ReplacementReason.Unknown)]
    [InlineData(true, true, false, ReplacementReason.NeverMember)]
    [InlineData(true, false, false, ReplacementReason.NotCommitted)]
    [InlineData(true, true, true, ReplacementReason.NotCommitted)]
    internal void A_non_member_is_added_only_if_it_is_listed_and_either_stays_a_learner_or_is_allowed_to_be_new(
        bool isListed, bool votes, bool mayBeNew, ReplacementReason reason) =>
        Assert.Equal(reason, Advance(new ScriptedRaft("1 2 3").Lead(), new Replacement(N4, isListed, votes, mayBeNew)).Reason);

    [Theory]
    [InlineData(false, ReplacementReason.WasRemoved)]
    [InlineData(true, ReplacementReason.NotCommitted)]
    internal void A_permanently_removed_node_is_added_again_only_if_the_request_allows_a_new_member(bool mayBeNew, ReplacementReason reason) =>
        Assert.Equal(reason, Advance(new ScriptedRaft("1 2 3 4!").Lead(), new Replacement(N4, true, becomesVoter: false, mayBeNew)).Reason);

    [Theory]
    [InlineData("1 2", null, null, null)]
    [InlineData("1 2", "said:1", null, "said:1")]
    [InlineData("1 2 3w", null, null, "n3:1")]
    [InlineData("1 2 3w", "said:1", "ordered:1", "ordered:1")]
    public void A_node_that_has_left_joins_at_the_address_in_the_admin_request_else_its_own_else_the_one_in_the_file(
        string listed, string? reported, string? requested, string? address)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3", listed, log: [MembershipEntry(1, 1, "1 2")]).Lead();
        n1.Admits(3, Wiped with { Address = reported }, MessageKind.PreVoteRequest);
        Replacement replacement = requested is null ? Replacement.Of(N3, n1.Raft) : new Replacement(N3, isListed: true) { Address = requested };
        Assert.Equal(address is null ? Rejected(ReplacementReason.Unknown) : Made(MembershipTarget.Learner), Advance(n1, replacement));
        Assert.Equal((address, listed.EndsWith('w')), (n1.Raft.Membership.FindOrDefault(N3).Address, n1.Raft.Membership.IsWitness(N3)));
    }

    [Theory]
    [InlineData("1 2 3", false)]
    [InlineData("1 2 3l", true)]
    public void Replacing_a_voter_that_responds_from_its_own_directory_is_done_if_it_was_promoted_recently_and_otherwise_rejected(string before, bool isDone)
    {
        ScriptedRaft n1 = new ScriptedRaft(before, log: [MembershipEntry(1, 1, "1 2 3")]).Lead();
        n1.RunHeartbeat(3);
        var replacement = new Replacement(N3, isListed: false);
        Assert.Equal(Waits(ReplacementReason.NotHeard), Advance(n1, replacement));
        n1.RunHeartbeat(3);
        Assert.Equal(isDone ? Done : Rejected(ReplacementReason.NotReplaced), Advance(n1, replacement));
    }

    [Theory]
    [InlineData(59, true)]
    [InlineData(61, false)]
    public void A_retried_request_is_reported_as_done_for_an_hour_although_a_snapshot_has_replaced_the_promotion(int minutes, bool isDone)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3l").Lead();
        n1.Acknowledge(2, 3);
        Assert.Equal(MembershipStatus.Proposed, n1.Change(new MembershipChange(N3, MembershipTarget.Voter)));
        n1.Acknowledge(2, 3);
        n1.Acknowledge(2, 3);
        n1.Raft.OnSnapshotSaved(new SnapshotId(n1.Raft.Log.Last, 1, 1), n1.Now);
        n1.Now += TimeSpan.FromMinutes(minutes);
        n1.ReceiveFrom(2);

        var repeated = new Replacement(N3, isListed: false);
        Advance(n1, repeated);
        n1.RunHeartbeat(2, 3);
        Assert.Equal(isDone ? Done : Rejected(ReplacementReason.NotReplaced), Advance(n1, repeated));
    }

    [Fact]
    public void A_retried_request_is_done_if_the_replaced_node_has_become_the_leader()
    {
        ScriptedRaft n1 = new ScriptedRaft("1l 2 3", log: [MembershipEntry(1, 1, "1 2 3")]).Lead();
        Assert.Equal(Done, Advance(n1, Replacement.Of(N1, n1.Raft)));
    }

    [Fact]
    public void A_request_promotes_a_learner_as_soon_as_it_has_caught_up_and_the_leader_is_not_busy()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3l").Lead();
        var replacement = new Replacement(N3, isListed: true);
        Advance(n1, replacement);
        n1.Propose(3);
        n1.Pass(ScriptedRaft.Options.ElectionTimeoutMin);
        n1.RunHeartbeat(3);
        Assert.Equal(Waits(ReplacementReason.NotCaughtUp), Advance(n1, replacement));
        n1.Acknowledge(3);
        n1.Raft.TransferLeadership(N2, n1.Now);
        Assert.Equal(Waits(ReplacementReason.IsBusy), Advance(n1, replacement));
        n1.Pass(ScriptedRaft.Options.ElectionTimeoutMax);
        n1.ReceiveFrom(2);
        n1.RunHeartbeat();
        Assert.Equal(Made(MembershipTarget.Voter), Advance(n1, replacement));
    }

    [Fact]
    public void A_member_that_another_request_removes_during_its_replacement_keeps_its_address_and_stays_a_witness()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3w", "1 2").Lead();
        var replacement = Replacement.Of(N3, n1.Raft);
        Assert.Equal(Waits(ReplacementReason.NotHeard), Advance(n1, replacement));
        n1.RunHeartbeat(2);
        Assert.Equal(MembershipStatus.Proposed, n1.Change(new MembershipChange(N3, MembershipTarget.Removed)));
        n1.Acknowledge(2);
        Assert.Equal(Made(MembershipTarget.Learner), Advance(n1, replacement));
        Assert.Equal(("n3:1", true), (n1.Raft.Membership.FindOrDefault(N3).Address, n1.Raft.Membership.IsWitness(N3)));
    }

    [Fact]
    public void Only_a_leader_replaces_a_node_and_it_replaces_neither_itself_nor_a_stale_copy()
    {
        var n1 = new ScriptedRaft("1 2 3");
        Assert.Equal(Rejected(ReplacementReason.NotLeader), Advance(n1, Replacement.Of(N3, n1.Raft)));
        Assert.Equal(Rejected(ReplacementReason.IsLeader), Advance(n1.Lead(), Replacement.Of(N1, n1.Raft)));
        n1.ReceiveRecoveryNotice(3, RecoveryReason.Superseded);
        Assert.Equal(Rejected(ReplacementReason.WrongDirectory) with { Standing = DirectoryStatus.OlderImage }, Advance(n1, Replacement.Of(N3, n1.Raft)));
    }

    private static ReplacementStep Advance(ScriptedRaft n1, Replacement replacement)
    {
        ReplacementStep step = replacement.Advance(n1.Raft, n1.Now);
        n1.Pump();
        return step;
    }

    private static ReplacementStep Made(MembershipTarget target) => new(ReplacementStage.Waits, ReplacementReason.NotCommitted, target);

    private static ReplacementStep Waits(ReplacementReason reason) => new(ReplacementStage.Waits, reason);

    private static ReplacementStep Rejected(ReplacementReason reason) => new(ReplacementStage.Refused, reason);
}
