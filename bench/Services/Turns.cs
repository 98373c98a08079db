using DEngine.Bench.Cluster;

namespace DEngine.Bench.Services;

/// <summary>Compares two things by turns, so that a machine that gets slower or faster affects both alike.</summary>
internal static class Turns
{
    private const int Callers = 100;

    /// <summary>Requests a second of 100 callers, over one short turn.</summary>
    /// <exception cref="IOException">A request has failed.</exception>
    public static async Task<double> RateOfAsync(Func<int, Request> requestOf, CancellationToken cancellationToken)
    {
        var generator = new LoadGenerator(TimeSpan.FromSeconds(0.3), TimeSpan.FromSeconds(1.5), static () => []);
        LoadResult load = await generator.RunAsync(new Scenario("", Callers, requestOf), cancellationToken);
        return load.Failed == 0 ? load.PerSecond : throw new IOException($"{load.Failed} requests have failed: {load.Error}");
    }

    /// <summary>Prints the medians of both, and the median and range of the rounds' ratios.</summary>
    /// <param name="label">What is compared.</param>
    /// <param name="warmUps">Rounds that do not count.</param>
    /// <param name="rounds">An odd number.</param>
    /// <param name="ours">Measures one turn.</param>
    /// <param name="theirs">Measures one turn of the reference.</param>
    public static async Task CompareAsync(string label, int warmUps, int rounds, Func<Task<double>> ours, Func<Task<double>> theirs)
    {
        List<(double Ours, double Theirs)> pairs = [];
        for (int round = -warmUps; round < rounds; round++)
        {
            bool areOursFirst = round % 2 == 0;
            (double first, double second) = (await (areOursFirst ? ours : theirs)(), await (areOursFirst ? theirs : ours)());
            if (round >= 0) pairs.Add(areOursFirst ? (first, second) : (second, first));
        }

        double[] ratios = [.. pairs.Select(pair => pair.Ours / pair.Theirs).Order()];
        Console.WriteLine($"{label}: {MedianOf(pair => pair.Ours):N1} over {MedianOf(pair => pair.Theirs):N1}; "
            + $"ratio {ratios[rounds / 2]:0.00} ({ratios[0]:0.00} to {ratios[^1]:0.00})");

        double MedianOf(Func<(double Ours, double Theirs), double> figure) => pairs.Select(figure).Order().ElementAt(rounds / 2);
    }
}
