using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>Tests elections on disks whose syncs can take longer than an election timeout. The timeouts are a real node's defaults.</summary>
[Trait("Size", "Medium")]
public sealed class SlowDiskTests
{
    [Theory]
    [InlineData(3, "1200ms", "yes")]
    [InlineData(3, "3s", "no")]
    [InlineData(5, "1200ms", "no")]
    [InlineData(5, "500ms..3s", "yes")]
    public void A_cluster_on_slow_disks_commits_again_after_its_leader_is_killed(int nodes, string sync, string resets)
    {
        for (int seed = 1; seed <= 12; seed++)
        {
            ScenarioResult result = ScenarioRunner.Run($"seed {seed}", $"""
                seed {seed}, nodes {nodes}, election 1s..2s, heartbeat 100ms, lease 500ms, disk-latency {sync}, resets {resets}, attempt 3s, forward 2s
                campaign n1
                until n1 leads within 10s
                until all commit 1 within 10s
                crash n1
                until n2 commit >= 2 and n3 commit >= 2 within 20s
                expect n2 term <= 3
                finish
                """);
            Assert.True(result.IsAsExpected, result.ToString());
        }
    }
}
