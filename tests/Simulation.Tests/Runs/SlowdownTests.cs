using DEngine.Simulation.Contents;
using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Runs;

/// <summary>
/// In a <see cref="SlowdownRun"/>, fast commands let each node's window, its limit on commands in flight, grow large. Then the commands become
/// slow to apply, which leaves the leader with a backlog. Each constant is a seed, named after the nodes that send commands in its run.
/// </summary>
[Trait("Size", "Medium")]
public sealed class SlowdownTests
{
    private const ulong OneSendsBatches = 52, OneSends = 124, AllSendBatches = 196, OthersJoin = 268, OthersJoinWithBatches = 340, AllSend = 412;

    /// <summary>At 2 ms per command, the follower in this run abandons its second attempt before the leader replies.</summary>
    private const ulong FollowerSendsBatches = 1780;

    [Theory]
    [InlineData(AllSend, 700)]
    [InlineData(OneSends, 896)]
    [InlineData(OthersJoin, 896)]
    [InlineData(AllSendBatches, 1500)]
    [InlineData(OneSendsBatches, 1920)]
    [InlineData(FollowerSendsBatches, 1920)]
    [InlineData(OthersJoinWithBatches, 1800)]
    public void Callers_get_exact_outcomes_when_a_full_window_becomes_as_slow_as_the_guide_allows(ulong seed, int backlogMin)
    {
        RunResult result = Run(seed, SlowdownTraffic.Of(seed).DocumentedLimits.CommandTime);

        Assert.Equal("passed", result.Describe());
        Assert.InRange(result.Contents[Quantity.CommandBacklog], backlogMin, long.MaxValue);
    }

    [Fact]
    public void An_unknown_outcome_is_detected() => AssertViolation("SLOW", "has the outcome Unknown", Run(OneSendsBatches, Ms(4)).Reason);

    [Fact]
    public void A_backlog_beyond_the_limit_is_detected()
    {
        RunPlan plan = RunPlan.Draw(OneSends);
        plan = plan with { Node = plan.Node with { OwnSession = plan.Node.OwnSession with { WindowMax = 2048 } } };
        AssertViolation("SLOW", "the leader had a backlog of", Simulator.Run(plan).Reason);
    }

    [Fact]
    public void A_generated_slowdown_can_be_written_as_a_scenario_and_replayed()
    {
        (RunPlan plan, var recording) = (RunPlan.Draw(OneSendsBatches), new RunScript());
        RunResult run = Simulator.Run(plan, new RunOptions { Recording = recording });
        Assert.Equal(run.Summary, ScenarioRunner.Run("replay", ScenarioWriter.Write(plan, [], recording, [])).Run.Summary);
    }

    private static RunResult Run(ulong seed, TimeSpan commandTime)
    {
        RunPlan plan = RunPlan.Draw(seed);
        Assert.Equal(LastingFault.SlowCommands, plan.LastingFault);
        return Simulator.Run(plan with { Application = plan.Application with { SlowCallMax = commandTime } });
    }
}
