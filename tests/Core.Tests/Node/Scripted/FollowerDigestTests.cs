using DEngine.Core.Output;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers how a follower handles the digests of other nodes (S2).</summary>
public sealed class FollowerDigestTests
{
    private const ulong Other = 77;

    [Theory]
    [InlineData(true, 2)]
    [InlineData(false, 0)]
    public void An_equal_digest_is_reported_back_and_is_confirmed_if_a_majority_has_it(bool byMajority, long confirmed)
    {
        ScriptedNode node = Following(entries: 3);
        node.Receive(2, new DigestNotice(1, 2, node.DigestAt(2), byMajority));
        Assert.Equal([(2, new DigestReport(1, 2, node.DigestAt(2)))], node.Take<DigestReport>());
        Assert.Equal((confirmed, 0L), (node.Node.ConfirmedDigestIndex, node.Node.DoubtIndex));
        Assert.Empty(node.Events.OfType<StateConfirmed>());
    }

    [Fact]
    public void A_follower_begins_no_comparison()
    {
        ScriptedNode node = Following(entries: 1);
        node.Now += DefaultOptions.DigestInterval;
        node.Pump();
        Assert.Empty(node.Take<DigestNotice>());
        Assert.False(node.Node.TryGetReportedDigest(new NodeId(2), out _, out _));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_notice_of_another_term_gets_no_response(long term)
    {
        ScriptedNode node = Following(entries: 1);
        node.Follow(2, term: 2);
        node.Apply();
        node.Receive(2, new DigestNotice(term, 1, Other, ByMajority: false));
        AssertNoMessagesOrMismatch(node);
    }

    [Fact]
    public void A_witness_compares_neither_new_notices_nor_waiting_ones()
    {
        ScriptedNode node = Following(entries: 1, change: MayBeWitness);
        node.Receive(2, new DigestNotice(1, 2, Other, ByMajority: false));
        node.Apply(kind: EntryKind.Omitted);
        node.Receive(2, new DigestNotice(1, 1, Other, ByMajority: false));
        AssertNoMessagesOrMismatch(node);
    }

    [Fact]
    public void A_follower_that_asks_gets_the_digest_if_there_is_one_and_its_own_digest_is_ignored()
    {
        ScriptedNode node = Following(entries: 1);
        node.Receive(3, new DigestNotice(1, 1, Other, ByMajority: true));
        node.Receive(3, new DigestNotice(1, 2, Other, ByMajority: true));
        node.Apply();
        Assert.Equal([(3, new DigestReport(1, 1, node.DigestAt(1)))], node.Take<DigestReport>());
        AssertNoMessagesOrMismatch(node);
    }

    [Fact]
    public void A_digest_that_is_no_longer_known_is_not_compared()
    {
        ScriptedNode node = Following(entries: 6, DefaultOptions with { DigestSpacing = 4 });
        node.Receive(2, new DigestNotice(1, 1, Other, ByMajority: false));
        AssertNoMessagesOrMismatch(node);
    }

    [Fact]
    public void The_first_notice_that_is_ahead_waits_for_its_entry_and_gets_one_response()
    {
        ScriptedNode node = Following();
        node.Append(5);
        foreach (long index in (long[])[2, 3]) node.Receive(2, new DigestNotice(1, index, node.DigestAt(index), ByMajority: false));
        Assert.Empty(ReportsAfterCommit(node, 1));
        Assert.Equal([2L], ReportsAfterCommit(node, 2));
        Assert.Empty(ReportsAfterCommit(node, 3));
        node.Receive(2, new DigestNotice(1, 4, node.DigestAt(4), ByMajority: false));
        Assert.Equal([4L], ReportsAfterCommit(node, 5));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_waiting_notice_ends_with_its_term_and_does_not_block_one_from_the_next_leader(bool isNotifiedAgain)
    {
        ScriptedNode node = Following();
        node.Receive(2, new DigestNotice(1, 1, Other, ByMajority: false));
        node.Follow(3, term: 2);
        node.Append(2);
        if (isNotifiedAgain) node.Receive(3, new DigestNotice(2, 2, node.DigestAt(2), ByMajority: false));
        Assert.Equal(isNotifiedAgain ? [2L] : [], ReportsAfterCommit(node, 2));
        Assert.Equal(0, node.Node.DoubtIndex);
    }

    [Fact]
    public void A_waiting_notice_gets_no_response_when_the_leader_is_gone()
    {
        ScriptedNode node = Following();
        node.Append();
        node.PumpAndPersist();
        node.Receive(2, new DigestNotice(1, 1, Other, ByMajority: false));
        node.Commit();
        node.Wait(DefaultOptions.Raft.ElectionTimeoutMax);
        Assert.Equal((1L, 1L, NodeId.None), (node.Node.AppliedIndex, node.Raft.Term, node.Raft.Leader));
        AssertNoMessagesOrMismatch(node);
    }

    [Fact]
    public void A_different_digest_is_ignored_where_the_logs_are_not_known_to_agree()
    {
        ScriptedNode node = Following(entries: 1);
        node.Follow(3, term: 2);
        node.Receive(3, new DigestNotice(2, 1, Other, ByMajority: true));
        AssertNoMessagesOrMismatch(node);
    }

    [Fact]
    public void A_different_digest_closes_the_gate_immediately_until_a_majority_confirms_the_highest_mismatched_entry()
    {
        ScriptedNode node = Following(entries: 4);
        node.Receive(2, new DigestNotice(1, 2, Other, ByMajority: false));
        Assert.False(node.Node.Gate.Admits(ReadConsistency.Eventual, node.Now));
        Assert.Equal([(2, new DigestReport(1, 2, node.DigestAt(2)))], node.Take<DigestReport>());
        foreach (long index in (long[])[3, 1]) node.Receive(2, new DigestNotice(1, index, Other, ByMajority: false));
        Assert.Equal([new StateDiffers(new NodeId(2), 2, node.DigestAt(2), Other)], node.Events.OfType<StateDiffers>());
        Assert.Empty(node.Take<DigestNotice>());

        node.Receive(2, new DigestNotice(1, 2, node.DigestAt(2), ByMajority: true));
        Assert.Equal(3, node.Node.DoubtIndex);
        node.Receive(2, new DigestNotice(1, 3, node.DigestAt(3), ByMajority: true));
        node.Pump();
        Assert.Equal([new StateConfirmed(3)], node.Events.OfType<StateConfirmed>());
        Assert.True(node.Node.Gate.Admits(ReadConsistency.Eventual, node.Now));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(3, 3)]
    public void An_index_that_a_majority_has_confirmed_stays_confirmed(long differsAt, long mismatch)
    {
        ScriptedNode node = Following(entries: 3);
        foreach (long index in (long[])[2, 1]) node.Receive(2, new DigestNotice(1, index, node.DigestAt(index), ByMajority: true));
        node.Receive(2, new DigestNotice(1, differsAt, Other, ByMajority: false));
        Assert.Equal((2L, mismatch), (node.Node.ConfirmedDigestIndex, node.Node.DoubtIndex));
    }

    [Fact]
    public void A_follower_that_is_reported_to_differ_serves_again_when_a_majority_of_those_it_asks_has_its_digest()
    {
        ScriptedNode node = FollowerReportedToDiffer(voters: 5);
        ulong own = node.DigestAt(2);
        Assert.Equal([3u, 4, 5], node.Take<DigestNotice>().Where(sent => sent.Message == new DigestNotice(1, 2, own, false)).Select(sent => sent.To));
        node.Receive(3, new DigestReport(1, 2, own));
        node.Receive(4, new DigestReport(1, 2, Other));
        Assert.Equal(2, node.Node.DoubtIndex);
        node.Receive(5, new DigestReport(1, 2, own));
        Assert.Equal((2L, 0L), (node.Node.ConfirmedDigestIndex, node.Node.DoubtIndex));
    }

    [Fact]
    public void A_follower_stops_when_a_majority_has_one_other_digest_and_a_repeated_notice_discards_no_response()
    {
        ScriptedNode node = FollowerReportedToDiffer(voters: 5);
        node.Receive(3, new DigestReport(1, 2, Other));
        node.Receive(4, new DigestReport(1, 2, Other + 1));
        node.Receive(2, new DigestNotice(1, 2, Other, ByMajority: true));
        Assert.Throws<StateDivergedException>(() => node.Receive(5, new DigestReport(1, 2, Other)));
    }

    [Fact]
    public void Responses_about_one_entry_do_not_count_for_the_next_one_that_is_asked_about()
    {
        ScriptedNode node = FollowerReportedToDiffer(voters: 5);
        node.Receive(3, new DigestReport(1, 2, Other));
        node.Receive(2, new DigestNotice(1, 3, Other, ByMajority: true));
        node.Receive(4, new DigestReport(1, 3, Other));
        Assert.Equal(3, node.Node.DoubtIndex);
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 3)]
    [InlineData(2, 2)]
    public void A_response_from_another_term_or_about_another_entry_decides_nothing(long term, long index)
    {
        ScriptedNode node = FollowerReportedToDiffer(voters: 3);
        node.Receive(3, new DigestReport(term, index, Other));
        Assert.Equal(2, node.Node.DoubtIndex);
    }

    [Fact]
    public void A_response_about_a_state_that_a_snapshot_has_replaced_decides_nothing()
    {
        ScriptedNode node = FollowerReportedToDiffer(voters: 3);
        node.Install(new LogPosition(1, 9));
        node.Receive(3, new DigestReport(1, 2, Other));
        Assert.Equal(2, node.Node.DoubtIndex);
    }

    [Fact]
    public void A_former_leaders_digest_does_not_count_against_a_node_that_now_leads()
    {
        ScriptedNode node = FollowerReportedToDiffer(voters: 3);
        node.Elect();
        node.Acknowledge();
        node.Receive(3, new DigestReport(2, 2, Other));
        Assert.Equal(2, node.Node.DoubtIndex);
    }

    /// <summary>Returns a follower whose leader has reported that a majority has a different digest at entry 2 of 3.</summary>
    private static ScriptedNode FollowerReportedToDiffer(int voters)
    {
        ScriptedNode node = Following(entries: 3, members: Voters(voters));
        node.Receive(2, new DigestNotice(1, 2, Other, ByMajority: true));
        Assert.Equal(2, node.Node.DoubtIndex);
        return node;
    }

    private static IEnumerable<long> ReportsAfterCommit(ScriptedNode node, long index)
    {
        node.Commit(index);
        node.Pump();
        return node.Take<DigestReport>().Select(sent => sent.Message.Index);
    }

    private static void AssertNoMessagesOrMismatch(ScriptedNode node) =>
        Assert.Equal((0, 0, 0L), (node.Take<DigestReport>().Count, node.Take<DigestNotice>().Count, node.Node.DoubtIndex));
}
