using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Large;

/// <summary>Prints the figures of single nodes as Markdown tables: the current build compared with etcd, and the builds compared with each other.</summary>
internal sealed class FigureTable(IReadOnlyList<NodeFigures> columns, Contenders builds)
{
    private static readonly (string Label, NodeFigure Figure)[] Rows =
    [
        ("data served and verified, MB", NodeFigure.ServedMb),
        ("peak anonymous memory while writing, MB", NodeFigure.WritingMemoryMb),
        ("peak anonymous memory during startup and verification, MB", NodeFigure.RestartedMemoryMb),
        ("bytes written per byte put (write_bytes)", NodeFigure.WrittenPerBytePut),
        ("bytes passed to write calls per byte put (wchar)", NodeFigure.PassedPerBytePut),
        ("peak disk usage, relative to live data", NodeFigure.DiskOverLiveData),
        ("time from restart after `kill -9` to the first read, ms", NodeFigure.StartMs),
        ("puts per second while filling", NodeFigure.FillPutsPerSecond),
        ("puts per second while overwriting and compacting", NodeFigure.OverwritePutsPerSecond),
        ("CPU time per put while overwriting and compacting, µs", NodeFigure.OverwriteCpuUs),
        ("\"overloaded\" responses that were retried", NodeFigure.Retries),
        ("memory per key while running, bytes", NodeFigure.RunningBytesPerKey),
        ("memory per key after a restart, bytes", NodeFigure.RestartedBytesPerKey),
    ];

    /// <summary>
    /// The rows in which the current build is worse than the release. A figure that is measured only once has no error estimate, and is not checked.
    /// </summary>
    public IEnumerable<string> Worse =>
        builds.Release is null ? [] : Rows.Where(row => Compare(row.Figure, builds.Today)?.IsWorse is true).Select(row => row.Label);

    public void Write(int smallKeys)
    {
        NodeFigures today = Of(builds.Today);
        NodeFigures? etcd = columns.FirstOrDefault(figures => figures.Product.Build is null);
        WriteTable(
            ["DEngine", .. etcd is null ? [] : (string[])["etcd", "ratio"]],
            figure => [Text(today, figure), .. etcd is null ? [] : (string[])[Text(etcd, figure), $"{RatioOf(figure, today, etcd)}"]]);
        WriteTable(
            [builds.Reference.Name, "relative to itself", .. builds.Others.SelectMany(build => (string[])[build.Name, $"relative to {builds.Reference.Name}"])],
            figure =>
            [
                Text(Of(builds.Reference), figure), $"{SelfRatioOf(figure)}",
                .. builds.Others.SelectMany(build =>
                    (string[])[Text(Of(build), figure), Compare(figure, build) is { } line ? $"{(line.IsWorse is true ? "WORSE " : "")}{line.Ratio}" : ""]),
            ]);

        if (smallKeys == 0) return;
        Console.WriteLine();
        Console.WriteLine(
            $"Memory per key is the growth of RssAnon from {KeyMemoryRun.LowerKeyCount(smallKeys):N0} to {smallKeys:N0} keys, divided by the keys added.");
        Console.WriteLine($"It includes the key, garbage, and as much of the value's {Records.SmallValueBytes} bytes as is cached. "
            + "DEngine writes a checkpoint after 2 MiB of log here.");
    }

    private static bool IsRate(NodeFigure figure) => figure is NodeFigure.FillPutsPerSecond or NodeFigure.OverwritePutsPerSecond;

    private static double Total(NodeFigure figure, IEnumerable<double> values) => IsRate(figure) ? Turns.RateOf(values) : values.Average();

    private static string Text(NodeFigures node, NodeFigure figure) =>
        node[figure].Count == 0 ? "" : Total(figure, node[figure]) is not 0 and double total ? Estimate.Text(total) : "0";

    /// <summary>Returns the ratio of a figure to the combined figure of all the nodes in <paramref name="theirs"/> that have it.</summary>
    private static Estimate? RatioOf(NodeFigure figure, NodeFigures ours, params NodeFigures[] theirs)
    {
        IReadOnlyList<double>[] references = [.. theirs.Select(node => node[figure]).Where(values => values.Count > 0)];
        int rounds = references.Length == 0 ? 0 : references.Append(ours[figure]).Min(values => values.Count);
        return Estimate.Of(
            [.. Enumerable.Range(0, rounds)],
            some =>
                Total(figure, some.Select(round => ours[figure][round])) / Total(figure, references.SelectMany(values => some.Select(round => values[round]))));
    }

    private void WriteTable(string[] titles, Func<NodeFigure, string[]> cellsOf) => MarkdownTable.Write(
        ["one node", .. titles],
        [.. Rows.Where(row => columns.Any(node => node[row.Figure].Count > 0)).Select(row => (string[])[row.Label, .. cellsOf(row.Figure)])],
        textColumns: 1);

    private NodeFigures Of(Build build) => columns.First(figures => figures.Product.Build?.Name == build.Name);

    private Estimate? SelfRatioOf(NodeFigure figure) => RatioOf(figure, Of(builds.Reference.Twin()), Of(builds.Reference));

    private SampleComparison? Compare(NodeFigure figure, Build build) =>
        RatioOf(figure, Of(build), Of(builds.Reference), Of(builds.Reference.Twin())) is { } ratio
        ? new SampleComparison(ratio, SelfRatioOf(figure), LowerIsBetter: !IsRate(figure))
        : null;
}
