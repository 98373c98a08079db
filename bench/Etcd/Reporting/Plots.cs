using System.Text;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>Plots as inline SVG. The page's style sheet gives the colours.</summary>
internal static class Plots
{
    public const int Width = 340, RowHeight = 25;

    private const int LabelWidth = 130, ValueWidth = 62;

    /// <summary>The width and margin of the ratios' logarithmic scale.</summary>
    private const int ScaleWidth = 380, ScaleMargin = 14;

    private static readonly double[] Ticks = [0.1, 0.3, 1, 3, 10, 30, 100];

    /// <summary>Returns a figure element that contains <see cref="BarRows"/>, or an empty string if there are no rows.</summary>
    public static string Bars(string title, string unit, IReadOnlyList<(string Label, string Colour, Estimate Estimate)> rows) => rows.Count == 0 ? "" : $"""
        <figure><figcaption>{title}<small>{unit}</small></figcaption>
        <svg viewBox="0 0 {Width} {rows.Count * RowHeight}" role="img" aria-label="{title}, {unit}">{BarRows(rows)}</svg></figure>
        """;

    /// <summary>Draws a bar from zero for each value, with dots one standard error to each side.</summary>
    public static string BarRows(IReadOnlyList<(string Label, string Colour, Estimate Estimate)> rows)
    {
        double scale = (Width - LabelWidth - ValueWidth) / Math.Max(rows.Max(row => row.Estimate.Value + (row.Estimate.Error ?? 0)), 1e-9);
        var svg = new StringBuilder();
        foreach ((int i, (string label, string colour, Estimate estimate)) in rows.Index())
        {
            int y = (i * RowHeight) + (RowHeight / 2);
            string dots = string.Concat(Bounds(estimate).Select(value => $"""<circle class="dot" cx="{LabelWidth + (value * scale):0.#}" cy="{y}" r="2"/>"""));
            svg.Append((string)$"""
                <g><title>{label}: {estimate}</title><text y="{y + 4}">{label}</text>
                <rect class="{colour}" x="{LabelWidth}" y="{y - 8}" width="{Math.Max(1, estimate.Value * scale):0.#}" height="16" rx="2"/>{dots}
                <text class="value" x="{Width}" y="{y + 4}">{Estimate.Text(estimate.Value)}</text></g>
                """);
        }

        return svg.ToString();
    }

    public static string RatioAxis() => Scale(string.Concat(Ticks.Select(tick => $"""<text class="tick" x="{X(tick):0.#}" y="25">{tick}</text>""")));

    /// <summary>Draws a bar from 1 to the ratio, with a line that extends one standard error to each side.</summary>
    public static string Ratio(Estimate estimate, string colour)
    {
        string grid = string.Concat(Ticks.Select(tick => $"""<path class="{(tick == 1 ? "one" : "grid")}" d="M{X(tick):0.#} 0v40"/>"""));
        double from = Math.Min(X(1), X(estimate.Value)), to = Math.Max(X(1), X(estimate.Value));
        return Scale($"""
            {grid}<rect class="{colour}" x="{from:0.#}" y="13" width="{Math.Max(1, to - from):0.#}" height="14" rx="2"/>
            <path class="range" d="M{X(Bounds(estimate)[0]):0.#} 16v8m0 -4H{X(Bounds(estimate)[1]):0.#}m0 -4v8"/>
            """);
    }

    private static double[] Bounds(Estimate estimate) => [estimate.Value - (estimate.Error ?? 0), estimate.Value + (estimate.Error ?? 0)];

    private static string Scale(string content) => $"""<svg width="{ScaleWidth}" height="40" aria-hidden="true">{content}</svg>""";

    private static double X(double ratio) =>
        ScaleMargin + ((ScaleWidth - (2 * ScaleMargin)) * Math.Log(Math.Clamp(ratio, Ticks[0], Ticks[^1]) / Ticks[0]) / Math.Log(Ticks[^1] / Ticks[0]));
}
