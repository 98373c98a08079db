using System.Diagnostics;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.CommandLine;

/// <summary>Runs the seeds of a range that have no outcome yet, and records each outcome in the totals and in the journal.</summary>
internal sealed class Sweep(SeedRange range, SweepTotals totals) : IDisposable
{
    private readonly Lock _lock = new();

    /// <summary>The seeds that have an outcome, or that a filter has excluded.</summary>
    private readonly HashSet<ulong> _finished = [];

    private SweepJournal? _journal;
    private IOException? _journalError;

    public SeedRange Range => range;

    public SweepTotals Totals => totals;

    public IReadOnlyList<SeedFilter> Filters { get; init; } = [];

    public int Jobs { get; init; } = 1;

    public bool StopsAtFirstFailure { get; init; }

    /// <summary>The time after which a run is abandoned and counts as a failure.</summary>
    public required int TimeoutSeconds { get; init; }

    public Func<RunPlan, RunResult> Simulate { get; init; } = Simulator.Run;

    public ulong FinishedCount
    {
        get
        {
            lock (_lock) return (ulong)_finished.Count;
        }
    }

    /// <summary>Returns the lowest seed that has not finished, or null if the sweep is complete.</summary>
    public ulong? FindNextSeed()
    {
        if (FinishedCount == range.Count) return null;
        ulong seed = range.First;
        lock (_lock)
        {
            while (_finished.Contains(seed)) seed++;
        }

        return seed;
    }

    /// <summary>Returns the command-line options that select the given seeds with this sweep's filters.</summary>
    public string OptionsFor(SeedRange seeds) => string.Join(' ', [$"--seeds {seeds.First}-{seeds.Last}", .. Filters.Select(filter => filter.Flag)]);

    /// <summary>Takes over the outcomes in a journal, and records new ones there.</summary>
    /// <exception cref="InvalidDataException">The journal belongs to another sweep.</exception>
    public void UseJournal(string path)
    {
        _journal = SweepJournal.Open(path);
        foreach (SeedOutcome outcome in _journal.Resume(OptionsFor(range) + (totals.Contents is null ? "" : " --contents")))
        {
            // A seed without a verdict runs again, because it may only have needed a longer timeout.
            if (outcome.Verdict is not null && _finished.Add(outcome.Seed)) totals.Add(outcome);
        }
    }

    /// <param name="onProgress">Called on the calling thread several times a second, and once at the end.</param>
    /// <param name="cancellationToken">Stops the sweep. The seeds that are running are abandoned, and get no outcome.</param>
    /// <exception cref="IOException">The journal cannot be written.</exception>
    public void Run(Action onProgress, CancellationToken cancellationToken)
    {
        SeedLoop.Run(range, Jobs, () => cancellationToken.IsCancellationRequested || MustStop(), seed => Visit(seed, cancellationToken), onProgress);
        if (_journalError is not null) throw _journalError;
    }

    public void Dispose() => _journal?.Dispose();

    private bool MustStop()
    {
        lock (_lock) return _journalError is not null || (StopsAtFirstFailure && totals.Failures.Count > 0);
    }

    private void Visit(ulong seed, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            if (_finished.Contains(seed)) return;
        }

        long started = Stopwatch.GetTimestamp();
        SeedOutcome? outcome;
        try
        {
            if (!BoundedWait.TryRun(() => RunIfSelected(seed), TimeoutSeconds, out outcome, cancellationToken))
            {
                if (cancellationToken.IsCancellationRequested) return;
                outcome = SeedOutcome.Aborted(seed, "TIMEOUT", $"the run did not end within {TimeoutSeconds} s of wall-clock time (--timeout)");
            }
        }
        catch (Exception e)
        {
            // A run reports its own exceptions, but not a lack of memory, or an exception while its plan is generated.
            outcome = SeedOutcome.Aborted(seed, "CRASH", $"{e.GetType().Name}: {e.Message}");
        }

        Finish(seed, outcome is null ? null : outcome with { Duration = Stopwatch.GetElapsedTime(started) });
    }

    private SeedOutcome? RunIfSelected(ulong seed)
    {
        RunPlan plan = RunPlan.Draw(seed);
        return Filters.All(filter => filter.Selects(plan)) ? SeedOutcome.Of(Simulate(plan), withContents: totals.Contents is not null) : null;
    }

    private void Finish(ulong seed, SeedOutcome? outcome)
    {
        lock (_lock)
        {
            _finished.Add(seed);
            if (outcome is null) return;
            totals.Add(outcome);
            try
            {
                _journal?.Add(outcome);
            }
            catch (IOException e)
            {
                _journalError = e;
            }
        }
    }
}
