using System.Diagnostics;
using DEngine.Server.CommandLine.Shared;
using Spectre.Console;

namespace DEngine.Simulation.CommandLine;

/// <summary>Runs a sweep and shows its progress: as a bar on a terminal, and otherwise as lines for a log.</summary>
internal static class SweepProgress
{
    private static readonly TimeSpan LineInterval = TimeSpan.FromSeconds(30);

    public static void Run(Sweep sweep, TextWriter output, CancellationToken cancellationToken)
    {
        if (output is ScreenWriter) RunWithBar(sweep, cancellationToken);
        else RunWithLines(sweep, output, cancellationToken);
    }

    private static void RunWithBar(Sweep sweep, CancellationToken cancellationToken) =>
        AnsiConsole.Progress()
            .Columns(new TaskDescriptionColumn(), new ProgressBarColumn(), new RemainingTimeColumn())
            .Start(context =>
            {
                // The seeds from a journal are left out of the bar, or they would distort the remaining time.
                ulong resumed = sweep.FinishedCount;
                ProgressTask bar = context.AddTask(Counts(sweep), maxValue: sweep.Range.Count - resumed);
                int shown = 0;
                sweep.Run(
                    () =>
                    {
                        shown = WriteNewFailures(sweep, shown, AnsiConsole.WriteLine);
                        (bar.Value, bar.Description) = (sweep.FinishedCount - resumed, Counts(sweep));
                    },
                    cancellationToken);
            });

    private static void RunWithLines(Sweep sweep, TextWriter output, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        ulong resumed = sweep.FinishedCount;
        TimeSpan nextLine = LineInterval;
        int shown = 0;
        sweep.Run(
            () =>
            {
                shown = WriteNewFailures(sweep, shown, output.WriteLine);
                TimeSpan elapsed = Stopwatch.GetElapsedTime(started);
                if (elapsed < nextLine) return;
                nextLine = elapsed + LineInterval;
                ulong finished = sweep.FinishedCount;
                string left = finished == resumed
                    ? ""
                    : $", about {Math.Ceiling(elapsed.TotalMinutes / (finished - resumed) * (sweep.Range.Count - finished))} min left";
                output.WriteLine($"{Counts(sweep)}, {elapsed.TotalSeconds:F0} s{left}");
            },
            cancellationToken);
    }

    private static string Counts(Sweep sweep) => $"{sweep.FinishedCount} of {sweep.Range.Count} seeds, {sweep.Totals.Failures.Count} failed";

    /// <summary>Writes the failures after the first <paramref name="shown"/>, and returns the new total.</summary>
    private static int WriteNewFailures(Sweep sweep, int shown, Action<string> writeLine)
    {
        IReadOnlyList<SeedOutcome> failures = sweep.Totals.Failures;
        foreach (SeedOutcome failed in failures.Skip(shown)) writeLine(failed.Failure!.Text);
        return failures.Count;
    }
}
