using System.CommandLine;
using System.Diagnostics;
using DEngine.Server.CommandLine.Shared;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Reporting;
using DEngine.Simulation.Runs;
using Spectre.Console;

namespace DEngine.Simulation.CommandLine;

/// <summary>Implements <c>sweep</c>, which runs many seeds in parallel and prints the failures. By default, it continues after a failure.</summary>
internal static class SweepCommand
{
    private const int FailuresShown = 20;

    /// <summary>The number of failures to explain in detail. Explaining a failure runs its seed again.</summary>
    private const int FailuresExplained = 3;

    public static Command Create()
    {
        Option<string> seeds = SeedOptions.Seeds();
        Option<int> jobs = SeedOptions.Jobs();
        var stopAtFirst = new Option<bool>("--stop-at-first") { Description = "Stop at the first seed that fails." };
        var coverage = new Option<bool>("--coverage") { Description = "An alias for --contents." };
        var corpus = new Option<string?>("--corpus")
        {
            Description = "For each item that --contents counts, write the first seed in which it occurred to a file.",
            HelpName = "FILE",
        };
        var joining = new Option<bool>("--joining") { Description = "Run only the seeds in which nodes join and operators issue admin commands." };
        var witnesses = new Option<bool>("--witnesses") { Description = "Run only the seeds that have a witness." };
        var lastingFaults = new Option<bool>("--hardships") { Description = "Run only the seeds in which recovery needs an operator." };
        var services = new Option<bool>("--services") { Description = "Run only the seeds that have a service with timers and events." };
        var durable = new Option<bool>("--durable-machines") { Description = "Run only the seeds that have a durable state machine." };
        var archives = new Option<bool>("--archives") { Description = "Run only the seeds in which the cluster writes an archive." };
        var lostVolumes = new Option<bool>("--lost-volumes") { Description = "Run only the seeds in which leaders replace empty members." };
        var contents = new Option<bool>("--contents") { Description = "Print how often each feature, fault and code path occurred, alone and in pairs." };
        Option<int> shrink = FailureShrinker.Seconds();
        var command = new Command("sweep", "Run a range of seeds. Exits with code 1 if any run violates a guarantee or is stuck.")
        {
            seeds, jobs, stopAtFirst, coverage, corpus, joining, witnesses, lastingFaults, services, durable, archives, lostVolumes, contents, shrink,
        };
        command.SetAction(parsed =>
        {
            SeedRange range = SeedOptions.RangeOf(parsed, seeds);
            string? corpusPath = parsed.GetValue(corpus);
            var totals = new SweepTotals
            {
                OnlyJoining = parsed.GetValue(joining),
                OnlyWitnesses = parsed.GetValue(witnesses),
                OnlyLastingFaults = parsed.GetValue(lastingFaults),
                OnlyServices = parsed.GetValue(services),
                OnlyDurableMachines = parsed.GetValue(durable),
                OnlyArchives = parsed.GetValue(archives),
                OnlyLostVolumes = parsed.GetValue(lostVolumes),
                Contents = parsed.GetValue(contents) || parsed.GetValue(coverage) || corpusPath is not null ? new SweepCoverage() : null,
            };
            int code = Run(range, parsed.GetValue(jobs), parsed.GetValue(stopAtFirst), parsed.GetValue(shrink), totals, parsed.InvocationConfiguration.Output);
            if (totals.Runs == 0)
            {
                parsed.InvocationConfiguration.Error.WriteLine(
                    "No seed was run: --joining, --witnesses, --hardships, --services, --durable-machines, --archives or --lost-volumes excluded every seed "
                    + "in the range. Specify a larger range with --seeds.");
                return ExitCodes.UsageError;
            }

            return corpusPath is null || TryWriteCorpus(totals.Contents!, corpusPath, parsed.InvocationConfiguration) ? code : ExitCodes.UsageError;
        });
        return command;
    }

    private static bool TryWriteCorpus(SweepCoverage contents, string corpusPath, InvocationConfiguration console)
    {
        try
        {
            using var writer = new StreamWriter(corpusPath);
            contents.WriteFirstSeeds(writer);
            console.Output.WriteLine($"corpus: {corpusPath}");
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            console.Error.WriteLine($"{corpusPath}: {e.Message}");
            return false;
        }
    }

    private static int Run(SeedRange range, int jobs, bool stopAtFirst, int shrinkSeconds, SweepTotals totals, TextWriter output)
    {
        long started = Stopwatch.GetTimestamp();
        if (output is not ScreenWriter) Sweep(range, jobs, stopAtFirst, totals, () => PrintProgress(output, totals, range, started));
        else SweepWithBar(range, jobs, stopAtFirst, totals);

        TimeSpan elapsed = Stopwatch.GetElapsedTime(started);
        foreach ((int place, RunResult failure) in totals.Failures.Take(FailuresShown).Index())
        {
            output.WriteLine(failure);
            if (place < FailuresExplained) FailureReport.Write(output, RunPlan.Draw(failure.Seed), failure);
            if (place == 0) FailureShrinker.Write(output, RunPlan.Draw(failure.Seed), shrinkSeconds);
        }

        if (totals.Failures.Count > FailuresShown) output.WriteLine($"… and {totals.Failures.Count - FailuresShown} more");
        totals.Contents?.Write(output);
        output.WriteLine(totals.Exemptions);
        if (totals.Runs > 0) output.WriteLine(totals.Slowest);
        output.WriteLine(totals.Summary(elapsed, jobs));
        return totals.Failures.Count == 0 ? ExitCodes.Done : ExitCodes.CheckFailed;
    }

    private static void SweepWithBar(SeedRange range, int jobs, bool stopAtFirst, SweepTotals totals) =>
        AnsiConsole.Progress()
            .Columns(new TaskDescriptionColumn(), new ProgressBarColumn(), new PercentageColumn(), new RemainingTimeColumn())
            .Start(context =>
            {
                ProgressTask bar = context.AddTask("seeds", maxValue: range.Count);
                Sweep(range, jobs, stopAtFirst, totals, () =>
                {
                    bar.Value = totals.Visited;
                    bar.Description = totals.Failures.Count == 0 ? "seeds" : $"[red]{totals.Failures.Count} failed[/]";
                });
            });

    private static void Sweep(SeedRange range, int jobs, bool stopAtFirst, SweepTotals totals, Action onProgress) =>
        SeedLoop.Run(range, jobs, () => stopAtFirst && totals.Failures.Count > 0, totals.Run, onProgress);

    /// <summary>Prints a progress line for every twentieth of the range, for output that goes to a log instead of a terminal.</summary>
    private static void PrintProgress(TextWriter output, SweepTotals totals, SeedRange range, long started)
    {
        long step = (long)Math.Max(1, range.Count / 20);
        long part = totals.Visited / step;
        if (part <= totals.PartsPrinted) return;
        totals.PartsPrinted = part;
        string which = totals.Failures.Count == 0 ? "" : $" ({string.Join(", ", totals.Failures.Take(FailuresShown).Select(failure => failure.Seed))})";
        output.WriteLine(
            $"{totals.Visited} of {range.Count} seeds, {totals.Failures.Count} failed{which}, {Stopwatch.GetElapsedTime(started).TotalSeconds:F0} s");
    }
}
