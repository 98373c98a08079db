using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Core.Recovery;
using DEngine.Engine;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Hosting.Tests.Engine;

public sealed class EngineObserverTests
{
    /// <summary>Regression test. Nodes kept reporting that no leader could be elected without a node that had already returned.</summary>
    [Fact]
    public void A_member_that_has_returned_is_no_longer_reported_as_missing()
    {
        using var loggers = new RecordingLoggers();
        using var metrics = new EngineMetrics(2);
        var members = new MembersLog(new NodeId(2), default, new Membership(new NodeId(2)), null, loggers);
        var observer = new EngineObserver(2, loggers, new ClusterBoard(_ => ""), metrics, members, "");
        void Report(RecoveryStage stage, params NodeId[] missing) =>
            observer.OnEvent(new RecoveryEvent(stage, RecoveryReason.Damaged, LogPosition.Origin, LogPosition.Origin, missing));

        Report(RecoveryStage.MajorityLost);
        Report(RecoveryStage.MembersMissing, new NodeId(1));
        Assert.Equal("1", observer.MissingMembers);
        Report(RecoveryStage.MembersMissing);
        Assert.Null(observer.MissingMembers);
        Assert.Single(loggers.LinesOf("DEngine.Engine"), line => line.Contains("No leader can be elected without", StringComparison.Ordinal));
        Assert.True(metrics.IsMajorityLost);

        Report(RecoveryStage.Ended);
        Report(RecoveryStage.MembersMissing);
        Assert.False(metrics.IsRecovering);
    }

    [Fact]
    public void The_log_warns_of_a_learner_that_makes_no_progress()
    {
        using var loggers = new RecordingLoggers();
        using var metrics = new EngineMetrics(1);
        var members = new MembersLog(new NodeId(1), default, new Membership(new NodeId(1)), null, loggers);
        new EngineObserver(1, loggers, new ClusterBoard(_ => ""), metrics, members, "").OnEvent(new LearnerStalls(new NodeId(2), 7));
        Assert.Contains("Learner 2 is making no progress", Assert.Single(loggers.LinesOf(EngineLog.EngineCategory)), StringComparison.Ordinal);
    }
}
