using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.PropertyTests;

/// <summary>Simulated clusters supply real data directories, and copies of them get more corruption than a cluster could survive.</summary>
public sealed class CorruptedStartupPropertyTests
{
    [Fact]
    public void A_node_that_starts_on_a_corrupted_directory_has_all_its_data_or_knows_that_it_lacks_some()
    {
        int count = 0;
        IEnumerable<RunPlan> plans = Enumerable.Range(1, int.MaxValue).Select(seed => RunPlan.Draw((ulong)seed)).Where(plan => plan.Machine is null);
        foreach (RunPlan plan in plans.Take(Seeds.AtLeast(8)))
        {
            var copies = new CorruptedCopies(plan);
            RunResult result = Simulator.Run(plan, new RunOptions { Watcher = copies });
            Assert.True(result.Verdict != RunVerdict.Violation, $"Seed {plan.Seed} fails: {result.Reason}");
            count += copies.Count;
        }

        Assert.InRange(count, 40, int.MaxValue);
    }
}
