using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Services;

/// <summary>
/// Compares two things within this process in alternating <see cref="Turns"/>. The reference gets two turns in each round, which shows the noise. The other
/// side also gets two, because a cluster that runs less often measures slower than an identical one.
/// </summary>
internal static class Pairing
{
    private const int Callers = 100, RequestsPerTurn = 10_000;

    /// <summary>
    /// Returns a function that runs one turn with 100 callers, and returns its requests per second. That function throws an <see cref="IOException"/> if a
    /// request fails.
    /// </summary>
    public static Func<Task<double>> RateOf(Func<int, Request> requestOf)
    {
        var load = new TurnLoad(new ClusterScenario("", Callers, requestOf));
        return async () => await load.RunAsync(RequestsPerTurn) is var turn && turn.Failed == 0
            ? RequestsPerTurn / turn.Seconds
            : throw new IOException($"{turn.Failed} requests failed: {turn.Error}");
    }

    /// <summary>Returns a row of the table: the label, both figures, their ratio, and the reference's ratio to itself.</summary>
    /// <param name="label">What is compared.</param>
    /// <param name="warmUps">The number of rounds that do not count.</param>
    /// <param name="rounds">The number of rounds that count.</param>
    /// <param name="total">Combines the figures of several turns into one.</param>
    /// <param name="ours">Measures one turn.</param>
    /// <param name="theirs">Measures one turn of the reference.</param>
    /// <param name="cancellationToken">Ends the comparison after the current turn.</param>
    public static async Task<string[]> CompareAsync(
        string label, int warmUps, int rounds, Func<IEnumerable<double>, double> total,
        Func<Task<double>> ours, Func<Task<double>> theirs, CancellationToken cancellationToken)
    {
        Console.WriteLine($"Measuring {label}");
        Func<Task<double>>[] sides = [ours, ours, theirs, theirs];
        List<double[]> measured = [];
        for (int round = -warmUps; round < rounds; round++)
        {
            double[] figures = new double[sides.Length];
            foreach (int side in Turns.Shuffled(Enumerable.Range(0, sides.Length)))
            {
                cancellationToken.ThrowIfCancellationRequested();
                figures[side] = await sides[side]();
            }

            if (round >= 0) measured.Add(figures);
        }

        return
        [
            label, Estimate.Text(Total(measured, 0..2)), Estimate.Text(Total(measured, 2..4)),
            $"{Estimate.Of(measured, some => Total(some, 0..2) / Total(some, 2..4))}",
            $"{Estimate.Of(measured, some => Total(some, 3..4) / Total(some, 2..3))}",
        ];

        double Total(IEnumerable<double[]> some, Range which) => total(some.SelectMany(figures => figures[which]));
    }
}
