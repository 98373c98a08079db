using DEngine.Bench.Etcd;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Library;

/// <summary>Collects the results of the cases, and prints them as Markdown tables.</summary>
internal sealed class LibraryReport
{
    private static readonly string[] RatioTitles = ["p50, ratio", "p99, ratio", "CPU per operation, ratio"];

    private readonly List<CaseResult> _results = [];

    /// <summary>Whether the rate of some case is lower than the release's by more than the tolerance and the noise.</summary>
    public bool IsWorse => _results.Any(result => result.Comparison?.IsWorse is true);

    public void Add(CaseResult result) => _results.Add(result);

    public void Write()
    {
        MarkdownTable.Write(
            ["case", "system", "operations per second", "p50, ms", "p99, ms", "CPU per operation, µs"],
            [
                .. from result in _results
                   from system in result.Systems
                   where system != LibrarySystem.Twin
                   select (string[])[result.Title, system.Title(), .. CaseResult.Figures.Select(figure => Estimate.Text(result.ValueOf(figure, system)))],
            ],
            textColumns: 2);
        WriteRatios("throughput relative to dotNext", LibrarySystem.Today, LibrarySystem.DotNext);
        WriteRatios("throughput relative to plain SQLite", LibrarySystem.Today, LibrarySystem.PlainSqlite);
        WriteRatios("throughput relative to dqlite", LibrarySystem.Today, LibrarySystem.Dqlite);
        WriteRatios("throughput relative to the release", LibrarySystem.Today, LibrarySystem.Release);
        WriteRatios("the release's throughput relative to itself", LibrarySystem.Twin, LibrarySystem.Release);
        Console.WriteLine();
        if (_results.Any(result => result.IsDisturbed))
            Console.WriteLine($"WARNING: In the cases marked *, other processes used more than {100 * Sample.OthersShareMax:0}% of the machine.");
        foreach (CaseResult result in _results) WriteComparison(result);
    }

    private static void WriteComparison(CaseResult result)
    {
        if (result.Comparison is not { } comparison) return;
        Console.WriteLine(comparison.IsWorse switch
        {
            null => $"{result.Case.Key} is not compared, because it has fewer than {SampleComparison.RoundsMin} rounds.",
            true => $"WORSE: {result.Case.Key} reaches {comparison.Ratio} of the release's throughput, and the noise is {comparison.Noise:0.00}.",
            false => $"{result.Case.Key} is not worse than the release; the noise is {comparison.Noise:0.00}.",
        });
    }

    private void WriteRatios(string throughputTitle, LibrarySystem system, LibrarySystem reference) => MarkdownTable.Write(
        ["case", throughputTitle, .. RatioTitles],
        [
            .. from result in _results
               where result.Systems.Contains(system) && result.Systems.Contains(reference)
               select (string[])[result.Title, .. CaseResult.Figures.Select(figure => $"{result.Ratio(figure, system, reference)}")],
        ],
        textColumns: 1);
}
