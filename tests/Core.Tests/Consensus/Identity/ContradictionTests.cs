using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Recovery;
using DEngine.Core.Tests.Members.Scripted;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Members.Scripted.Roster;

namespace DEngine.Core.Tests.Identity;

/// <summary>
/// Covers a leader's message that contradicts a node's log. Either the node is abandoned, which means that it holds entries that the cluster has given up
/// and must no longer take part (Y6, Y7), or the message is rejected as one that no correct leader could send (M2).
/// </summary>
public sealed class ContradictionTests
{
    private static readonly LogPosition Committed = new(1, 2);

    [Theory]
    [InlineData(2, 2, new long[0], true)]
    [InlineData(1, 1, new long[] { 2 }, true)]
    [InlineData(0, 0, new long[] { 1, 2 }, true)]
    [InlineData(0, 0, new long[] { 1, 1, 2 }, false)]
    [InlineData(2, 3, new long[0], false)]
    public void An_append_that_differs_at_or_before_the_commit_index_abandons_the_node(long previousTerm, long previousIndex, long[] terms, bool isAbandoned)
    {
        ScriptedRaft n1 = Follower();
        n1.Append(3, new LogPosition(previousTerm, previousIndex), 0, [.. terms.Select((term, i) => Noop(term, previousIndex + 1 + i))]);
        AssertAbandoned(n1, isAbandoned, Committed, new LogPosition(2, 2));
        Assert.Equal(isAbandoned ? 0 : 1, n1.Take<AppendAccepted>().Count + n1.Take<AppendRejected>().Count);
    }

    [Fact]
    public void An_abandoned_node_responds_to_every_message_from_its_leader_with_an_abandoned_notice()
    {
        ScriptedRaft n1 = Follower();
        n1.Append(3, new LogPosition(2, 2), 0);
        AssertAbandoned(n1, true, Committed, new LogPosition(2, 2));
        n1.Append(3, new LogPosition(1, 3), 0, Noop(3, 4));
        n1.Receive(2, Contradiction(3, new LogPosition(2, 2)));
        Assert.Equal([RecoveryStep.Abandoned, RecoveryStep.Abandoned], n1.Take<RecoveryNotice>().Select(sent => sent.Message.Step));
        Assert.Equal((3, DirectoryStatus.Abandoned), (n1.Raft.Log.LastIndex, n1.Raft.Standing));
        Assert.Empty(n1.EventsOf<RecoveryEvent>());
        Assert.Empty(n1.EventsOf<MembershipEvent>());
    }

    [Theory]
    [InlineData(3, 2, 3, 1, 1, true)]
    [InlineData(3, 2, 3, 2, 2, true)]
    [InlineData(3, 2, 3, 1, 2, false)]
    [InlineData(3, 2, 3, 3, 3, false)]
    [InlineData(3, 3, 3, 1, 1, false)]
    [InlineData(3, 2, 2, 1, 1, false)]
    [InlineData(1, 2, 1, 1, 1, false)]
    public void The_current_leader_abandons_a_node_if_its_log_differs_or_ends_before_a_committed_entry_of_an_earlier_term(
        long term, uint from, long reportedIn, long lastTerm, long lastIndex, bool isAbandoned)
    {
        ScriptedRaft n1 = Follower().Follow(term);
        n1.Receive(from, Contradiction(reportedIn, new LogPosition(lastTerm, lastIndex)));
        AssertAbandoned(n1, isAbandoned, Committed, new LogPosition(lastTerm, lastIndex));
    }

    [Fact]
    public void A_notice_from_a_leader_that_contradicts_its_own_earlier_append_is_rejected()
    {
        ScriptedRaft n1 = Follower();
        n1.Append(3, Committed, 0);
        n1.Receive(2, Contradiction(3, new LogPosition(1, 1)));
        Assert.False(n1.Raft.IsAbandoned);
        Assert.Equal([new RejectedMessage(N2, ImpossibleMessage.ChangedEntry, 1, 2)], n1.EventsOf<RejectedMessage>());
    }

    [Theory]
    [InlineData(8, 2, true)]
    [InlineData(8, 3, false)]
    [InlineData(7, 2, false)]
    public void A_node_is_abandoned_if_its_log_has_entries_that_the_leaders_accepted_loss_discarded(ulong branch, long keptIndex, bool isAbandoned)
    {
        ScriptedRaft n1 = Follower();
        var kept = new LogPosition(1, keptIndex);
        n1.Stamps[2] = AfterLoss(branch, kept);
        n1.Append(3, Committed, 0);
        AssertAbandoned(n1, isAbandoned, new LogPosition(1, 3), kept);
        Assert.Equal(isAbandoned ? 0 : 1, n1.Take<AppendAccepted>().Count);
    }

    [Fact]
    public void A_loss_from_before_the_term_of_a_nodes_snapshot_does_not_abandon_the_node()
    {
        var n1 = new ScriptedRaft("1 2 3", snapshot: new LogPosition(2, 5));
        n1.Stamps[2] = AfterLoss(branch: 8, new LogPosition(1, 1));
        n1.Append(3, new LogPosition(2, 5), 0);
        Assert.False(n1.Raft.IsAbandoned);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 1)]
    [InlineData(4, 3)]
    public void A_leader_elected_after_an_accepted_loss_starts_a_new_branch_and_records_the_last_lost_term(long givenUpTerm, long lostTerm)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3", log: [Noop(3, 1)]).Elect(givenUpTerm);
        Assert.Equal(Formed.Root, n1.Raft.History.Root);
        Assert.NotEqual(Formed.Branch, n1.Raft.History.Branch);
        Assert.Equal(lostTerm == 0 ? [] : [new AcceptedLoss(lostTerm, new LogPosition(3, 1))], n1.Raft.Stamp.Losses.All.ToArray());
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(9, 2)]
    public void A_leader_responds_to_an_acknowledgment_of_an_entry_that_it_lacks_with_a_contradiction_notice(long claimedIndex, long ownIndex)
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        n1.Propose();
        n1.Receive(2, new AppendAccepted(2, new LogPosition(1, claimedIndex), 0, 0, DirectoryOf(2)));
        (NodeId to, RecoveryNotice notice) = Assert.Single(n1.Take<RecoveryNotice>());
        Assert.Equal((N2, RecoveryStep.Contradiction, new LogPosition(2, ownIndex)), (to, notice.Step, notice.Last));
        Assert.Equal(n1.Now, n1.Raft.ProgressOf(N2)!.AbandonedAt);
    }

    [Theory]
    [InlineData(2, 2, new long[0])]
    [InlineData(1, 1, new long[] { 2 })]
    [InlineData(0, 0, new long[] { 1, 2 })]
    public void An_append_that_changes_an_entry_which_the_same_leader_sent_is_rejected(long previousTerm, long previousIndex, long[] terms)
    {
        var n1 = new ScriptedRaft("1 2 3");
        n1.Append(3, default, 0, Noop(1, 1), Noop(1, 2));
        n1.Append(3, new LogPosition(previousTerm, previousIndex), 0, [.. terms.Select((term, i) => Noop(term, previousIndex + 1 + i))]);
        Assert.Equal([new RejectedMessage(N2, ImpossibleMessage.ChangedEntry, 2, 2)], n1.EventsOf<RejectedMessage>());
        Assert.Equal(new LogPosition(1, 2), n1.Raft.Log.Last);
        Assert.Empty(n1.Take<AppendRejected>());
    }

    [Fact]
    public void An_unreadable_membership_entry_is_rejected_with_all_entries_of_its_append()
    {
        var n1 = new ScriptedRaft("1 2 3");
        n1.Append(3, default, 0, Noop(1, 1), MembershipEntry(1, 2, "1 2"), Noop(1, 3) with { Kind = EntryKind.Membership });
        Assert.Equal([new RejectedMessage(N2, ImpossibleMessage.UnreadableMembers, 3, 0)], n1.EventsOf<RejectedMessage>());
        Assert.Equal(0, n1.Raft.Log.LastIndex);
    }

    [Fact]
    public void A_leader_rejects_responses_for_a_round_or_an_entry_that_it_has_not_created()
    {
        ScriptedRaft n1 = new ScriptedRaft("1 2 3").Lead();
        long round = n1.Raft.Round;
        n1.Receive(2, new HeartbeatResponse(2, round + 1, DirectoryOf(2)));
        n1.Receive(2, new AppendAccepted(2, new LogPosition(2, 2), round, 0, DirectoryOf(2)));
        n1.Receive(2, new AppendRejected(2, 1, default, round, DirectoryOf(2)));
        RejectedMessage[] rejected = [new(N2, ImpossibleMessage.UnstartedRound, round + 1, round), new(N2, ImpossibleMessage.UnmadeEntry, 2, 1)];
        Assert.Equal(rejected, n1.EventsOf<RejectedMessage>());
        Assert.Equal((round, 1), (n1.Raft.ProgressOf(N2)!.ConfirmedRound, n1.Raft.ProgressOf(N2)!.CountedMatch));
    }

    private static ScriptedRaft Follower() => new("1 2 3", log: [Noop(1, 1), Noop(1, 2), Noop(1, 3)], committed: Committed.Index);

    private static RecoveryNotice Contradiction(long term, LogPosition last) => new(term, RecoveryStep.Contradiction, 0, last, default, true, true);

    private static DirectoryStamp AfterLoss(ulong branch, LogPosition kept) =>
        StampOf(2) with { History = Formed with { Branch = branch }, Losses = default(AcceptedLosses).With(new AcceptedLoss(1, kept)) };

    private static void AssertAbandoned(ScriptedRaft n1, bool isAbandoned, LogPosition held, LogPosition instead)
    {
        Assert.Equal(isAbandoned, n1.Raft.IsAbandoned);
        Assert.Equal(isAbandoned ? [new RecoveryEvent(RecoveryStage.Abandoned, RecoveryReason.None, held, instead)] : [], n1.EventsOf<RecoveryEvent>());
        (NodeId, RecoveryStep, LogPosition)[] notices = isAbandoned ? [(N2, RecoveryStep.Abandoned, Committed)] : [];
        Assert.Equal(notices, n1.Take<RecoveryNotice>().Select(sent => (sent.To, sent.Message.Step, sent.Message.Last)));
    }
}
