namespace DEngine.Bench.Statistics;

/// <summary>What is compared takes short turns in a random order, so that a machine that gets slower or faster affects all sides alike.</summary>
internal static class Turns
{
    /// <summary>The aim for one turn. A turn is a fixed amount of work, so a slower side takes longer.</summary>
    public const double Seconds = 0.35;

    public static T[] Shuffled<T>(IEnumerable<T> sides)
    {
        T[] order = [.. sides];
        Random.Shared.Shuffle(order);
        return order;
    }

    /// <summary>The rate of all turns together, if each had the same work. A turn with a checkpoint counts with its whole time, which a median would hide.</summary>
    public static double RateOf(IEnumerable<double> rates) => 1 / rates.Average(rate => 1 / rate);
}
