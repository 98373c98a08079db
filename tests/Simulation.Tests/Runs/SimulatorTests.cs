using DEngine.Protocol.Identity;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Tests.Runs;

public sealed class SimulatorTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(42)]
    public void The_same_seed_gives_the_same_run_to_the_last_event(ulong seed)
    {
        RunResult first = Simulator.Run(seed);
        RunResult second = Simulator.Run(seed);
        Assert.Equal(first.ToString(), second.ToString());
        Assert.Equal(first.History.Events.Count, second.History.Events.Count);
    }

    /// <summary>If the exception ended the sweep, the sweep would not report which seed caused it.</summary>
    [Fact]
    public void An_unexpected_exception_is_reported_as_a_failure_of_its_run()
    {
        RunResult failed = Simulator.Run(RunPlan.Draw(3), new RunOptions { Watcher = new FailingWatcher() });
        Assert.Equal(RunVerdict.Violation, failed.Verdict);
        Assert.Equal("CRASH InvalidOperationException in FailingWatcher.DEngine.Simulation.World.IWorldWatcher.OnSettled: not foreseen", failed.Reason);
    }

    [Fact]
    public void Most_seeds_start_at_the_newest_feature_level_and_some_upgrade_from_the_previous_one()
    {
        var plans = Enumerable.Range(1, 2000).Select(seed => RunPlan.Draw((ulong)seed)).ToList();
        Assert.InRange(plans.Count(p => p.InitialLevel == FeatureLevel.Newest), 1700, 1950);
        Assert.Contains(plans, p => p.InitialLevel == FeatureLevel.Sixth && p.Faults.Updates == Updates.Rolling);
    }

    [Fact]
    public void The_seeds_cover_every_kind_of_cluster_and_every_fault()
    {
        var plans = Enumerable.Range(1, 200).Select(seed => RunPlan.Draw((ulong)seed)).ToList();
        Assert.Equal([1, 2, 3, 4, 5, 7], plans.Select(p => p.NodeCount - p.Spares).Distinct().Order());
        Assert.Equal([0, 1, 2, 3], plans.Select(p => p.Spares).Distinct().Order());
        Assert.Contains(plans, p => p.IsForming);
        Assert.Contains(plans, p => p.Faults.WeightOf(FaultKind.Membership) > 0);
        Assert.Contains(plans, p => p.Faults.WeightOf(FaultKind.Wipe) > 0);
        Assert.Contains(plans, p => p.Network.KeepsOrder);
        Assert.Contains(plans, p => p.Network.Late > 0);
        Assert.Contains(plans, p => p.Network.Corruption > 0);
        Assert.Contains(plans, p => p.Network.BytesPerSecond > 0);
        Assert.Contains(plans, p => p.Clocks is { IsBounded: true, Drift: > 0.04 });
        Assert.Contains(plans, p => !p.Clocks.IsBounded);
        Assert.Contains(plans, p => p.Clocks is { IsAtBounds: true, Drift: > 0 });
        Assert.Contains(plans, p => p.Network.Harried is not null);
        Assert.Contains(plans, p => p.Workload.IsHasty);
        Assert.Contains(plans, p => p.Workload.Careless > 0);
        Assert.Contains(plans, p => p.Faults.SparesProcesses);
        Assert.Contains(plans, p => p.Faults.RotsAgain);
        Assert.Contains(plans, p => p.Faults.ClientRestarts > 0);
        Assert.Contains(plans, p => p.NodeCount - p.Spares == 1 && p.Faults.WeightOf(FaultKind.Membership) > 0);
        Assert.Equal([1, 2, 3], plans.Select(p => p.Faults.VotersMin).Distinct().Order());
        foreach (LastingFault fault in Enum.GetValues<LastingFault>()) Assert.Contains(plans, p => p.LastingFault.HasFlag(fault));
        foreach (FinalState aftermath in Enum.GetValues<FinalState>()) Assert.Contains(plans, p => p.FinalState.Contains(aftermath));
        foreach (FaultKind kind in Enum.GetValues<FaultKind>())
        {
            Assert.Contains(plans, p => p.Faults.WeightOf(kind) == 0);
            Assert.Contains(plans, p => p.Faults.WeightOf(kind) > 0);
        }

        foreach (Moment moment in Enum.GetValues<Moment>())
        {
            Assert.Contains(plans, p => p.Faults.Moments[(int)moment] == 0);
            Assert.Contains(plans, p => p.Faults.Moments[(int)moment] > 0);
        }

        foreach (RunPlan plan in plans) plan.Node.Raft.Validate();
    }

    [Fact]
    public void A_history_that_the_simulator_records_can_be_written_and_read_back()
    {
        RunResult result = Simulator.Run(3);
        var text = new StringWriter();
        DEngine.Simulation.Checking.Histories.HistoryWriter.Write(text, result.History.ToHistory());
        DEngine.Simulation.Checking.Histories.History back = DEngine.Simulation.Checking.Histories.HistoryReader.Read(new StringReader(text.ToString()));
        Assert.Equal(result.History.Events.Count, back.Events.Count);
    }

    /// <summary>The plan injects faults only at selected moments, so every fault of the run occurred at one.</summary>
    [Theory]
    [InlineData(Moment.FirstCommit)]
    [InlineData(Moment.Commit)]
    [InlineData(Moment.Vote)]
    [InlineData(Moment.Conflict)]
    [InlineData(Moment.Answer)]
    [InlineData(Moment.Start)]
    internal void Faults_are_injected_at_the_selected_moment(Moment moment)
    {
        RunPlan calm = SpeedPlan.Steady(TimeSpan.FromSeconds(20));

        // A conflict first requires two leaders of different terms.
        if (moment == Moment.Conflict) calm = calm with { Faults = calm.Faults.With(Moment.FirstCommit, 1) };
        RunPlan plan = calm with { Faults = calm.Faults.With(moment, 1) with { DurationMax = TimeSpan.FromSeconds(3) } };
        RunResult result = Simulator.Run(plan);
        AssertPassed(result);
        Assert.NotEqual(Simulator.Run(calm).TraceHash, result.TraceHash);
        Assert.True(result.Faults > 0);
    }

    [Fact]
    public void The_plans_of_the_speed_benchmark_pass_without_faults_and_at_the_expected_rate()
    {
        RunResult steady = Simulator.Run(SpeedPlan.Steady(TimeSpan.FromSeconds(20)));
        AssertPassed(steady);
        Assert.InRange(steady.Operations, 20 * 90, 20 * 110);
        RunResult idle = Simulator.Run(SpeedPlan.Idle(TimeSpan.FromMinutes(1)));
        AssertPassed(idle);
        Assert.Equal((0, 0), (steady.Faults, idle.Faults));
    }

    private static void AssertPassed(RunResult result) => Assert.False(result.IsFailure, result.ToString());

    private sealed class FailingWatcher : IWorldWatcher
    {
        void IWorldWatcher.OnSettled(TimeSpan now) => throw new InvalidOperationException("not foreseen");
    }
}
