using DEngine.Simulation.CommandLine;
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
        RunResult failure = Simulator.RunAndCheck(new SimulatedWorld(plan, null), plan, Crash);
        using var output = new StringWriter();
        FailureReport.Write(output, plan, failure);

        string report = output.ToString();
        Assert.Contains("features: nodes 3, pages", report, StringComparison.Ordinal);
        Assert.Contains(" has commit ", report, StringComparison.Ordinal);
        Assert.DoesNotContain(" begins c", report, StringComparison.Ordinal);
        Assert.Contains($"{nameof(FailureReportTests)}.{nameof(Crash)}", report, StringComparison.Ordinal);
        Assert.Contains("dengine-sim shrink --seed 7 ", report, StringComparison.Ordinal);
    }

    [Fact]
    public void A_short_scenario_is_printed_and_a_long_one_goes_into_a_file()
    {
        using var output = new StringWriter();
        FailureShrinker.Write(output, 7, "elect n1\nfinish\n");
        Assert.Contains("    elect n1", output.ToString(), StringComparison.Ordinal);

        string scenario = string.Concat(Enumerable.Repeat("wait 1ms\n", 100));
        FailureShrinker.Write(output, 7, scenario);
        string file = output.ToString().TrimEnd().Split("same way: ")[^1];
        Assert.Equal(scenario, File.ReadAllText(file));
        Directory.Delete(Path.GetDirectoryName(file)!, recursive: true);
    }

    private static Ending Crash() => throw new InvalidOperationException("a bug");
}
