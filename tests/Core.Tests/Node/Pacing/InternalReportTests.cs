using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Protocol.Wire;
using static DEngine.Core.Tests.Pacing.TimedCluster;

namespace DEngine.Core.Tests.Pacing;

/// <summary>
/// Under steady writes, the leader sends a follower a separate notice of each commit only while that follower's own clients are waiting. The
/// internal reports that a follower forwards about its state machines must not cause such notices. All times are simulated.
/// </summary>
public sealed class InternalReportTests
{
    private readonly TimedCluster _cluster = new(
        new NodeOptions { Raft = new RaftOptions { CommitNoticeDelay = TimeSpan.FromMilliseconds(10) } }, hasIdentities: true);

    [Fact]
    public void The_reports_of_followers_cause_no_commit_notices()
    {
        _cluster.Run(seconds: 2);
        _cluster.Follower.Sent.Clear();
        double heartbeats = HeartbeatsPerWrite(seconds: 3);

        Assert.Contains(MessageKind.ForwardedCommand, _cluster.Follower.Sent);
        Assert.InRange(heartbeats, 0, 0.2);
    }

    [Fact]
    public void A_follower_that_forwards_a_write_of_a_client_is_notified_of_each_commit()
    {
        _cluster.Run(seconds: 2);
        _cluster.RunUntilCompleted(_cluster.Follower.Put());
        Assert.InRange(HeartbeatsPerWrite(seconds: 0.5), 0.9, 3);
    }

    /// <summary>Runs one caller at the leader. A commit notice is a heartbeat message.</summary>
    private double HeartbeatsPerWrite(double seconds)
    {
        Host leader = _cluster.Leader;
        leader.Sent.Clear();
        int writes = 0;
        for (TimeSpan end = _cluster.Now + TimeSpan.FromSeconds(seconds); _cluster.Now < end; writes++)
        {
            _cluster.RunUntilCompleted(leader.Burst(1, applyMs: 0));
            _cluster.Run(seconds: 0.001);
        }

        return (double)leader.Sent.Count(kind => kind == MessageKind.Heartbeat) / writes;
    }
}
