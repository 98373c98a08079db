using DEngine.Simulation.Runs;

namespace DEngine.Simulation.Contents;

/// <summary>What the runs of a sweep have had, and had together, so that emptiness shows. One thread at a time.</summary>
internal sealed class SweepContents
{
    private static readonly (string Name, Quantity Quantity, int Least)[] Features =
    [
        ("members change", Quantity.MemberChanges, 1),
        ("memory-first", Quantity.UnsyncedWrites, 1),
        ("damage", Quantity.Damages, 1),
        ("wrong effect", Quantity.WrongStates, 1),
        ("wipe", Quantity.Wipes, 1),
        ("snapshots", Quantity.Snapshots, 1),
        ("scrub", Quantity.Scrubs, 1),
        ("full disk", Quantity.FullDisks, 1),
        ("clean stop", Quantity.CleanStops, 1),
        ("accepted loss", Quantity.AcceptedLosses, 1),
        ("slow disk", Quantity.DiskWaits, 1),
        ("5 nodes or more", Quantity.Nodes, 5),
    ];

    private static readonly int[] Percentiles = [10, 25, 50, 75, 90, 99, 100];

    private readonly List<RunContents> _runs = [];
    private readonly List<RunContents> _passed = [];

    /// <summary>Those that have met in no run that was judged to its end.</summary>
    public IEnumerable<string> MissingPairs =>
        from one in Enumerable.Range(0, Features.Length)
        from other in Enumerable.Range(0, one)
        where CountBoth(one, other) == 0
        select $"{Features[one].Name} and {Features[other].Name}";

    public void Add(RunResult run)
    {
        _runs.Add(run.Contents);
        if (run.Verdict == RunVerdict.Passed) _passed.Add(run.Contents);
    }

    public long Percentile(Quantity quantity, int percent) => _runs.Select(run => run[quantity]).Order().ElementAtOrDefault((_runs.Count - 1) * percent / 100);

    public void Write(TextWriter output)
    {
        output.WriteLine($"\n{"in one run",-18}{string.Concat(Percentiles.Select(percent => $"{$"p{percent}",9}"))}");
        foreach (Quantity quantity in Enum.GetValues<Quantity>())
            output.WriteLine($"{quantity,-18}{string.Concat(Percentiles.Select(percent => $"{Percentile(quantity, percent),9}"))}");
        output.WriteLine($"\n{"passed, with both",-18}{string.Concat(Features.Select((_, column) => $"{column + 1,6}"))}");
        for (int row = 0; row < Features.Length; row++)
            output.WriteLine($"{row + 1,2} {Features[row].Name,-15}{string.Concat(Enumerable.Range(0, row + 1).Select(column => $"{CountBoth(row, column),6}"))}");
        output.WriteLine($"never together: {string.Join(", ", MissingPairs.DefaultIfEmpty("none"))}");
    }

    private int CountBoth(int one, int other) =>
        _passed.Count(run => run[Features[one].Quantity] >= Features[one].Least && run[Features[other].Quantity] >= Features[other].Least);
}
