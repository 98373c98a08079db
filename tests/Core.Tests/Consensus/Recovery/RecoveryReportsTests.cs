using DEngine.Core.Members;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Recovery;

/// <summary>
/// A recovering node asks the other members about their logs, and each response is a report. These tests cover what the node concludes from
/// the reports, including which member should lead after a loss is accepted (Y3).
/// </summary>
public sealed class RecoveryReportsTests
{
    private static readonly Membership Three = new(new NodeId(1), new NodeId(2), new NodeId(3));

    private readonly RecoveryReports _reports = new();

    public RecoveryReportsTests() => _reports.BeginRequest();

    [Fact]
    public void A_majority_is_lost_when_the_intact_nodes_are_not_a_quorum()
    {
        Add(1, RecoveryReason.UnsyncedLost);
        Assert.False(_reports.IsMajorityLost(Three));
        Add(2, RecoveryReason.UnsyncedLost);
        Assert.True(_reports.IsMajorityLost(Three));
        Assert.False(_reports.IsComplete(Three));
        Add(3, RecoveryReason.None);
        Assert.True(_reports.IsComplete(Three));
    }

    [Fact]
    public void A_voter_that_knows_a_leader_proves_that_no_majority_is_lost()
    {
        Add(1, RecoveryReason.UnsyncedLost);
        Add(2, RecoveryReason.UnsyncedLost);
        Add(3, RecoveryReason.None, knowsLeader: true);
        Assert.False(_reports.IsMajorityLost(Three));
        Assert.False(_reports.IsComplete(Three));
    }

    [Fact]
    public void The_nodes_do_not_accept_a_loss_from_corruption_by_themselves()
    {
        Add(1, RecoveryReason.Damaged);
        Add(2, RecoveryReason.UnsyncedLost);
        Add(3, RecoveryReason.UnsyncedLost);
        Assert.True(_reports.IsMajorityLost(Three));
        Assert.False(_reports.IsComplete(Three));
    }

    [Fact]
    public void A_report_stays_fresh_for_two_requests()
    {
        Add(1, RecoveryReason.UnsyncedLost);
        Add(2, RecoveryReason.UnsyncedLost);
        _reports.BeginRequest();
        Assert.True(_reports.IsMajorityLost(Three));
        _reports.BeginRequest();
        Assert.False(_reports.IsMajorityLost(Three));
    }

    [Fact]
    public void The_longest_log_of_a_voter_is_to_lead_and_a_learner_may_hold_more()
    {
        var members = new Membership([new Member(new NodeId(1), MembershipRole.Voter), new Member(new NodeId(2), MembershipRole.Learner)]);
        Add(1, RecoveryReason.UnsyncedLost, lastIndex: 5);
        Add(2, RecoveryReason.None, lastIndex: 7);
        Assert.Equal((5, 7), (_reports.LongestOfVoters(members).Index, _reports.LongestOfMembers(members).Index));
    }

    /// <summary>
    /// n3 has the longest log, but according to that log it is no longer a voter, so it would never campaign. The node that collects the
    /// reports does not know of that membership change yet (seeds 4003490, 4005672).
    /// </summary>
    [Fact]
    public void A_voter_that_would_not_lead_is_not_waited_for()
    {
        Add(1, RecoveryReason.UnsyncedLost);
        Add(2, RecoveryReason.None, lastIndex: 6);
        Add(3, RecoveryReason.None, lastIndex: 7, mayLead: false);
        Assert.Equal((6, 7), (_reports.LongestOfVoters(Three).Index, _reports.LongestOfMembers(Three).Index));
        Assert.Equal(new NodeId(3), _reports.FindGivenUp(Three, []).Node);
        Assert.Equal(NodeId.None, _reports.FindGivenUp(Three, [new NodeId(3)]).Node);
    }

    [Fact]
    public void Members_are_missing_at_the_tenth_request_without_a_response()
    {
        for (int question = 1; question < 10; question++)
        {
            Assert.Empty(_reports.FindMissing(Three));
            Add(1, RecoveryReason.UnsyncedLost);
            Add(2, RecoveryReason.None);
            _reports.BeginRequest();
        }

        Assert.Equal([new NodeId(3)], _reports.FindMissing(Three));
    }

    /// <summary>
    /// In seed 90328, two nodes had voted for the node with the longest log. Then that node's disk was corrupted, and the two continued without
    /// its entries.
    /// </summary>
    [Fact]
    public void Only_an_operator_gives_up_a_log_that_corruption_has_shortened()
    {
        var members = new Membership(new NodeId(1), new NodeId(2));
        var reports = new RecoveryReports();
        reports.BeginRequest();
        reports.Add(new NodeId(1), 1, NoticeOf(new LogPosition(4, 201), RecoveryReason.UnsyncedLost));
        reports.Add(new NodeId(2), 1, NoticeOf(new LogPosition(5, 214), RecoveryReason.UnsyncedLost));
        reports.BeginRequest();
        reports.Add(new NodeId(2), 2, NoticeOf(LogPosition.Origin, RecoveryReason.Damaged));
        Assert.Equal(new LogPosition(5, 214), reports.LongestOfVoters(members));
        reports.GiveUp();
        Assert.Equal(new LogPosition(4, 201), reports.LongestOfVoters(members));
    }

    /// <summary>Another power loss removes only the ends of logs, and every node has reported again.</summary>
    [Fact]
    public void A_log_that_has_lost_its_end_again_counts_with_its_current_length()
    {
        var reports = new RecoveryReports();
        reports.BeginRequest();
        reports.Add(new NodeId(2), 1, NoticeOf(new LogPosition(5, 214), RecoveryReason.UnsyncedLost));
        reports.Add(new NodeId(2), 1, NoticeOf(new LogPosition(5, 210), RecoveryReason.UnsyncedLost));
        Assert.Equal(new LogPosition(5, 210), reports.LongestOfVoters(new Membership(new NodeId(1), new NodeId(2))));
    }

    /// <summary>Every incarnation of a node numbers its requests from 1.</summary>
    [Fact]
    public void A_response_to_a_request_of_an_earlier_incarnation_neither_counts_nor_blocks_a_real_one()
    {
        Add(1, RecoveryReason.UnsyncedLost);
        Add(2, RecoveryReason.UnsyncedLost);
        _reports.Add(new NodeId(3), _reports.RequestNumber + 1, NoticeOf(new LogPosition(1, 2), RecoveryReason.UnsyncedLost));
        Assert.False(_reports.IsComplete(Three));
        Add(3, RecoveryReason.None, lastIndex: 9);
        Assert.True(_reports.IsComplete(Three));
        Assert.Equal(9, _reports.LongestOfVoters(Three).Index);
    }

    [Fact]
    public void A_response_that_was_overtaken_does_not_replace_the_newer_one()
    {
        _reports.BeginRequest();
        Add(2, RecoveryReason.None, lastIndex: 9);
        _reports.Add(new NodeId(2), 1, NoticeOf(new LogPosition(1, 2), RecoveryReason.None));
        Assert.Equal(9, _reports.LongestOfVoters(Three).Index);
    }

    /// <summary>The nodes may have been cut off since they responded, and have committed entries among themselves.</summary>
    [Fact]
    public void Only_fresh_responses_from_a_full_quorum_prove_that_nothing_was_committed()
    {
        HoldsNothing(2);
        Assert.False(_reports.IsNothingCommitted(Three));
        HoldsNothing(3);
        _reports.BeginRequest();
        Assert.True(_reports.IsNothingCommitted(Three));
        _reports.BeginRequest();
        Assert.False(_reports.IsNothingCommitted(Three));
        HoldsNothing(2);
        Assert.False(_reports.IsNothingCommitted(Three));
        HoldsNothing(3);
        Assert.True(_reports.IsNothingCommitted(Three));
    }

    [Theory]
    [InlineData(0, RecoveryReason.UnsyncedLost, false)]
    [InlineData(0, RecoveryReason.Damaged, false)]
    [InlineData(0, RecoveryReason.None, true)]
    [InlineData(1, RecoveryReason.None, false)]
    public void A_voter_with_a_loss_a_leader_or_an_entry_does_not_prove_that_nothing_was_committed(long last, RecoveryReason reason, bool knowsLeader)
    {
        HoldsNothing(2);
        _reports.Add(new NodeId(3), _reports.RequestNumber, NoticeOf(new LogPosition(last, last), reason, knowsLeader));
        Assert.False(_reports.IsNothingCommitted(Three));
    }

    [Fact]
    public void The_reports_are_not_complete_with_a_stale_one_among_them()
    {
        Add(3, RecoveryReason.None);
        _reports.BeginRequest();
        _reports.BeginRequest();
        Add(1, RecoveryReason.UnsyncedLost);
        Add(2, RecoveryReason.UnsyncedLost);
        Assert.False(_reports.IsComplete(Three));
    }

    [Theory]
    [InlineData(3, 4, 10, false)]
    [InlineData(3, 5, 10, false)]
    [InlineData(3, 6, 9, false)]
    [InlineData(3, 6, 10, true)]
    [InlineData(4, 6, 10, false)]
    public void After_an_accepted_loss_only_a_long_silent_member_with_a_longer_log_counts_as_missing(uint node, long last, int unanswered, bool isMissed)
    {
        Add(node, RecoveryReason.None, lastIndex: last);
        for (int question = 0; question < unanswered; question++) _reports.BeginRequest();
        NodeId[] missed = isMissed ? [new NodeId(node)] : [];
        Assert.Equal(missed, _reports.FindMissingBeyond(new LogPosition(1, 5), Three));
    }

    private void HoldsNothing(uint node) => _reports.Add(new NodeId(node), _reports.RequestNumber, NoticeOf(LogPosition.Origin, RecoveryReason.None));

    private void Add(uint node, RecoveryReason reason, bool knowsLeader = false, long lastIndex = 5, bool mayLead = true) =>
        _reports.Add(new NodeId(node), _reports.RequestNumber, NoticeOf(new LogPosition(1, lastIndex), reason, knowsLeader, mayLead));

    private static RecoveryNotice NoticeOf(LogPosition last, RecoveryReason reason, bool knowsLeader = false, bool mayLead = true) =>
        new(last.Term, RecoveryStep.Answer, 0, last, reason, knowsLeader, mayLead);
}
