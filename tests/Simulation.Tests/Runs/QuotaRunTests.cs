using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;
using DEngine.Tests.Shared;

namespace DEngine.Simulation.Tests.Runs;

[Trait("Size", "Medium")]
public sealed class QuotaRunTests
{
    private const int RunsMax = 200;

    [Fact]
    public void Runs_with_quotas_pass_and_reject_both_puts_and_grants()
    {
        (long runs, long puts, long grants) = (0, 0, 0);
        foreach (RunPlan plan in Enumerable.Range(1, int.MaxValue).Select(seed => RunPlan.Draw((ulong)seed)).Where(plan => plan.Workload.QuotaShare > 0))
        {
            RunResult result = Simulator.Run(plan, new RunOptions());
            Assert.False(result.IsFailure, result.ToString());
            grants += result.Contents[Quantity.RefusedGrants];
            puts += result.Contents[Quantity.TenantRefusals] - result.Contents[Quantity.RefusedGrants];
            if (++runs >= Seeds.AtLeast(3) && puts > 0 && grants > 0) return;
            Assert.True(runs < Seeds.AtLeast(3) + RunsMax, $"{runs} runs have refused {puts} puts and {grants} grants");
        }
    }
}
