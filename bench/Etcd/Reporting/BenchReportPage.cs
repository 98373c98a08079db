using System.Net;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>Renders index.html, by inserting the results at the placeholders in page.html. The page needs no script and no other file.</summary>
internal static class BenchReportPage
{
    /// <summary>The rows of a plot, each identified by a word in the name of its case.</summary>
    private static readonly (string Word, string Label)[] Rows =
    [
        ("etcd", "etcd"), ("dengine", "DEngine"), ("http", "HTTP"), ("grpc", "gRPC"), ("native", "native client"),
        ("diskfirst", "embedded DiskFirst"), ("memfirst", "embedded MemFirst"), ("dotnext", "embedded dotNext"),
    ];

    private static readonly (string Name, string Label)[] LocalRows =
        [("local-dictionary", "plain dictionary"), ("local-eventual", "eventual"), ("local-lease", "lease"), ("local-hot", "eventual, one key")];

    private static readonly string[] Columns =
    [
        Figure.PerSecond, Figure.P50Ms, Figure.P99Ms, Figure.NodesCpuUs, Figure.GeneratorCpuUs, Figure.LoopUs, Figure.PauseUs,
    ];

    public static string Render(Results results)
    {
        using var template = new StreamReader(typeof(BenchReportPage).Assembly.GetManifestResourceStream("page.html")!);
        EtcdOptions options = results.Options;
        var parts = new Dictionary<string, string>
        {
            ["machine"] = WebUtility.HtmlEncode($"{results.Machine}. {results.Started:yyyy-MM-dd HH:mm} UTC, {results.Elapsed.TotalSeconds:0} s."),
            ["verdicts"] = string.Concat(
                results.Conclusions()
                    .Select(conclusion => $"""<li class="{(conclusion.IsWarning ? "warning" : "fine")}">{WebUtility.HtmlEncode(conclusion.Text)}</li>""")),
            ["axis"] = Plots.RatioAxis(),
            ["ratios"] = string.Concat(Catalog.Ratios.Select(ratio => RatioRow(results, ratio))),
            ["plots"] = AllPlots(results),
            ["loads"] =
                string.Concat(Catalog.Loads.Where(load => results.Of(load.Name, Figure.PerSecond) is not null).Select(load => LoadRow(results, load.Name))),
            ["turns"] = $"{options.Turns}",
            ["warm-up"] = $"{options.WarmUp}",
        };
        return parts.Aggregate(template.ReadToEnd(), (page, part) => page.Replace($"{{{{{part.Key}}}}}", part.Value, StringComparison.Ordinal));
    }

    private static string RatioRow(Results results, Ratio ratio)
    {
        if (results.Of(ratio) is not { } estimate) return "";
        string colour = !ratio.IsAgainstEtcd ? "other" : estimate.Value < 1 == ratio.LowerIsBetter ? "ours" : "etcd";
        return $"""
            <tr><td>{ratio.Label}{(ratio.LowerIsBetter ? " <small>lower is better</small>" : "")}<code>{ratio.Key}</code></td>
            <td class="number"><b>{Estimate.Text(estimate.Value)}</b>{(results.IsDisturbed(ratio) ? "*" : "")}</td>
            <td class="number faint">{(estimate.Error is { } error ? Estimate.Text(error) : "")}</td>
            <td>{(ratio.Theirs is null ? "" : Plots.Ratio(estimate, colour))}</td></tr>
            """;
    }

    private static string LoadRow(Results results, string name)
    {
        IEnumerable<string> cells =
        [
            .. Columns.Select(figure => results.Of(name, figure) is { } estimate ? Estimate.Text(estimate.Value) : ""),
            $"{results.Samples.Where(sample => sample.Case == name).Sum(sample => sample.Failed):N0}",
            $"{100 * results.Samples.Where(sample => sample.Case == name && sample.Round > 0).Average(sample => sample.OthersShare):0}%",
        ];
        return $"<tr><td>{name}</td>{string.Concat(cells.Select(cell => $"""<td class="number">{cell}</td>"""))}</tr>\n";
    }

    private static string AllPlots(Results results)
    {
        return Section(
            "Throughput", "Longer is better.",
            Compare("Puts, 1 caller", "per second", "put-1", Figure.PerSecond),
            Compare("Puts, 100 callers", "per second", "put-100", Figure.PerSecond),
            Compare("Puts, 1,000 callers", "per second", "put-1000", Figure.PerSecond),
            Compare("Transactions, 100 callers", "per second", "txn-100", Figure.PerSecond),
            Plot("Puts and 10,000 idle watches", "per second",
            [
                ("etcd, without", "etcd-put-100", Figure.PerSecond), ("etcd, with", "etcd-watches", Figure.PerSecond),
                ("DEngine, without", "native-put-100", Figure.PerSecond), ("DEngine, with", "native-watches", Figure.PerSecond),
            ]),
            Compare("Linearizable reads, 1 caller", "per second", "read-1", Figure.PerSecond),
            Compare("Linearizable reads, 100 callers", "per second", "read-100", Figure.PerSecond),
            Plot("Local reads, one thread", "per second", LocalRows.Select(row => (row.Label, row.Name, Figure.PerSecond))))
        + Section(
            "Latency of a put", "Shorter is better.",
            Compare("1 caller", "p50, ms", "put-1", Figure.P50Ms),
            Compare("100 callers", "p50, ms", "put-100", Figure.P50Ms),
            Compare("At 4,000 per second", "p50, ms", "paced", Figure.P50Ms),
            Compare("1 caller", "p99, ms", "put-1", Figure.P99Ms),
            Compare("100 callers", "p99, ms", "put-100", Figure.P99Ms),
            Compare("At 4,000 per second", "p99, ms", "paced", Figure.P99Ms),
            Compare("Until a watcher gets its event", "p50, ms", "event", Figure.P50Ms),
            Compare("Until a watcher gets its event", "p99, ms", "event", Figure.P99Ms),
            Plot("While 100,000 keys expire", "p99, ms", [("before", "native-expiry", Figure.P99MsWithout), ("meanwhile", "native-expiry", Figure.P99Ms)]))
        + Section(
            "CPU of the three nodes", "Shorter is better. Embedded nodes include their callers.",
            Compare("A put, 1 caller", "µs", "put-1", Figure.NodesCpuUs),
            Compare("A put, 100 callers", "µs", "put-100", Figure.NodesCpuUs),
            Compare("A read, 100 callers", "µs", "read-100", Figure.NodesCpuUs))
        + Section(
            "Failover, startup and idle", "Shorter is better.",
            Compare("kill -9 to the next write", "ms", "failover", Figure.FirstWriteMs),
            Compare("Startup to first write, one node", "ms", "start-1", Figure.FirstWriteMs),
            Compare("Startup to first write, three nodes", "ms", "start-3", Figure.FirstWriteMs),
            Compare("Memory of an idle node", "resident MB", "rest", Figure.ResidentMb),
            Compare("CPU of an idle node", "% of a core", "rest", Figure.CorePercent),
            Compare("CPU per request in a new cluster", "µs", "cold", Figure.NodesCpuUs),
            Compare("One run of a command", "ms", "command", Figure.P50Ms),
            Plot("This machine", "ms", [("write and sync", Catalog.Machine, Figure.SyncMs), ("round trip", Catalog.Machine, Figure.RoundTripMs)]));

        string Compare(string title, string unit, string what, string figure) =>
            Plot(title, unit, Rows.Select(row => (row.Label, $"{row.Word}-{what}", figure)));

        string Plot(string title, string unit, IEnumerable<(string Label, string Case, string Figure)> rows) => Plots.Bars(
            title, unit,
            [.. from row in rows let estimate = results.Of(row.Case, row.Figure) where estimate is not null select (row.Label, ColourOf(row.Case), estimate)]);
    }

    private static string ColourOf(string name) =>
        name.StartsWith("etcd", StringComparison.Ordinal) ? "etcd"
            : name is Catalog.Machine or "local-dictionary" or "dotnext-put-1" or "dotnext-put-100" ? "other" : "ours";

    private static string Section(string title, string note, params string[] plots) => plots.All(plot => plot.Length == 0)
        ? ""
        : $"""<h2>{title}</h2><p class="faint">{note} The dots are one standard error on each side.</p><div class="plots">{string.Concat(plots)}</div>""";
}
