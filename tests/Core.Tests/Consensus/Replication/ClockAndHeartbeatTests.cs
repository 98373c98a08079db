using DEngine.Core.Replication;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Replication;

/// <summary>Covers edge cases of a leader's cluster clock and heartbeat timer.</summary>
public sealed class ClockAndHeartbeatTests
{
    [Theory]
    [InlineData(499, 600)]
    [InlineData(500, 600)]
    [InlineData(501, 501)]
    public void Only_a_newer_stamp_sets_the_clock_of_the_cluster(int stamp, int next)
    {
        var clock = new ClusterClock(TimeSpan.Zero);
        clock.Follow(term: 1, Ms(500), Ms(10));
        clock.Follow(term: 1, Ms(stamp), Ms(110));
        Assert.Equal(Ms(next), clock.Stamp(Ms(110)));
    }

    [Fact]
    public void A_heartbeat_that_is_a_full_interval_late_is_not_immediately_followed_by_another()
    {
        var timer = new HeartbeatTimer(Ms(100), electedAt: TimeSpan.Zero);
        timer.Advance(Ms(200));
        Assert.Equal(Ms(300), timer.Deadline);
    }
}
