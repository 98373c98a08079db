using DEngine.Simulation.Plans;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Runs;
using DEngine.Simulation.World;

namespace DEngine.Simulation.Tests.Reporting;

public sealed class FailureReportTests
{
    [Fact]
    public void A_failure_shows_its_features_its_last_events_its_stack_and_how_to_shrink_it()
    {
        RunPlan plan = PlainPlan.Create() with { Seed = 7, Pages = new PagePlan(256, 0, 0) };
        RunResult failure = Simulator.Judge(new SimulatedWorld(plan, null), plan, Crash);
        using var output = new StringWriter();
        FailureReport.Write(output, plan, failure);

        string report = output.ToString();
        Assert.Contains("features: nodes 3, pages", report, StringComparison.Ordinal);
        Assert.Contains(" has commit ", report, StringComparison.Ordinal);
        Assert.DoesNotContain(" begins c", report, StringComparison.Ordinal);
        Assert.Contains($"{nameof(FailureReportTests)}.{nameof(Crash)}", report, StringComparison.Ordinal);
        Assert.Contains("dengine-sim shrink --seed 7 ", report, StringComparison.Ordinal);
    }

    private static Ending Crash() => throw new InvalidOperationException("a bug");
}
