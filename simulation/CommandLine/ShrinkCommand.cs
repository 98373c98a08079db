using System.CommandLine;
using System.Diagnostics;
using DEngine.Server.CommandLine.Shared;
using DEngine.Simulation.Shrinking;

namespace DEngine.Simulation.CommandLine;

/// <summary>Implements <c>shrink</c>, which turns a failing seed into a scenario file.</summary>
internal static class ShrinkCommand
{
    public static Command Create()
    {
        var seed = new Option<ulong>("--seed") { Description = "A seed that fails.", HelpName = "N", Required = true, CustomParser = WholeNumber.From(0UL) };
        var file = new Option<string>("--out") { Description = "The scenario file to write.", HelpName = "FILE", Required = true };
        var time = new Option<int>("--seconds")
        {
            Description = "The time limit for shrinking, in seconds.",
            HelpName = "S",
            DefaultValueFactory = _ => 120,
            CustomParser = WholeNumber.From(1),
        };
        var command = new Command("shrink", "Shrink a failing seed to a short scenario that fails in the same way. Exits with code 1 if the seed passes.")
        {
            seed, file, time,
        };
        command.SetAction(parsed => Run(
            parsed.GetValue(seed),
            parsed.GetRequiredValue(file),
            TimeSpan.FromSeconds(parsed.GetValue(time)),
            parsed.InvocationConfiguration.Output,
            parsed.InvocationConfiguration.Error));
        return command;
    }

    private static int Run(ulong seed, string file, TimeSpan time, TextWriter output, TextWriter error)
    {
        long started = Stopwatch.GetTimestamp();
        TimeSpan nextLine = TimeSpan.FromSeconds(2);
        ShrinkResult result = Shrinker.Shrink(seed, () => Stopwatch.GetElapsedTime(started) > time, (left, runs) =>
        {
            TimeSpan elapsed = Stopwatch.GetElapsedTime(started);
            if (elapsed < nextLine) return;
            nextLine = elapsed + TimeSpan.FromSeconds(2);
            output.WriteLine($"{elapsed.TotalSeconds:F0} s, {runs} runs: {left} decisions left");
        });
        if (!result.Failure.IsFailure)
        {
            error.WriteLine($"seed {seed} does not fail; there is nothing to shrink");
            return ExitCodes.CheckFailed;
        }

        try
        {
            File.WriteAllText(file, result.Scenario);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            error.WriteLine($"{file}: {e.Message}");
            return ExitCodes.UsageError;
        }

        output.WriteLine(result.Failure);
        output.WriteLine(result);
        return ExitCodes.Done;
    }
}
