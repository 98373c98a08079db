using System.Globalization;

namespace DEngine.Bench.Etcd.Reporting;

/// <summary>Some measurements of one thing, in the order in which they were made.</summary>
internal sealed record Spread(double Median, double Min, double Max, IReadOnlyList<double> Values)
{
    /// <summary>Null if there are none.</summary>
    public static Spread? Of(IReadOnlyList<double> values)
    {
        double[] sorted = [.. values.Order()];
        return sorted.Length == 0 ? null : new Spread((sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2, sorted[0], sorted[^1], values);
    }

    /// <summary>For people: no more decimals than a measurement deserves.</summary>
    public static string Text(double value) => value >= 1e6
        ? (value / 1e6).ToString("0.00 M", CultureInfo.InvariantCulture)
        : value.ToString(value switch { >= 100 => "N0", >= 10 => "0.0", >= 0.1 => "0.00", _ => "0.000" }, CultureInfo.InvariantCulture);

    public string RangeText() => $"{Text(Min)} to {Text(Max)}";
}
