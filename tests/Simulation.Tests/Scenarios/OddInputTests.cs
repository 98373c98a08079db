using DEngine.Simulation.CommandLine;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios;

namespace DEngine.Simulation.Tests.Scenarios;

/// <summary>Valid but unusual input gets an accurate result.</summary>
public sealed class OddInputTests
{
    private const string Led = "elect n1; c0 put x 1; until c0 ok; wait 50ms; ";

    [Theory]
    [InlineData(Led + "disk n2 damages identity at 0 over 1024; crash n2; restart n2; finish; expect n2 down")]
    [InlineData(Led + "disk n2 damages identity at 0 over 512; crash n2; restart n2; finish; expect n2 holds x 1")]
    [InlineData(Led + "disk n2 damages identity at 0 over 1024; finish")]
    [InlineData("disk-bytes 100; finish; expect stuck")]
    [InlineData("trials 2, part-trials 3; " + Led + "finish; expect run has PartTrials >= 3 and run has Trials >= 1")]
    [InlineData("# lines that end in CR\relect n1\rc0 put x 1\runtil c0 ok")]
    [InlineData("nodes 2, witnesses 1; recorded; finish")]
    public void An_unusual_scenario_ends_with_the_right_verdict(string lines)
    {
        ScenarioResult result = Run(lines);
        Assert.True(result.IsAsExpected, result.ToString());
    }

    [Fact]
    public void A_wiped_majority_is_reported_as_such() =>
        Assert.Contains("too few nodes can start", Run(Led + "wipe n2; wipe n3; finish").Run.Describe(), StringComparison.Ordinal);

    [Fact]
    public void A_sweep_that_runs_no_seed_is_a_usage_error()
    {
        int seed = Enumerable.Range(1, 100).First(seed => RunPlan.Draw((ulong)seed).Witnesses == 0);
        using var error = new StringWriter();
        Assert.Equal(2, SimulatorCommand.Run(["sweep", "--seeds", $"{seed}", "--witnesses", "--jobs", "1"], Stream.Null, TextWriter.Null, error));
        Assert.StartsWith("No seed was run", error.ToString(), StringComparison.Ordinal);
    }

    private static ScenarioResult Run(string lines) => ScenarioRunner.Run("odd", lines.Replace(';', '\n'));
}
