using System.CommandLine;
using System.Runtime.InteropServices;
using DEngine.Server.CommandLine.Shared;
using DEngine.Simulation.Contents;

namespace DEngine.Simulation.CommandLine;

/// <summary>Implements <c>sweep</c>, which runs many seeds in parallel and prints the failures. By default, it continues after a failure.</summary>
internal static class SweepCommand
{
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
        var journal = new Option<string?>("--journal")
        {
            Description = "Record the result of each seed in a file. If the file exists, resume the sweep that it records.",
            HelpName = "FILE",
        };
        var timeout = new Option<int>("--timeout")
        {
            Description = "How long one seed may run before it counts as a failure.",
            HelpName = "SECONDS",
            DefaultValueFactory = _ => 600,
            CustomParser = WholeNumber.From(1),
        };
        var contents = new Option<bool>("--contents") { Description = "Print how often each feature, fault and code path occurred, alone and in pairs." };
        Option<int> shrink = FailureShrinker.Seconds();
        var command = new Command("sweep", "Run a range of seeds. Exits with code 1 if any run violates a guarantee or is stuck.")
        {
            seeds, jobs, journal, timeout, stopAtFirst, shrink, contents, coverage, corpus,
        };
        foreach (SeedFilter filter in SeedFilter.All) command.Add(new Option<bool>(filter.Flag) { Description = filter.Description });
        command.SetAction(parsed =>
        {
            InvocationConfiguration console = parsed.InvocationConfiguration;
            (string? corpusPath, string? journalPath) = (parsed.GetValue(corpus), parsed.GetValue(journal));
            var totals = new SweepTotals
            {
                Contents = parsed.GetValue(contents) || parsed.GetValue(coverage) || corpusPath is not null ? new SweepCoverage() : null,
            };
            using var sweep = new Sweep(SeedOptions.RangeOf(parsed, seeds), totals)
            {
                Filters = [.. SeedFilter.All.Where(filter => parsed.GetValue<bool>(filter.Flag))],
                Jobs = parsed.GetValue(jobs),
                StopsAtFirstFailure = parsed.GetValue(stopAtFirst),
                TimeoutSeconds = parsed.GetValue(timeout),
            };
            int code = Run(sweep, journalPath, parsed.GetValue(shrink), console);
            return code == ExitCodes.UsageError || corpusPath is null || TryWriteCorpus(totals.Contents!, corpusPath, console) ? code : ExitCodes.UsageError;
        });
        return command;
    }

    private static int Run(Sweep sweep, string? journalPath, int shrinkSeconds, InvocationConfiguration console)
    {
        (TextWriter output, SweepTotals totals) = (console.Output, sweep.Totals);
        bool wasStopped;
        try
        {
            if (journalPath is not null) sweep.UseJournal(journalPath);
            if (totals.Runs > 0 && sweep.FindNextSeed() is { } first) output.WriteLine($"Resuming at seed {first}. {totals.Runs} seeds have already run.");
            else if (totals.Runs > 0) output.WriteLine($"Every seed has already run. To run the seeds again, delete {journalPath}.");
            wasStopped = RunUntilSignal(sweep, output) && sweep.FindNextSeed() is not null;
        }
        catch (Exception e) when (journalPath is not null && e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            console.Error.WriteLine($"{journalPath}: {e.Message}");
            return ExitCodes.UsageError;
        }

        if (totals.Runs == 0 && !wasStopped)
        {
            console.Error.WriteLine(
                $"No seed was run: every seed in the range was excluded by {string.Join(" or ", sweep.Filters.Select(filter => filter.Flag))}. "
                + "Specify a larger range with --seeds.");
            return ExitCodes.UsageError;
        }

        var failures = new SweepFailures(totals.Failures);
        if (!wasStopped) failures.Explain(output, shrinkSeconds, sweep.TimeoutSeconds);
        totals.Contents?.Write(output);
        failures.WriteCauses(output);
        if (totals.Runs > 0) output.WriteLine($"{totals.WithinModel}\n{totals.Exemptions}\n{totals.Slowest}\n{totals.Summary()}");
        if (!wasStopped) return totals.Failures.Count == 0 ? ExitCodes.Done : ExitCodes.CheckFailed;

        ulong next = sweep.FindNextSeed()!.Value;
        string remedy = journalPath is null ? $"{SweepFailures.Program} sweep {sweep.OptionsFor(sweep.Range with { First = next })}" : "the same command again";
        output.WriteLine($"The sweep was stopped at seed {next}. To resume it, run {remedy}");
        return ExitCodes.Stopped;
    }

    /// <summary>Runs the sweep, and returns whether Ctrl+C or SIGTERM was received.</summary>
    private static bool RunUntilSignal(Sweep sweep, TextWriter output)
    {
        // A handler may still be running after its registration is disposed of, so the source must stay usable.
        var stop = new CancellationTokenSource();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        SweepProgress.Run(sweep, output, stop.Token);
        return stop.IsCancellationRequested;

        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = true;
            stop.Cancel();
        }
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
}
