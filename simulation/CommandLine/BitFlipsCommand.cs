using System.CommandLine;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.CommandLine;

/// <summary>Implements <c>flip-bits</c>, which flips one bit anywhere on one disk in each run, and reports the outcomes.</summary>
internal static class BitFlipsCommand
{
    private const int FailuresShown = 20;

    public static Command Create()
    {
        Option<string> seeds = SeedOptions.Seeds();
        Option<int> jobs = SeedOptions.Jobs();
        var command = new Command(
            "flip-bits",
            "For each seed, run a three-node cluster and flip one bit in one data directory. "
            + "Exits with code 1 if a response is wrong, acknowledged data is lost, corruption is not repaired, or a run is stuck.")
        {
            seeds, jobs,
        };
        command.SetAction(parsed => Run(SeedOptions.RangeOf(parsed, seeds), parsed.GetValue(jobs), parsed.InvocationConfiguration.Output));
        return command;
    }

    private static int Run(SeedRange range, int jobs, TextWriter output)
    {
        var totals = new BitFlipTotals();
        ulong shown = 0;
        SeedLoop.Run(range, jobs, static () => false, seed => totals.Add(BitFlipRun.Run(seed)), () =>
        {
            ulong part = totals.Count * 10 / range.Count;
            if (part == shown) return;
            shown = part;
            output.WriteLine($"{totals.Count} of {range.Count} runs, {totals.Failures.Count} failed");
        });
        foreach (RunResult failure in totals.Failures.Take(FailuresShown)) output.WriteLine(failure);
        if (totals.Failures.Count > FailuresShown) output.WriteLine($"… and {totals.Failures.Count - FailuresShown} more");
        totals.Write(output);
        return totals.Failures.Count == 0 ? ExitCodes.Done : ExitCodes.CheckFailed;
    }
}
