using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>
/// Covers how a leader brings back a node that is recovering from lost entries. The leader names a target, which is a position in its log, and the
/// recovery ends when the node has caught up to that position (Y1).
/// </summary>
public sealed class RecoveringFollowerTests
{
    [Fact]
    public void The_append_that_reaches_the_target_ends_the_recovery_and_its_acknowledgement_counts()
    {
        ScriptedRaft node = Recovering(out RecoveryNotice target).From(2, target);
        Assert.Equal([new AppendAccepted(2, At(2, 3), -1, target.Id)], node.Append(2, At(2, 3), 2).PromisedTo<object>(2));
        Assert.Equal([new AppendAccepted(2, At(2, 3), 1)], node.Append(2, At(2, 3), 3).PromisedTo<object>(2));
        Assert.Equal([(RecoveryStep.Over, target.Id)], Notices(node));
        Assert.Equal([new RecoveryEvent(RecoveryStage.Ended, RecoveryReason.UnsyncedLost, At(2, 3), LogPosition.Origin)], node.Events);
        Assert.Equal(RecoveryReason.None, node.Written.Recovery);
    }

    [Theory]
    [InlineData(2, 2, false)]
    [InlineData(2, 1, true)]
    [InlineData(3, 2, true)]
    public void A_target_that_is_already_reached_ends_the_recovery_if_the_leader_of_the_term_names_it(uint from, long term, bool isRecovering)
    {
        ScriptedRaft node = Recovering(out RecoveryNotice target).Append(2, At(2, 3), 3);
        Assert.Equal(isRecovering, node.From(from, target with { Term = term }).Raft.IsRecovering);
    }

    [Fact]
    public void A_target_is_kept_if_it_arrives_before_any_append_of_a_new_leader_has_matched()
    {
        ScriptedRaft node = Recovering(out RecoveryNotice target).ReceiveFromLeader(3).From(2, target with { Term = 3 });
        Assert.False(node.Append(3, At(2, 3), 3).Raft.IsRecovering);
    }

    [Fact]
    public void The_target_of_one_leader_is_void_under_the_next()
    {
        ScriptedRaft node = Recovering(out RecoveryNotice target).From(2, target);
        Assert.True(node.Append(3, At(2, 3), 3).Raft.IsRecovering);
    }

    [Fact]
    public void A_target_for_another_recovery_gets_a_response_with_the_current_recovery_or_a_notice_that_there_is_none()
    {
        ScriptedRaft node = Recovering(out RecoveryNotice target).Append(2, At(2, 3), 3);
        Assert.Equal([(RecoveryStep.Request, target.Id)], Notices(node.From(2, target with { Id = target.Id + 1 })));
        Assert.Equal([(RecoveryStep.Over, target.Id)], Notices(Start().ReceiveFromLeader().From(2, target)));
    }

    [Fact]
    public void A_stale_copy_does_not_recover_by_reaching_a_target()
    {
        ScriptedRaft node = Recovering(out RecoveryNotice target, RecoveryReason.Superseded).From(2, target).Append(2, At(2, 3), 3);
        Assert.Equal(RecoveryReason.Superseded, node.Raft.Recovery);
    }

    private static ScriptedRaft Recovering(out RecoveryNotice target, RecoveryReason reason = RecoveryReason.UnsyncedLost)
    {
        ScriptedRaft node = Start(new() { Recovery = reason }).From(2, new Heartbeat(2, 0, 1));
        RecoveryNotice request = Assert.Single(node.SentTo<RecoveryNotice>(2));
        Assert.Equal((RecoveryStep.Request, reason, At(2, 3)), (request.Step, request.Reason, request.Last));
        target = request with { Step = RecoveryStep.Target };
        return node;
    }

    private static (RecoveryStep, ulong)[] Notices(ScriptedRaft node) => [.. node.SentTo<RecoveryNotice>(2).Select(notice => (notice.Step, notice.Id))];
}
