using DEngine.Simulation.CommandLine;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Tests.Reporting;

namespace DEngine.Simulation.Tests.Runs;

[Trait("Size", "Medium")]
public sealed class TypedArgumentsTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-sim-");

    public void Dispose() => _directory.Delete(recursive: true);

    [Theory]
    [InlineData("sweep --seeds 1 --jobs two", "--jobs: found 'two'")]
    [InlineData("shrink --seed 1 --out x --seconds 0,5", "--seconds: found '0,5'")]
    [InlineData("report --seed 1-3 --out x", "--seed: found '1-3'")]
    [InlineData("run --seed -1", "--seed: found '-1'")]
    [InlineData("check --history - --model kv --configurations-max 1e6", "--configurations-max: found '1e6'")]
    [InlineData("run --seed 1 --history ", "An argument is empty")]
    [InlineData("scenario /h", "'/h'")]
    public void An_invalid_argument_is_reported(string line, string message)
    {
        (int code, string error) = Run(line.Split(' '));
        Assert.Equal(ExitCodes.UsageError, code);
        Assert.Contains(message, error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_sweep_of_a_single_seed_explains_how_to_run_that_many_seeds()
    {
        // The filter excludes the seed, so the test does not have to run it.
        int seed = Enumerable.Range(10, 100).First(seed => RunPlan.Draw((ulong)seed).Witnesses == 0);
        string error = Run("sweep", "--seeds", $"{seed}", "--witnesses").Error;
        Assert.Contains($"runs only seed {seed}. To run {seed} seeds, use --seeds 1-{seed}", error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_sweep_still_supports_the_released_coverage_flags()
    {
        string corpus = Path.Combine(_directory.FullName, "corpus");
        using var output = new StringWriter();
        Assert.Equal(0, SimulatorCommand.Run(["sweep", "--seeds", "1-1", "--coverage", "--corpus", corpus], Stream.Null, output, TextWriter.Null));
        Assert.Contains("Elections", output.ToString(), StringComparison.Ordinal);
        Assert.Equal(["1", "  Nodes"], File.ReadLines(corpus).Take(2));
    }

    [Fact]
    public void The_page_of_a_failed_scenario_has_Failed_in_its_title_and_is_not_overwritten_by_an_invalid_scenario()
    {
        (string scenario, string page) = (Path.Combine(_directory.FullName, "s"), Path.Combine(_directory.FullName, "page.html"));
        File.WriteAllText(scenario, ReportPageTests.Unmet);
        Assert.Equal(ExitCodes.CheckFailed, Run("report", "--scenario", scenario, "--out", page).Code);
        File.WriteAllText(scenario, "nonsense");
        Assert.Equal(ExitCodes.UsageError, Run("report", "--scenario", scenario, "--out", page).Code);
        Assert.Contains(": Failed</title>", File.ReadAllText(page), StringComparison.Ordinal);
    }

    private static (int Code, string Error) Run(params string[] arguments)
    {
        using var error = new StringWriter();
        return (SimulatorCommand.Run(arguments, Stream.Null, TextWriter.Null, error), error.ToString());
    }
}
