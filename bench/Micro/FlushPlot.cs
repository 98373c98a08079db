using BenchmarkDotNet.Reports;
using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Micro;

/// <summary>Renders flush.svg, which shows the rates of <see cref="AcknowledgedPuts"/>, with one panel for each number of writers.</summary>
internal static class FlushPlot
{
    private const int Margin = 20, Top = 70;

    /// <param name="reports">The reports of that benchmark. Each must have results.</param>
    public static string Render(IReadOnlyList<BenchmarkReport> reports)
    {
        IGrouping<int, BenchmarkReport>[] panels =
            [.. reports.GroupBy(static report => (int)report.BenchmarkCase.Parameters[nameof(AcknowledgedPuts.Writers)])];
        return $$"""
            <svg xmlns="http://www.w3.org/2000/svg" width="{{Margin + (panels.Length * (Plots.Width + Margin))}}"
                 height="{{Top + (panels.Max(static panel => panel.Count()) * Plots.RowHeight) + Margin}}"
                 font-family="system-ui, sans-serif" font-size="12" fill="#1b2330">
            <style>.memory{fill:#4c8df0} .disk{fill:#9aa6b8} .value{text-anchor:end;font-weight:600}</style>
            <rect width="100%" height="100%" fill="#fff"/>
            <text x="{{Margin}}" y="22" font-weight="600">Acknowledged puts per second, one node: DiskFirst, and MemFirst by flush policy</text>
            <text x="{{Margin}}" y="39" fill="#616c7d">The dots are one standard error on each side. Each panel has its own scale.</text>
            {{string.Join('\n', panels.Select(Panel))}}
            </svg>

            """;
    }

    private static string Panel(IGrouping<int, BenchmarkReport> panel, int position) => $"""
        <g transform="translate({Margin + (position * (Plots.Width + Margin))} {Top})">
        <text y="-6" font-weight="600">{panel.Key} {(panel.Key == 1 ? "writer" : "writers")}</text>
        {Plots.BarRows([.. panel.Select(RowOf)])}</g>
        """;

    private static (string Label, string Colour, Estimate Estimate) RowOf(BenchmarkReport report)
    {
        var kept = (KeptWhen)report.BenchmarkCase.Parameters[nameof(AcknowledgedPuts.Kept)];
        string label = kept switch
        {
            KeptWhen.Synced => "DiskFirst",
            KeptWhen.FlushedAtOnce => "immediate",
            KeptWhen.FlushedBy100 => "100 entries, 20 ms",
            KeptWhen.FlushedBy1000 => "1,000 entries, 100 ms",
            _ => "every 2 ms",
        };
        double[] rates = [.. report.ResultStatistics!.OriginalValues.Select(static nanoseconds => 1e9 / nanoseconds)];
        return (label, kept == KeptWhen.Synced ? "disk" : "memory", Estimate.Of(rates, Turns.RateOf)!);
    }
}
