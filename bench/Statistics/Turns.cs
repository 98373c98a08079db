namespace DEngine.Bench.Statistics;

/// <summary>Lets the compared sides take short turns in random order, so that changes in the machine's speed affect all sides equally.</summary>
internal static class Turns
{
    /// <summary>The target duration of one turn. A turn is a fixed amount of work, so a slower side takes longer.</summary>
    public const double Seconds = 0.35;

    public static T[] Shuffled<T>(IEnumerable<T> sides)
    {
        T[] order = [.. sides];
        Random.Shared.Shuffle(order);
        return order;
    }

    /// <summary>
    /// Returns the combined rate of turns that each did the same work. A turn with a checkpoint counts with its full time, which a median would hide.
    /// </summary>
    public static double RateOf(IEnumerable<double> rates) => 1 / rates.Average(rate => 1 / rate);
}
