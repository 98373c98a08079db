using DEngine.Simulation.Contents;
using DEngine.Simulation.Machines.Outages;
using DEngine.Simulation.Machines.Services;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.Scenarios;
using DEngine.Simulation.Scenarios.Language;
using DEngine.Simulation.World;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Machines;

/// <summary>Two services send commands to each other, while the external system is unavailable for a long time.</summary>
[Trait("Size", "Medium")]
public sealed class OutageTests
{
    /// <summary>The seed selects whether one handler needs the external system, the other, or both.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void An_outage_uses_bounded_memory_and_ends_without_intervention_and_its_scenario_replays_the_same_run(ulong seed)
    {
        RunPlan plain = PlainPlan.Create();
        WorkloadPlan load = plain.Workload.With(ClientFunction.Add, plain.Workload.TotalWeight) with
        {
            CounterCount = 1,
            OperationsMax = 300,
            ThinkTimeMax = Ms(50),
        };
        RunPlan plan = plain with { Seed = seed, Machine = RelayService.Pair, IsForming = true, Workload = load, SafetyPhase = Ms(6_000) };
        var recording = new RunScript();
        RunResult generated = Simulator.Run(plan, new RunOptions { Recording = recording });

        Assert.Equal("passed", generated.Describe());
        Assert.All([Quantity.RelayedEvents, Quantity.MemoryRefusals], quantity => Assert.NotEqual(0, generated.Contents![quantity]));
        Assert.Equal(generated.Summary, ScenarioRunner.Run("outage", ScenarioWriter.Write(plan, [], recording, [])).Run.Summary);
    }

    [Fact]
    public void Events_beyond_the_bounds_and_a_parcel_out_of_order_are_detected()
    {
        var checker = new BacklogChecker();
        checker.Check(6 * RelayService.EventBytesMax, [new(Sent: 1, Taken: 1, Stray: 0)]);
        AssertViolation("OWN", "bytes of events", () => checker.Check(7 * RelayService.EventBytesMax, []));
        AssertViolation("XO", "applies parcel 1", () => checker.Check(0, [new(Sent: 1, Taken: 1, Stray: 1)]));
    }

    [Fact]
    public void A_backlog_that_does_not_drain_is_detected()
    {
        // With this seed, both handlers need the external system.
        RunPlan plan = PlainPlan.Create() with { Seed = 2, Machine = RelayService.Pair, IsForming = true };
        var world = new SimulatedWorld(plan, new RunScript());
        world.Begin();
        world.RunUntil(ExternalSystemOutage.Generate(plan, chance: 1).From + Ms(500));
        AssertViolation("LIVE", "do not drain their backlog",
            Assert.Throws<StuckException>(() => BacklogDrainChecker.Drain(world, new RecoveryDeadline(world, plan, Ms(100)))).Message);
        world.Settle();
        Assert.Null(Missed(world, plan, deadline => BacklogDrainChecker.Drain(world, deadline)));
    }
}
