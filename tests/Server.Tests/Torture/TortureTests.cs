using DEngine.Server.Tests.Torture.Checking;
using DEngine.Server.Tests.Torture.Faults;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Torture;

public sealed class TortureTests(ITestOutputHelper output)
{
    private static readonly string Parent = Path.Combine(AppContext.BaseDirectory, "../../../../../artifacts/torture");

    [Fact]
    public async Task A_short_run_with_a_fault_of_each_family_ends_in_an_exact_restore()
    {
        TorturePlan plan = new(TimeSpan.FromSeconds(10), Random.Shared.Next(1_000_000)) { Rate = 100 };
        using TortureRun run = new(plan, Parent, output.WriteLine);
        Exception? failure = await run.RunAsync();
        Assert.True(failure is null, $"seed {plan.Seed}, history and logs in {run.Folder}: {failure}");
        Assert.InRange(run.Tally.SumOf(Tally.Faults), Nemesis.LanesOf(plan).Count(), long.MaxValue);

        // The final phase reads each key range once at each of the three voters. A count above that shows that the workload was checked too.
        Assert.InRange(run.Tally.Checked, 3 * Load.Requests.Parts.Count(), long.MaxValue);
    }

    /// <summary>The run ends at its first wrong response, which usually comes within seconds.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public async Task A_run_fails_if_eventual_reads_are_passed_off_as_linearizable()
    {
        using TortureRun run = new(new TorturePlan(TimeSpan.FromMinutes(10), Seed: 1) { Cheats = true }, Parent, output.WriteLine);
        Assert.StartsWith("a read is stale", Assert.IsType<WrongResponseException>(await run.RunAsync()).What, StringComparison.Ordinal);
        Directory.Delete(run.Folder, recursive: true);
    }
}
