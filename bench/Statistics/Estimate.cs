using System.Globalization;

namespace DEngine.Bench.Statistics;

/// <summary>A figure that was computed from some rounds of measurement, with its standard error.</summary>
/// <param name="Value">The figure, computed from all rounds.</param>
/// <param name="Error">The standard error, or null if there was only one round.</param>
/// <param name="Rounds">The number of rounds.</param>
internal sealed record Estimate(double Value, double? Error, int Rounds)
{
    /// <summary>Student's t values for a two-sided 95% interval, for 2 to 10 rounds. For more rounds, the value is close to 2.</summary>
    private static readonly double[] FewRoundsFactors = [12.7, 4.3, 3.2, 2.8, 2.6, 2.4, 2.4, 2.3, 2.3];

    /// <summary>The 95% margin of error. The true value is this close to <see cref="Value"/> in 19 of 20 runs.</summary>
    public double? Margin => Error * (Rounds - 2 is >= 0 and int i && i < FewRoundsFactors.Length ? FewRoundsFactors[i] : 2);

    /// <summary>
    /// Estimates a figure and its error with the jackknife: the figure is recomputed with each round left out, and the error follows from how much it changes.
    /// This works for a ratio of sums as well as for a percentile. A round contains both sides of a ratio, so a slowdown of the machine that affects both adds
    /// no error.
    /// </summary>
    /// <returns>Null if there is no round, or the figure is not a number.</returns>
    public static Estimate? Of<TRound>(IReadOnlyList<TRound> rounds, Func<IReadOnlyList<TRound>, double> figureOf)
    {
        int count = rounds.Count;
        double value = count == 0 ? double.NaN : figureOf(rounds);
        if (!double.IsFinite(value)) return null;
        if (count == 1) return new Estimate(value, null, count);

        double[] withoutOne = [.. Enumerable.Range(0, count).Select(left => figureOf([.. rounds.Where((_, round) => round != left)]))];
        double mean = withoutOne.Average(), error = Math.Sqrt(withoutOne.Sum(figure => (figure - mean) * (figure - mean)) * (count - 1) / count);
        return new Estimate(value, double.IsFinite(error) ? error : null, count);
    }

    public static Estimate? OfMean(IReadOnlyList<double> values) => Of(values, some => some.Average());

    /// <summary>Formats a value for display, with no more decimals than a measurement justifies.</summary>
    public static string Text(double value) => Text(value, like: value);

    public Estimate Inverse() => new(1 / Value, Error / (Value * Value), Rounds);

    public override string ToString() => Error is { } error ? $"{Text(Value)} ± {Text(error, like: Value)}" : Text(Value);

    private static string Text(double value, double like) => like >= 1e6
        ? (value / 1e6).ToString("0.00 M", CultureInfo.InvariantCulture)
        : value.ToString(Math.Abs(like) switch { >= 100 => "N0", >= 10 => "0.0", >= 0.1 => "0.00", _ => "0.000" }, CultureInfo.InvariantCulture);
}
