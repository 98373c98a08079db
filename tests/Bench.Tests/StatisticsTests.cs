using System.Diagnostics;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Tests;

public sealed class StatisticsTests
{
    private const int Runs = 500;

    [Fact]
    public void The_error_of_a_mean_is_its_standard_error()
    {
        Estimate mean = Estimate.OfMean([2, 4, 4, 4, 5, 5, 7, 9])!;

        Assert.Equal(5, mean.Value);
        Assert.Equal(Math.Sqrt(32.0 / 7 / 8), mean.Error!.Value, precision: 10);
    }

    [Fact]
    public void A_single_round_has_no_error_estimate_and_gives_no_comparison_result()
    {
        Estimate once = Estimate.OfMean([0.5])!;

        Assert.Null(once.Error);
        Assert.Null(new SampleComparison(once, SelfRatio: null, LowerIsBetter: false).IsWorse);
    }

    [Fact]
    public void A_rare_slow_turn_contributes_its_full_duration_to_the_rate() =>
        Assert.Equal(4000 / 13.0, Turns.RateOf([1000, 1000, 1000, 100]), precision: 6);

    [Theory]
    [InlineData(4)]
    [InlineData(24)]
    public void The_true_ratio_is_within_the_margin_in_about_19_of_20_runs(int rounds)
    {
        int within = Enumerable.Range(0, Runs).Select(seed => RatioOfRun(seed, rounds, truth: 1.2)).Count(ratio => Math.Abs(ratio.Value - 1.2) <= ratio.Margin);

        Assert.InRange(within, 0.9 * Runs, 0.99 * Runs);
    }

    [Theory]
    [InlineData(1.00, false, 0.00, 0.01)]
    [InlineData(0.85, false, 0.90, 1.00)]
    [InlineData(1.15, false, 0.00, 0.00)]
    [InlineData(1.18, true, 0.90, 1.00)]
    [InlineData(0.85, true, 0.00, 0.00)]
    public void A_real_regression_is_reported_as_worse_and_noise_is_not(double truth, bool lowerIsBetter, double shareMin, double shareMax)
    {
        int worse = Enumerable.Range(0, Runs)
            .Count(seed => new SampleComparison(RatioOfRun(seed, 24, truth), RatioOfRun(Runs + seed, 24, 1), lowerIsBetter).IsWorse is true);

        Assert.InRange((double)worse / Runs, shareMin, shareMax);
    }

    [Fact]
    public void A_regression_is_not_reported_if_the_reference_differs_from_itself_by_as_much()
    {
        var loss = new Estimate(0.85, 0.01, 24);

        Assert.True(new SampleComparison(loss, new Estimate(1.01, 0.01, 24), LowerIsBetter: false).IsWorse);
        Assert.False(new SampleComparison(loss, new Estimate(1.15, 0.01, 24), LowerIsBetter: false).IsWorse);
    }

    [Fact]
    public void A_percentile_is_computed_over_the_requests_of_all_turns()
    {
        var counts = new LatencyCounts();
        int[][] turns = [TurnOf(990, milliseconds: 1), TurnOf(20, milliseconds: 80), TurnOf(5, milliseconds: 900)];

        Assert.Equal(1, LatencyCounts.PercentileMs(turns, 50), tolerance: 0.01);
        Assert.Equal(80, LatencyCounts.PercentileMs(turns, 99), tolerance: 0.8);

        int[] TurnOf(int requests, int milliseconds)
        {
            for (int i = 0; i < requests; i++) counts.Add(0, milliseconds * Stopwatch.Frequency / 1000);
            return counts.Take();
        }
    }

    /// <summary>Simulates a run in which the machine's speed varies by up to 40% between rounds, and each turn adds up to 10% of noise.</summary>
    private static Estimate RatioOfRun(int seed, int rounds, double truth)
    {
        var random = new Random(seed);
        (double Ours, double Theirs)[] rates =
            [.. Enumerable.Range(0, rounds).Select(_ => 1 + (0.4 * random.NextDouble())).Select(speed => (Noisy(speed * truth), Noisy(speed)))];
        return Estimate.Of(rates, some => Turns.RateOf(some.Select(round => round.Ours)) / Turns.RateOf(some.Select(round => round.Theirs)))!;

        double Noisy(double rate) => rate * (0.9 + (0.2 * random.NextDouble()));
    }
}
