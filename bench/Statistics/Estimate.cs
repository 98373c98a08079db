using System.Globalization;

namespace DEngine.Bench.Statistics;

/// <summary>A figure that was computed from some rounds of measurement, with its standard error.</summary>
/// <param name="Value">From all rounds.</param>
/// <param name="Error">Null if there was only one round.</param>
/// <param name="Rounds">How many there were.</param>
internal sealed record Estimate(double Value, double? Error, int Rounds)
{
    /// <summary>Student's t for 95% of both sides, for 2 to 10 rounds. It is close to 2 for more.</summary>
    private static readonly double[] FewRoundsFactors = [12.7, 4.3, 3.2, 2.8, 2.6, 2.4, 2.4, 2.3, 2.3];

    /// <summary>The truth is this close to <see cref="Value"/> in 19 of 20 runs.</summary>
    public double? Margin => Error * (Rounds - 2 is >= 0 and int i && i < FewRoundsFactors.Length ? FewRoundsFactors[i] : 2);

    /// <summary>
    /// Uses the jackknife: the figure is computed again without each round, and the error follows from how much that changes it. This works for a ratio of
    /// sums and for a percentile alike. A round holds both sides of a ratio, so a slow moment of the machine that hits both adds no error.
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

    /// <summary>For people: no more decimals than a measurement deserves.</summary>
    public static string Text(double value) => Text(value, like: value);

    public Estimate Inverse() => new(1 / Value, Error / (Value * Value), Rounds);

    public override string ToString() => Error is { } error ? $"{Text(Value)} ± {Text(error, like: Value)}" : Text(Value);

    private static string Text(double value, double like) => like >= 1e6
        ? (value / 1e6).ToString("0.00 M", CultureInfo.InvariantCulture)
        : value.ToString(Math.Abs(like) switch { >= 100 => "N0", >= 10 => "0.0", >= 0.1 => "0.00", _ => "0.000" }, CultureInfo.InvariantCulture);
}
