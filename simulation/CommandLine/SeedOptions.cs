using System.CommandLine;
using DEngine.Server.CommandLine.Shared;

namespace DEngine.Simulation.CommandLine;

/// <summary>The options shared by the commands that run many seeds.</summary>
internal static class SeedOptions
{
    /// <summary>Creates the required option <c>--seeds A-B</c>.</summary>
    public static Option<string> Seeds()
    {
        var seeds = new Option<string>("--seeds") { Description = "The seeds from A to B, inclusive, or a single seed.", HelpName = "A-B", Required = true };
        seeds.Validators.Add(given =>
        {
            if (!SeedRange.TryParse(given.GetValueOrDefault<string>() ?? "", out _)) given.AddError("--seeds must be A-B with A <= B, such as 1-2000");
        });
        return seeds;
    }

    /// <summary>Returns the seeds to run. A single number is easily mistaken for a count, so this prints a note that it selects only one seed.</summary>
    public static SeedRange RangeOf(ParseResult parsed, Option<string> seeds)
    {
        string text = parsed.GetRequiredValue(seeds);
        _ = SeedRange.TryParse(text, out SeedRange range);
        if (range.First > 1 && !text.Contains('-', StringComparison.Ordinal))
        {
            parsed.InvocationConfiguration.Error.WriteLine(
                $"--seeds {text} runs only seed {range.First}. To run {range.First} seeds, use --seeds 1-{range.First}.");
        }

        return range;
    }

    /// <summary>Creates the option <c>--jobs J</c>, which defaults to the number of cores.</summary>
    public static Option<int> Jobs() => new("--jobs")
    {
        Description = "The number of seeds to run concurrently. Each uses one core.",
        HelpName = "J",
        DefaultValueFactory = _ => Environment.ProcessorCount,
        CustomParser = WholeNumber.From(1),
    };
}
