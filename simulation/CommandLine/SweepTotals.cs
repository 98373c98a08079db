using System.Collections.Immutable;
using System.Globalization;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.CommandLine;

/// <summary>Accumulates the results of a sweep. Only <see cref="Failures"/> may be read while another thread adds a result.</summary>
internal sealed class SweepTotals
{
    private readonly SortedDictionary<Exemption, long> _exemptions = [];
    private volatile ImmutableList<SeedOutcome> _failures = [];
    private TimeSpan _busy;
    private TimeSpan _simulated;
    private long _events;
    private long _operations;
    private long _faults;
    private long _withinModel;
    private long _unrecoverable;
    private long _neededOperator;
    private ulong _traces;
    private (TimeSpan Time, ulong Seed) _slowest;

    /// <summary>The coverage statistics, or null if they are not collected.</summary>
    public SweepCoverage? Contents { get; init; }

    public string Exemptions => "runs with a tolerated failure: " + string.Join(", ", _exemptions
        .Select(taken => string.Create(CultureInfo.InvariantCulture, $"#{(int)taken.Key} {taken.Key} {taken.Value} ({100.0 * taken.Value / Runs:F1} %)"))
        .DefaultIfEmpty("none"));

    public string WithinModel =>
        string.Create(CultureInfo.InvariantCulture, $"runs within the fault model: {_withinModel} ({100.0 * _withinModel / Runs:F1} %)");

    public string Slowest => string.Create(CultureInfo.InvariantCulture, $"slowest seed: {_slowest.Seed} ({_slowest.Time.TotalSeconds:F1} s)");

    public long Runs { get; private set; }

    /// <summary>The failed runs, in the order in which they were added.</summary>
    public IReadOnlyList<SeedOutcome> Failures => _failures;

    public void Add(SeedOutcome run)
    {
        Runs++;
        if (run.Duration > _slowest.Time) _slowest = (run.Duration, run.Seed);
        if (run.Contents is not null) Contents?.Add(run.Seed, run.Verdict == RunVerdict.Passed, run.Contents);
        foreach (Exemption exemption in run.Exemptions ?? []) _exemptions[exemption] = _exemptions.GetValueOrDefault(exemption) + 1;
        _busy += run.Duration;
        _simulated += run.SimulatedTime;
        _events += run.Events;
        _operations += run.Operations;
        _faults += run.Faults;
        if (run.Failure is not null) _failures = _failures.Add(run);
        if (run.Verdict == RunVerdict.Unrecoverable) _unrecoverable++;
        if (run.IsWithinModel) _withinModel++;
        if (run.NeededOperator) _neededOperator++;
        _traces += run.Fingerprint;
    }

    public string Summary()
    {
        double cores = _busy.TotalSeconds;
        string exempted = _unrecoverable > 0 ? $", {_unrecoverable} unrecoverable by design" : "";
        if (_neededOperator > 0) exempted += $", {_neededOperator} continued after an operator accepted a data loss";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{Runs} seeds, {_failures.Count} failed{exempted}: {_simulated.TotalHours:F2} h simulated in {cores:F0} core-seconds, {_events} events, "
                + $"{_operations} operations, {_faults} faults; all traces {_traces:x16}\neach core: "
                + $"{_simulated.TotalSeconds / cores:F0} times real time, {_events / cores:F0} events/s, {_operations / cores:F0} operations/s");
    }
}
