using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers how a leader announces its digest, and how it handles the reports (S2).</summary>
public sealed class LeaderDigestTests
{
    private const ulong Other = 77;

    /// <summary>The digest interval. It is shorter than the heartbeat interval, so that it is the next deadline.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);

    private static readonly NodeOptions Options = DefaultOptions with { DigestInterval = Interval };

    [Fact]
    public void A_leader_sends_its_digest_to_every_peer_at_intervals()
    {
        ScriptedNode leader = Start(applied: 1);
        for (int i = 0; i < 2; i++)
        {
            Assert.Equal(leader.Now + Interval, leader.Node.NextDeadline);
            leader.Wait(Interval - Instant);
            Assert.Empty(leader.Take<DigestNotice>());
            leader.Wait(Instant);
            var notice = new DigestNotice(1, 1, leader.Node.Digest, ByMajority: false);
            Assert.Equal([(2, notice), (3, notice)], leader.Take<DigestNotice>());
        }
    }

    [Fact]
    public void A_leader_announces_up_to_which_index_a_majority_has_its_digest()
    {
        ScriptedNode leader = Start(applied: 2);
        Agree(leader, 2, index: 1);
        Assert.Equal([(2, false), (1, true)], NextNotices(leader, to: 3));
        Agree(leader, 2, index: 2);
        Assert.Equal([(2, true)], NextNotices(leader, to: 3));
    }

    [Fact]
    public void A_leader_that_is_a_majority_confirms_itself()
    {
        ScriptedNode leader = Start(applied: 1, Voters(1, Learner(2)));
        Assert.Equal([(1, true)], NextNotices(leader, to: 2));
        Assert.Equal(1, leader.Node.ConfirmedDigestIndex);
    }

    [Fact]
    public void The_last_index_at_the_digest_spacing_is_compared_once_per_term_before_the_newest_index()
    {
        ScriptedNode leader = Start(applied: 5, options: Options with { DigestSpacing = 4 });
        Assert.Equal([(4, false)], NextNotices(leader, to: 2));
        Assert.Equal([(5, false)], NextNotices(leader, to: 2));
        leader.LoseQuorum();
        leader.Elect();
        leader.Pump();
        Assert.Equal([4L, 4], leader.Take<DigestNotice>().Select(sent => sent.Message.Index));
    }

    [Fact]
    public void A_report_is_known_for_as_long_as_the_node_leads_that_term()
    {
        ScriptedNode leader = Start(applied: 2);
        Assert.False(leader.Node.TryGetReportedDigest(new NodeId(2), out _, out _));
        Agree(leader, 2, index: 1);
        leader.Wait(Interval);
        Assert.True(leader.Node.TryGetReportedDigest(new NodeId(2), out long index, out ulong digest));
        Assert.Equal((1, leader.DigestAt(1)), (index, digest));

        leader.LoseQuorum();
        Agree(leader, 3, index: 2);
        Assert.Equal((false, 1L), (leader.Node.TryGetReportedDigest(new NodeId(2), out _, out _), leader.Node.ConfirmedDigestIndex));
        leader.Elect();
        Assert.False(leader.Node.TryGetReportedDigest(new NodeId(2), out _, out _));
        leader.Pump();
        Assert.False(leader.Node.TryGetReportedDigest(new NodeId(2), out _, out _));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_new_member_is_compared_in_addition_to_the_others_or_instead_of_the_one_that_it_replaces(bool replaces)
    {
        ScriptedNode leader = Start(applied: 1, Voters(3, Learner(4)), DefaultOptions with { DigestInterval = TimeSpan.FromSeconds(30) });
        MembershipChange[] changes = [new(new NodeId(5), MembershipTarget.Learner), new(new NodeId(4), MembershipTarget.Removed)];
        Assert.Equal(MembershipStatus.Proposed, leader.Node.ChangeMembership(changes.AsSpan(0, replaces ? 2 : 1), leader.Now));
        for (int i = 0; i < 30; i++)
        {
            leader.Acknowledge();
            leader.Wait(TimeSpan.FromSeconds(1));
        }

        Assert.Equal(replaces ? [2u, 3, 5] : [2u, 3, 4, 5], leader.Take<DigestNotice>().Select(sent => sent.To));
    }

    [Fact]
    public void Confirmation_needs_a_majority_of_the_voters_and_agreeing_reports_cause_no_mismatch()
    {
        ScriptedNode leader = Start(applied: 3, Voters(5, Learner(6)));
        Agree(leader, 2, index: 3);
        Agree(leader, 6, index: 3);
        Assert.Equal((0L, 0L), (leader.Node.ConfirmedDigestIndex, leader.Node.DoubtIndex));
        Agree(leader, 3, index: 2);
        Assert.Equal(2, leader.Node.ConfirmedDigestIndex);
        Assert.Empty(leader.Take<DigestNotice>());
    }

    [Theory]
    [InlineData(4u, 1)]
    [InlineData(9u, 1)]
    [InlineData(2u, 2)]
    public void A_different_digest_from_a_learner_or_a_non_member_or_at_an_unapplied_entry_causes_no_mismatch(uint from, long index)
    {
        ScriptedNode leader = Start(applied: 1, Voters(3, Learner(4)));
        leader.Receive(from, new DigestReport(1, index, Other));
        Assert.Equal(0, leader.Node.DoubtIndex);
    }

    [Fact]
    public void A_voter_that_differs_causes_a_mismatch_until_a_majority_decides_and_is_notified_then_and_at_every_comparison()
    {
        ScriptedNode leader = Start(applied: 3);
        leader.Receive(3, new DigestReport(1, 1, Other));
        Assert.Equal([new StateDiffers(new NodeId(3), 1, leader.DigestAt(1), Other)], leader.Events.OfType<StateDiffers>());
        Assert.Empty(leader.Take<DigestNotice>());

        Agree(leader, 2, index: 1);
        Assert.Equal([(3, new DigestNotice(1, 1, leader.DigestAt(1), ByMajority: true))], leader.Take<DigestNotice>());
        Agree(leader, 2, index: 1);
        leader.Receive(3, new DigestReport(1, 3, Other));
        Assert.Equal((0, 0L), (leader.Take<DigestNotice>().Count, leader.Node.DoubtIndex));

        Agree(leader, 2, index: 2);
        Assert.Single(leader.Take<DigestNotice>());
        Assert.Equal([(3, false), (1, true), (2, true)], NextNotices(leader, to: 3));
    }

    [Theory]
    [InlineData(2, Other, true)]
    [InlineData(1, Other, false)]
    [InlineData(2, Other + 1, false)]
    public void A_leader_stops_only_for_a_majority_with_one_digest_at_one_entry(long index, ulong digest, bool stops)
    {
        ScriptedNode leader = Start(applied: 2);
        leader.Receive(2, new DigestReport(1, 2, Other));
        Exception? stop = Record.Exception(() => leader.Receive(3, new DigestReport(1, index, digest)));
        Assert.Equal(stops ? typeof(StateDivergedException) : null, stop?.GetType());
    }

    [Fact]
    public void A_leader_reports_its_digest_when_asked()
    {
        ScriptedNode leader = Start(applied: 1);
        leader.Receive(2, new DigestNotice(1, 1, Other, ByMajority: false));
        Assert.Equal([(2, new DigestReport(1, 1, leader.Node.Digest))], leader.Take<DigestReport>());
        Assert.Equal(0, leader.Node.DoubtIndex);
    }

    private static ScriptedNode Start(int applied, Membership? members = null, NodeOptions? options = null)
    {
        ScriptedNode leader = Leading(options ?? Options, members);
        for (int i = 1; i < applied; i++) leader.Submit(1);
        leader.Acknowledge();
        return leader;
    }

    private static void Agree(ScriptedNode leader, uint peer, long index) => leader.Receive(peer, new DigestReport(1, index, leader.DigestAt(index)));

    private static List<(long Index, bool ByMajority)> NextNotices(ScriptedNode leader, uint to)
    {
        leader.Wait(Interval);
        List<DigestNotice> notices = [.. leader.Take<DigestNotice>().Where(sent => sent.To == to).Select(sent => sent.Message)];
        Assert.All(notices, notice => Assert.Equal(leader.DigestAt(notice.Index), notice.Digest));
        return [.. notices.Select(notice => (notice.Index, notice.ByMajority))];
    }
}
