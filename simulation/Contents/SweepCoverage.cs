using DEngine.Simulation.Plans;
using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Contents;

/// <summary>Collects which quantities occurred in the runs of a sweep, alone and in pairs, to reveal gaps in coverage. Not thread-safe.</summary>
internal sealed class SweepCoverage
{
    private static readonly int[] Percentiles = [10, 25, 50, 75, 90, 99, 100];

    private readonly List<RunCoverage> _runs = [];

    /// <summary>The lowest seed in which each quantity occurred.</summary>
    private readonly SortedDictionary<Quantity, ulong> _firstSeeds = [];

    private readonly PairTable _troubles = new(
        "passed with both",
        [
            ("members change", Quantity.MemberChanges, 1),
            ("memory-first", Quantity.UnsyncedWrites, 1),
            ("corruption", Quantity.Damages, 1),
            ("wrong effect", Quantity.WrongStates, 1),
            ("wipe", Quantity.Wipes, 1),
            ("snapshots", Quantity.Snapshots, 1),
            ("scrub", Quantity.Scrubs, 1),
            ("full disk", Quantity.FullDisks, 1),
            ("clean stop", Quantity.CleanStops, 1),
            ("accepted loss", Quantity.AcceptedLosses, 1),
            ("slow disk", Quantity.DiskWaits, 1),
            ("5 nodes or more", Quantity.Nodes, 5),
        ]);

    private readonly PairTable _features = new("feature pairs", [.. Enum.GetValues<Feature>().Select(feature => ($"{feature}", EvidenceOf(feature), 1))]);

    /// <summary>The pairs that did not occur together in any run that passed.</summary>
    public IEnumerable<string> MissingPairs => _troubles.Missing.Concat(_features.Missing);

    public void Add(RunResult run) => Add(run.Seed, run.Verdict == RunVerdict.Passed, run.Contents);

    public void Add(ulong seed, bool hasPassed, IReadOnlyDictionary<Quantity, long> counts)
    {
        var run = new RunCoverage();
        foreach ((Quantity quantity, long count) in counts) run.RecordMax(quantity, count);
        Add(seed, hasPassed, run);
    }

    public long Percentile(Quantity quantity, int percent) => _runs.Select(run => run[quantity]).Order().ElementAtOrDefault((_runs.Count - 1) * percent / 100);

    public int RunsWith(Quantity quantity) => _runs.Count(run => run[quantity] > 0);

    public void Write(TextWriter output)
    {
        output.WriteLine($"\n{"count per run",-22}{"runs",6}{string.Concat(Percentiles.Select(percent => $"{$"p{percent}",9}"))}");
        foreach (Quantity quantity in Enum.GetValues<Quantity>())
            output.WriteLine($"{quantity,-22}{RunsWith(quantity),6}{string.Concat(Percentiles.Select(percent => $"{Percentile(quantity, percent),9}"))}");
        _troubles.Write(output);
        _features.Write(output);
        output.WriteLine($"pairs that never occurred together: {string.Join(", ", MissingPairs.DefaultIfEmpty("none"))}");
    }

    /// <summary>
    /// Writes a small set of seeds that together cover every quantity that occurred in the sweep. Each seed is followed by the quantities that it adds.
    /// </summary>
    public void WriteFirstSeeds(TextWriter output)
    {
        foreach (IGrouping<ulong, Quantity> seed in _firstSeeds.GroupBy(first => first.Value, first => first.Key).OrderBy(seed => seed.Key))
        {
            output.WriteLine(seed.Key);
            foreach (Quantity quantity in seed) output.WriteLine($"  {quantity}");
        }
    }

    private void Add(ulong seed, bool hasPassed, RunCoverage run)
    {
        _runs.Add(run);
        foreach (Quantity quantity in Enum.GetValues<Quantity>().Where(quantity => run[quantity] > 0))
            _firstSeeds[quantity] = Math.Min(seed, _firstSeeds.GetValueOrDefault(quantity, ulong.MaxValue));
        if (!hasPassed) return;
        _troubles.Add(run);
        _features.Add(run);
    }

    /// <summary>Returns the quantity that proves that a feature was exercised under faults. It is not enough that the plan enables the feature.</summary>
    private static Quantity EvidenceOf(Feature feature) => feature switch
    {
        Feature.Pages => Quantity.Checkpoints,
        Feature.Transactions => Quantity.Transactions,
        Feature.Archive => Quantity.ArchiveRuns,
        Feature.Service => Quantity.ProposedTimers,
        Feature.SmallDisks => Quantity.FullDisks,
        Feature.MemoryBudget => Quantity.MemoryRefusals,
        Feature.Damage => Quantity.Damages,
        Feature.MemberChanges => Quantity.MemberChanges,
        Feature.Witnesses => Quantity.WitnessPasses,
        Feature.MemoryFirst => Quantity.UnsyncedWrites,
        Feature.Transfers => Quantity.Transfers,
        Feature.LostVolumes => Quantity.ReplacedEmpties,
        Feature.Quotas => Quantity.TenantRefusals,
        _ => throw new ArgumentOutOfRangeException(nameof(feature)),
    };
}
