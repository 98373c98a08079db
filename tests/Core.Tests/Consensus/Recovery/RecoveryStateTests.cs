using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Recovery;

public sealed class RecoveryStateTests
{
    private readonly RecoveryState _recovery = new();

    [Fact]
    public void A_node_that_may_lack_something_does_not_count_until_it_has_recovered()
    {
        Assert.True(_recovery.Counts);
        _recovery.Begin(RecoveryReason.UnsyncedLost, id: 5, term: 1);
        Assert.False(_recovery.Counts);
        _recovery.End();
        Assert.True(_recovery.Counts);
    }

    [Fact]
    public void A_node_counts_after_an_accepted_loss_and_stops_counting_after_another_loss()
    {
        _recovery.Begin(RecoveryReason.UnsyncedLost, id: 5, term: 1);
        _recovery.AcceptLoss(isByOperator: false);
        Assert.True(_recovery.Counts);
        _recovery.Begin(RecoveryReason.Superseded, id: 6, term: 1);
        Assert.False(_recovery.Counts);
    }

    [Fact]
    public void Only_what_an_operator_gives_up_may_be_held_elsewhere()
    {
        _recovery.Begin(RecoveryReason.UnsyncedLost, id: 5, term: 3);
        Assert.Null(_recovery.GivenUpTerm);
        _recovery.AcceptLoss(isByOperator: false);
        Assert.Equal(0, _recovery.GivenUpTerm);
        _recovery.AcceptLoss(isByOperator: true);
        _recovery.AcceptLoss(isByOperator: false);
        Assert.Equal(3, _recovery.GivenUpTerm);
        _recovery.End();
        Assert.Null(_recovery.GivenUpTerm);
    }

    [Fact]
    public void An_abandoned_node_never_counts_again()
    {
        _recovery.Abandon();
        _recovery.Begin(RecoveryReason.UnsyncedLost, id: 5, term: 1);
        _recovery.End();
        Assert.False(_recovery.Counts);
        Assert.Throws<InvariantViolationException>(() => _recovery.CheckInvariants(isLeader: true, term: 1));
    }

    [Fact]
    public void The_target_is_the_first_that_the_leader_of_the_term_has_named()
    {
        Assert.True(_recovery.BeginTerm(2));
        Assert.False(_recovery.HasReachedTarget(2, index: 100));
        _recovery.SetTarget(10);
        _recovery.SetTarget(20);
        Assert.False(_recovery.BeginTerm(2));
        Assert.False(_recovery.HasReachedTarget(2, index: 9));
        Assert.True(_recovery.HasReachedTarget(2, index: 10));
    }

    [Fact]
    public void A_target_from_one_leader_does_not_apply_under_the_next()
    {
        _recovery.BeginTerm(2);
        _recovery.SetTarget(10);
        Assert.False(_recovery.HasReachedTarget(3, index: 10));
        _recovery.BeginTerm(3);
        Assert.False(_recovery.HasReachedTarget(3, index: 10));
    }

    [Fact]
    public void A_stale_copy_of_a_directory_does_not_recover()
    {
        _recovery.Begin(RecoveryReason.Superseded, id: 5, term: 1);
        Assert.Throws<InvariantViolationException>(_recovery.End);
        Assert.Throws<InvariantViolationException>(() => _recovery.AcceptLoss(isByOperator: true));
    }

    [Fact]
    public void Each_stage_and_each_change_of_the_missing_members_is_reported_once()
    {
        Assert.True(_recovery.TryMarkReported(RecoveryStage.MajorityLost));
        Assert.True(_recovery.TryMarkReported(RecoveryStage.HeldByLearner));
        Assert.False(_recovery.TryMarkReported(RecoveryStage.MajorityLost));
        Assert.False(_recovery.TryMarkReported([]));
        Assert.True(_recovery.TryMarkReported([new NodeId(2)]));
        Assert.False(_recovery.TryMarkReported([new NodeId(2)]));
        Assert.True(_recovery.TryMarkReported([new NodeId(3)]));
        Assert.True(_recovery.TryMarkReported([]));
    }
}
