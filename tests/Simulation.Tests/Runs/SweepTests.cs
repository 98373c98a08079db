using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using DEngine.Mutants;
using DEngine.Simulation.CommandLine;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Tests.Runs;

[Trait("Size", "Medium")]
public sealed class SweepTests : IDisposable
{
    private const int NoTimeout = int.MaxValue;

    private static readonly RunResult Sample = Simulator.Run(SpeedPlan.Idle(TimeSpan.FromSeconds(1)));

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-sim-");
    private readonly ConcurrentBag<ulong> _ran = [];
    private readonly TaskCompletionSource<RunResult> _endOfTest = new();

    private string Journal => Path.Combine(_directory.FullName, "journal");

    public void Dispose()
    {
        _endOfTest.SetResult(Sample);
        _directory.Delete(recursive: true);
    }

    [Fact]
    public void A_sweep_continues_after_failures_and_groups_them_by_cause_with_a_command_for_each()
    {
        string output = Run(10, Simulate);

        Assert.Equal(10, _ran.Count);
        Assert.Matches(
            @"failures by cause:\s+Violation LIN: 3 seeds\s+VIOLATION at .*LIN key 3\s+.*dengine-sim""? run --seed 3\s+.* --seed 6\s+.* --seed 9\s+"
            + @"Violation ES: 1 seed\s+VIOLATION at .*ES two leaders\s+.* run --seed 4\s+10 seeds, 4 failed",
            output);
    }

    [Fact]
    public void A_sweep_that_is_killed_while_it_writes_its_journal_resumes_with_exactly_the_missing_seeds_and_keeps_its_failures()
    {
        string expected = Report(Run(4, Simulate));
        byte[] whole = File.ReadAllBytes(Journal);
        for (int length = Array.IndexOf(whole, (byte)'\n') + 1; length <= whole.Length; length++)
        {
            // Try the lengths around the end of a line, and a sample of the others.
            if (length % 97 != 0 && !whole.AsSpan(length - 2, Math.Min(3, whole.Length - length + 2)).Contains((byte)'\n')) continue;
            File.WriteAllBytes(Journal, whole[..length]);
            _ran.Clear();
            Assert.Equal(expected, Report(Run(4, Simulate)));
            Assert.Equal(5 - whole.AsSpan(0, length).Count((byte)'\n'), _ran.Count);

            _ran.Clear();
            Assert.Equal(expected, Report(Run(4, Simulate)));
            Assert.Empty(_ran);
        }
    }

    [Fact]
    public void A_seed_that_is_running_when_the_sweep_is_stopped_runs_again()
    {
        using var stop = new CancellationTokenSource();
        RunResult StopAtSeed5(RunPlan plan)
        {
            if (plan.Seed != 5) return Simulate(plan);
            stop.Cancel();
            return Hang();
        }

        Assert.Contains("4 seeds, 2 failed", Run(6, StopAtSeed5, jobs: 1, cancellationToken: stop.Token), StringComparison.Ordinal);
        Assert.Contains("6 seeds, 3 failed", Run(6, Simulate), StringComparison.Ordinal);
        Assert.Equal([1UL, 2, 3, 4, 5, 6], _ran.Order().ToArray());
    }

    [Fact]
    public void A_seed_that_never_ends_is_reported_and_the_sweep_continues()
    {
        string output = Run(2, plan => plan.Seed == 1 ? Hang() : Simulate(plan), jobs: 1, timeoutSeconds: 3);

        Assert.Matches(@"Aborted TIMEOUT: 1 seed\s+TIMEOUT the run did not end within 3 s.*\s+.* run --seed 1\s+2 seeds, 1 failed", output);
        Outcome outcome = SweepOutput.Read(ExitCodes.CheckFailed, output);
        Assert.Equal(("TIMEOUT", 1), (outcome.Checker, outcome.Seed));
    }

    [Fact]
    public void An_exception_that_escapes_from_a_run_fails_only_its_seed() => Assert.Matches(
        @"Aborted CRASH: 1 seed\s+CRASH InsufficientMemoryException.*\s+.* run --seed 1\s+2 seeds, 1 failed",
        Run(2, plan => plan.Seed == 1 ? throw new InsufficientMemoryException() : Simulate(plan)));

    [Theory]
    [InlineData("--seeds 1-3", "", "", "belongs to a sweep with \"--seeds 1-2\", and not \"--seeds 1-3\"")]
    [InlineData("--seeds 1-2 --services", "", "", "and not \"--seeds 1-2 --services\"")]
    [InlineData("--seeds 1-2 --contents", "", "", "and not \"--seeds 1-2 --contents\"")]
    [InlineData("--seeds 1-2", "\"build\":\"", "\"build\":\"0", "was written by another build")]
    [InlineData("--seeds 1-2", "{\"build", "# Notes", "is not the journal of a sweep")]
    public void The_journal_of_another_sweep_is_rejected_and_left_unchanged(string options, string text, string replacement, string message)
    {
        Run(2, Simulate);
        string journal = File.ReadAllText(Journal);
        if (text.Length > 0) File.WriteAllText(Journal, journal = journal.Replace(text, replacement, StringComparison.Ordinal));

        using var error = new StringWriter();
        Assert.Equal(ExitCodes.UsageError, SimulatorCommand.Run(["sweep", .. options.Split(' '), "--journal", Journal], Stream.Null, TextWriter.Null, error));
        Assert.Contains(message, error.ToString(), StringComparison.Ordinal);
        Assert.Equal(journal, File.ReadAllText(Journal));
    }

    [Fact]
    public void A_resumed_sweep_reports_the_same_totals_and_contents()
    {
        string[] command = ["sweep", "--seeds", "1-1", "--contents", "--journal", Journal];
        using StringWriter first = new(), second = new();
        Assert.Equal(ExitCodes.Done, SimulatorCommand.Run(command, Stream.Null, first, TextWriter.Null));
        Assert.Equal(ExitCodes.Done, SimulatorCommand.Run(command, Stream.Null, second, TextWriter.Null));
        Assert.StartsWith("Every seed has already run", second.ToString(), StringComparison.Ordinal);
        Assert.Equal(first.ToString().Split("count per run")[1], second.ToString().Split("count per run")[1]);
    }

    /// <summary>Returns the final report, without the figures that depend on the wall clock.</summary>
    private static string Report(string output) => Regex.Replace(output.Split("failures by cause:")[1], @"\d+ core-seconds|each core: .*", "");

    private RunResult Hang() => _endOfTest.Task.GetAwaiter().GetResult();

    private RunResult Simulate(RunPlan plan)
    {
        _ran.Add(plan.Seed);
        string reason = plan.Seed % 3 == 0 ? $"LIN key {plan.Seed}" : plan.Seed == 4 ? "ES two leaders" : "";
        return Sample with { Seed = plan.Seed, Verdict = reason.Length == 0 ? RunVerdict.Passed : RunVerdict.Violation, Reason = reason };
    }

    private string Run(
        ulong last, Func<RunPlan, RunResult> simulate, int jobs = 2, int timeoutSeconds = NoTimeout, CancellationToken cancellationToken = default)
    {
        // Initialize the sample outside the time limit.
        Assert.False(Sample.IsFailure);
        using var output = new StringWriter();
        using var sweep = new Sweep(new SeedRange(1, last), new SweepTotals()) { Jobs = jobs, TimeoutSeconds = timeoutSeconds, Simulate = simulate };
        sweep.UseJournal(Journal);
        SweepProgress.Run(sweep, output, cancellationToken);
        new SweepFailures(sweep.Totals.Failures).WriteCauses(output);
        output.Write(sweep.Totals.Summary());
        return output.ToString();
    }
}
