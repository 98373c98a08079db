using System.Diagnostics;
using System.Globalization;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.CommandLine;

/// <summary>Accumulates the results of a sweep. Several threads may add results concurrently.</summary>
internal sealed class SweepTotals
{
    private readonly Lock _lock = new();
    private readonly List<RunResult> _failures = [];
    private readonly SortedDictionary<Exemption, long> _exemptions = [];
    private TimeSpan _simulated;
    private long _events;
    private long _operations;
    private long _faults;
    private long _unrecoverable;
    private long _neededOperator;
    private long _skipped;
    private ulong _traces;
    private (TimeSpan Time, ulong Seed) _slowest;

    /// <summary>Whether seeds without <see cref="RunPlan.HasAddresses"/> are skipped.</summary>
    public bool OnlyJoining { get; init; }

    public bool OnlyWitnesses { get; init; }

    public bool OnlyLastingFaults { get; init; }

    public bool OnlyServices { get; init; }

    public bool OnlyDurableMachines { get; init; }

    public bool OnlyArchives { get; init; }

    public bool OnlyLostVolumes { get; init; }

    /// <summary>The number of seeds that were run or skipped.</summary>
    public long Visited => Runs + Volatile.Read(ref _skipped);

    /// <summary>The coverage statistics, or null if they are not collected.</summary>
    public SweepCoverage? Contents { get; init; }

    public string Exemptions => "runs with a tolerated failure: " + string.Join(", ", _exemptions
        .Select(taken => string.Create(CultureInfo.InvariantCulture, $"#{(int)taken.Key} {taken.Key} {taken.Value} ({100.0 * taken.Value / Runs:F1} %)"))
        .DefaultIfEmpty("none"));

    public string Slowest => string.Create(CultureInfo.InvariantCulture, $"slowest seed: {_slowest.Seed} ({_slowest.Time.TotalSeconds:F1} s)");

    public long Runs { get; private set; }

    public long PartsPrinted { get; set; }

    /// <summary>The failed runs, ordered by seed.</summary>
    public IReadOnlyList<RunResult> Failures
    {
        get
        {
            lock (_lock) return [.. _failures.OrderBy(f => f.Seed)];
        }
    }

    /// <summary>Runs a seed and adds its result to the totals, unless a filter excludes the seed.</summary>
    public void Run(ulong seed)
    {
        if ((OnlyJoining && !RunPlan.Draw(seed).HasAddresses) || (OnlyWitnesses && RunPlan.Draw(seed).Witnesses == 0)
            || (OnlyLastingFaults && RunPlan.Draw(seed).LastingFault == LastingFault.None)
            || (OnlyServices && RunPlan.Draw(seed).Machine is not { IsService: true })
            || (OnlyArchives && !RunPlan.Draw(seed).Archive.IsOn) || (OnlyLostVolumes && !RunPlan.Draw(seed).ReplacesEmpty)
            || (OnlyDurableMachines && !RunPlan.Draw(seed).Application.HasDurableMachine))
        {
            Interlocked.Increment(ref _skipped);
            return;
        }

        long started = Stopwatch.GetTimestamp();
        RunResult result = Simulator.Run(seed);
        TimeSpan took = Stopwatch.GetElapsedTime(started);
        lock (_lock)
        {
            Runs++;
            if (took > _slowest.Time) _slowest = (took, seed);
            Contents?.Add(result);
            foreach (Exemption exemption in result.Exemptions) _exemptions[exemption] = _exemptions.GetValueOrDefault(exemption) + 1;
            _simulated += result.SimulatedTime;
            _events += result.Events;
            _operations += result.Operations;
            _faults += result.Faults;
            if (result.IsFailure) _failures.Add(result);
            if (result.Verdict == RunVerdict.Unrecoverable) _unrecoverable++;
            if (result.NeededOperator) _neededOperator++;
            _traces += result.Fingerprint;
        }
    }

    /// <param name="elapsed">The elapsed wall-clock time.</param>
    /// <param name="jobs">The number of cores that were kept busy.</param>
    public string Summary(TimeSpan elapsed, int jobs)
    {
        double cores = elapsed.TotalSeconds * jobs;
        string exempted = _unrecoverable > 0 ? $", {_unrecoverable} unrecoverable by design" : "";
        if (_neededOperator > 0) exempted += $", {_neededOperator} continued after an operator accepted a data loss";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{Runs} seeds, {_failures.Count} failed{exempted}: {_simulated.TotalHours:F2} h simulated in {elapsed.TotalSeconds:F0} s, {_events} events, "
                + $"{_operations} operations, {_faults} faults; all traces {_traces:x16}\neach core: "
                + $"{_simulated.TotalSeconds / cores:F0} times real time, {_events / cores:F0} events/s, {_operations / cores:F0} operations/s");
    }
}
