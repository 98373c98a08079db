using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Tests.Shared;
using Xunit.Abstractions;

namespace DEngine.Simulation.Tests.Machines;

[Trait("Size", "Medium")]
public sealed class BatchRunTests(ITestOutputHelper output)
{
    [Fact]
    public void Runs_whose_clients_send_batches_pass_and_their_batches_reach_the_replicas()
    {
        IEnumerable<RunPlan> plans = Enumerable.Range(1, 10_000).Select(seed => RunPlan.Draw((ulong)seed)).Where(plan => plan.Application.BatchPercent > 0);
        long batches = 0;
        foreach (RunPlan plan in plans.Take(Seeds.AtLeast(4)))
        {
            RunResult result = Simulator.Run(plan);
            Assert.False(result.IsFailure, result.ToString());
            batches += result.Contents[Quantity.CommandBatches];
            output.WriteLine($"seed {plan.Seed}: {result.Contents[Quantity.CommandBatches]} batches, {result.Contents[Quantity.ReplayedReceipts]} receipts");
        }

        Assert.NotEqual(0, batches);
    }
}
