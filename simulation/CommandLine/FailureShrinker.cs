using System.CommandLine;
using System.Diagnostics;
using DEngine.Server.CommandLine.Shared;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Shrinking;

namespace DEngine.Simulation.CommandLine;

/// <summary>Shrinks a failure of <c>run</c> or <c>sweep</c> for a limited time, and reports the resulting scenario.</summary>
internal static class FailureShrinker
{
    /// <summary>
    /// The maximum number of scenario lines to print. A longer scenario would push the rest of the report off the screen, so it is written to a file.
    /// </summary>
    private const int LinesShownMax = 40;

    public static Option<int> Seconds() => new("--shrink")
    {
        Description = "How long to spend shrinking the first failure to a short scenario. 0 disables shrinking.",
        HelpName = "SECONDS",
        DefaultValueFactory = _ => 20,
        CustomParser = WholeNumber.From(0),
    };

    public static void Write(TextWriter output, RunPlan plan, int seconds)
    {
        if (seconds == 0) return;
        long started = Stopwatch.GetTimestamp();
        Write(output, plan.Seed, Shrinker.Shrink(plan, () => Stopwatch.GetElapsedTime(started).TotalSeconds > seconds, null).Scenario);
    }

    internal static void Write(TextWriter output, ulong seed, string scenario)
    {
        string[] lines = scenario.TrimEnd().Split('\n');
        if (lines.Length <= LinesShownMax)
        {
            output.WriteLine("  a scenario that fails in the same way:");
            foreach (string line in lines) output.WriteLine($"    {line}");
            return;
        }

        try
        {
            string file = Path.Combine(Directory.CreateTempSubdirectory("dengine-sim-").FullName, $"seed-{seed}.scenario");
            File.WriteAllText(file, scenario);
            output.WriteLine($"  a scenario of {lines.Length} lines that fails in the same way: {file}");
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            output.WriteLine($"  the scenario file could not be written: {failure.Message}");
        }
    }
}
