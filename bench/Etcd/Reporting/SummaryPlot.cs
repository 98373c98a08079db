using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>Renders ratios.svg, which shows every named comparison with etcd in one picture, oriented so that further right is better.</summary>
internal static class SummaryPlot
{
    private const int Width = 760, LabelWidth = 360, RowHeight = 22, Top = 44;

    public static string Render(Results results)
    {
        var rows = new List<string>();
        foreach (Ratio ratio in Catalog.Ratios.Where(ratio => ratio is { Key: not null, IsAgainstEtcd: true }))
        {
            if (results.Of(ratio) is not { } measured) continue;
            Estimate lead = ratio.LowerIsBetter ? measured.Inverse() : measured;
            rows.Add($"""
                <g transform="translate({LabelWidth} {Top + (rows.Count * RowHeight)})">
                <text x="{12 - LabelWidth}" y="24">{ratio.Label}{(ratio.LowerIsBetter ? ", etcd / DEngine" : "")}</text>
                <text class="value" y="24">{Estimate.Text(lead.Value)}</text>
                {Plots.Ratio(lead, lead.Value < 1 ? "etcd" : "ours")}</g>
                """);
        }

        return $$"""
            <svg xmlns="http://www.w3.org/2000/svg" width="{{Width}}" height="{{Top + ((rows.Count + 1) * RowHeight)}}"
                 font-family="system-ui, sans-serif" font-size="12" fill="#1b2330">
            <style>.ours{fill:#4c8df0} .etcd{fill:#eda23b} .grid{stroke:#e2e6ec} .one,.range{stroke:#1b2330}
            .tick{text-anchor:middle} .value{text-anchor:end;font-weight:600}</style>
            <rect width="100%" height="100%" fill="#fff"/><text x="12" y="22" font-weight="600">DEngine compared with etcd: right of 1 is better</text>
            <text x="12" y="39" fill="#616c7d">A line extends one standard error on each side.</text>
            <g transform="translate({{LabelWidth}} 12)">{{Plots.RatioAxis()}}</g>
            {{string.Join('\n', rows)}}
            </svg>

            """;
    }
}
