using DEngine.Simulation.Checking.Histories;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.Runs;

[Trait("Size", "Medium")]
public sealed class WorkloadTests
{
    [Fact]
    public void The_seeds_vary_the_operation_mix_the_keys_and_the_value_sizes()
    {
        var loads = Enumerable.Range(1, 300).Select(seed => RunPlan.Draw((ulong)seed).Workload).ToList();
        foreach (ClientFunction function in Enum.GetValues<ClientFunction>())
        {
            Assert.Contains(loads, l => l.WeightOf(function) > 0);
            if (function != ClientFunction.Read) Assert.Contains(loads, l => l.WeightOf(function) == 0);
        }

        Assert.Contains(loads, l => l.KeyCount == 1);
        Assert.Contains(loads, l => l.KeyCount > 40);
        Assert.Contains(loads, l => l.HotKey > 0.5);
        Assert.Contains(loads, l => l.ValueLengthMax > 10_000);
    }

    [Fact]
    public void Runs_with_appends_pass_and_many_reads_see_several_appends()
    {
        int seen = 0, wanted = TestSize.Of(25, 100);
        for (ulong seed = 1; seed <= 40 && seen <= wanted; seed++)
        {
            RunPlan plan = RunPlan.Draw(seed);

            // Append is a command that only the simulator has, so a leader cannot tell how much memory it needs. The memory budget is therefore off.
            plan = plan with { Workload = plan.Workload.With(ClientFunction.Append, 20), Node = plan.Node with { Memory = null } };
            RunResult result = Simulator.Run(plan);
            Assert.False(result.IsFailure, result.ToString());
            seen +=
                result.History.Events.Count(e => e is { Type: HistoryEventType.Ok, Function: HistoryFunction.Read } && e.Value.Text.Count(c => c == ';') > 3);
        }

        Assert.True(seen > wanted, $"only {seen} reads have seen several appends");
    }

    [Fact]
    public void A_counter_value_that_is_duplicated_stale_or_too_high_is_detected()
    {
        var checker = new CounterChecker();
        long first = checker.OnBegun("count0", adds: true);
        checker.OnAdded("client 0", "count0", first, 1);
        long second = checker.OnBegun("count0", adds: true);
        Assert.Equal(1, second);
        Assert.Throws<ViolationException>(() => checker.OnAdded("client 1", "count0", second, 1));
        Assert.Throws<ViolationException>(() => checker.OnAdded("client 1", "count0", second, 3));
        Assert.Throws<ViolationException>(() => checker.OnRead("client 1", "count0", checker.OnBegun("count0", adds: false), 0));
        Assert.Throws<ViolationException>(() => new CounterChecker().OnRead("client 1", "count0", 0, 1));
    }

    [Fact]
    public void A_final_counter_value_outside_the_possible_range_is_detected()
    {
        var checker = new CounterChecker();
        checker.OnAdded("client 0", "count0", checker.OnBegun("count0", adds: true), 1);
        checker.OnBegun("count0", adds: true);
        checker.OnBegun("count0", adds: true);
        checker.OnFailed("count0");
        checker.CheckEnd(_ => 1);
        checker.CheckEnd(_ => 2);
        Assert.Throws<ViolationException>(() => checker.CheckEnd(_ => 0));
        Assert.Throws<ViolationException>(() => checker.CheckEnd(_ => 3));
    }
}
