using DEngine.Core.Members;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Recovery;

/// <summary>Covers which reported logs an accept-loss request gives up, and which members are waited for (Y3).</summary>
public sealed class ReportedLogsTests
{
    private static readonly Membership Four = MembersOf("1 2 3 (4)");

    private readonly RecoveryReports _reports = new();

    [Theory]
    [InlineData(4, 5, 0)]
    [InlineData(4, 6, 4)]
    [InlineData(5, 6, 0)]
    public void An_accept_loss_request_must_name_a_non_voting_member_that_holds_more_than_the_voters(uint node, long last, uint toBeNamed)
    {
        Add(4, 1);
        for (uint voter = 1; voter <= 3; voter++) Add(voter, 5);
        Add(node, last);
        Assert.Equal(new NodeId(toBeNamed), _reports.FindGivenUp(Four, []).Node);
        Assert.Equal(NodeId.None, _reports.FindGivenUp(Four, [N4]).Node);
    }

    [Fact]
    public void The_longest_of_several_logs_that_would_be_given_up_is_named()
    {
        Add(2, 7);
        Add(3, 9);
        Add(4, 8);
        Ask(10);
        Add(1, 5);
        Assert.Equal((N3, At(1, 9)), _reports.FindGivenUp(Four, []));
        Assert.Equal((N4, At(1, 8)), _reports.FindGivenUp(Four, [N3]));
    }

    [Theory]
    [InlineData(9, 7)]
    [InlineData(10, 0)]
    public void A_log_is_given_up_after_ten_requests_without_a_response(int questions, long kept)
    {
        Add(2, 7);
        Ask(questions);
        _reports.GiveUp();
        Assert.Equal(kept, _reports.LongestOfVoters(Four).Index);
    }

    [Fact]
    public void A_corrupt_log_that_has_grown_counts_with_its_current_length()
    {
        Add(2, 5);
        Add(2, 7, RecoveryReason.Damaged);
        Assert.Equal(At(1, 7), _reports.LongestOfVoters(Four));
    }

    [Fact]
    public void Contact_with_a_leader_clears_the_reports_and_how_long_members_were_silent()
    {
        Ask(10);
        Add(2, 7);
        _reports.Clear();
        Assert.Equal(LogPosition.Origin, _reports.LongestOfMembers(Four));
        Ask(9);
        Assert.Empty(_reports.FindMissing(Four));
    }

    [Theory]
    [InlineData(3, false)]
    [InlineData(4, true)]
    public void Only_a_voter_that_knows_a_leader_proves_that_no_majority_is_lost(uint node, bool isLost)
    {
        Add(1, 5, RecoveryReason.Damaged);
        Add(2, 5, RecoveryReason.Damaged);
        Add(node, 5, knowsLeader: true);
        Assert.Equal(isLost, _reports.IsMajorityLost(Four));
    }

    [Theory]
    [InlineData(RecoveryReason.None, RecoveryReason.None, new uint[0])]
    [InlineData(RecoveryReason.Damaged, RecoveryReason.None, new uint[] { 3 })]
    [InlineData(RecoveryReason.Damaged, RecoveryReason.Damaged, new uint[] { 3, 4 })]
    public void Silent_voters_are_missing_if_the_others_are_not_a_quorum_and_learners_if_a_majority_is_lost(RecoveryReason n1, RecoveryReason n2, uint[] missed)
    {
        Ask(10);
        Add(1, 5, n1);
        Add(2, 5, n2);
        Assert.Equal(missed, _reports.FindMissing(Four).Select(node => node.Value));
    }

    [Fact]
    public void A_target_is_reached_only_in_the_term_of_the_leader_that_has_named_it()
    {
        var state = new RecoveryState();
        state.BeginTerm(1);
        state.SetTarget(5);
        Assert.Equal((true, false), (state.HasReachedTarget(1, 5), state.HasReachedTarget(2, 5)));
        state.BeginTerm(2);
        Assert.False(state.HasReachedTarget(2, 5));
    }

    private void Ask(int questions)
    {
        for (int i = 0; i < questions; i++) _reports.BeginRequest();
    }

    private void Add(uint node, long last, RecoveryReason reason = RecoveryReason.None, bool knowsLeader = false) =>
        _reports.Add(new NodeId(node), _reports.RequestNumber, new RecoveryNotice(1, RecoveryStep.Answer, 0, At(1, last), reason, knowsLeader, MayLead: true));
}
