using System.Diagnostics;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Sqlite;

/// <summary>Compares examples/sqlite with the example of a release, on a large database. It fails if a node exits, or lacks an order.</summary>
internal sealed class SqliteRun(ShopCluster cluster, int megabytes)
{
    private const int LargeNoteBytes = 16_000, SmallNoteBytes = 100, LargeCallers = 16, SmallCallers = 64, Rounds = 6, Restarts = 3;

    private double _writeAmplification, _insertRateRatio, _emptyStartSeconds, _fullStartSeconds;
    private long _peakMemory;
    private int _transfers;

    /// <summary>The amount of data that a stopped follower misses: 50 MB, or less in a small trial run.</summary>
    private int MissedMegabytes => Math.Min(50, megabytes);

    public static async Task<int> RunAsync(string executable, string releasedExecutable, int megabytes, CancellationToken stop)
    {
        using ShopCluster currentCluster = new(executable, stop), releasedCluster = new(releasedExecutable, stop);
        SqliteRun current = new(currentCluster, megabytes), released = new(releasedCluster, megabytes);
        await current.FillAsync();
        await released.FillAsync();

        // The first round warms both up.
        List<(double Current, double Released)> rounds = [];
        for (int round = 0; round <= Rounds; round++) rounds.Add((await current.MeasureSmallCommandsAsync(), await released.MeasureSmallCommandsAsync()));
        rounds.RemoveAt(0);
        await current.MeasureRecoveryAsync();
        await released.MeasureRecoveryAsync();

        Console.WriteLine($"| with {megabytes} MB of rows | the release | this build |\n|---|---|---|");
        Row("bytes written per byte of command", static run => run._writeAmplification);
        Row("CPU from a killed node's start to its first query, relative to an empty node's", static run => run._fullStartSeconds / run._emptyStartSeconds);
        Row("insert rate in the last tenth of the fill, relative to the fastest earlier tenth", static run => run._insertRateRatio);
        Console.WriteLine("| CPU per small command, relative to the release | 1 | "
            + $"{Estimate.Of(rounds, static some => some.Sum(static round => round.Current) / some.Sum(static round => round.Released))} |");
        Console.WriteLine($"| full state transfers to a follower that missed {current.MissedMegabytes} MB | {released._transfers} | {current._transfers} |");
        Row("peak anonymous memory of a node, in MiB", static run => run._peakMemory >> 20);
        return 0;

        void Row(string name, Func<SqliteRun, double> figure) =>
            Console.WriteLine($"| {name} | {Estimate.Text(figure(released))} | {Estimate.Text(figure(current))} |");
    }

    private static int OrdersIn(double megabytes) => Math.Max(1, (int)(megabytes * 1_000_000 / LargeNoteBytes));

    private async Task FillAsync()
    {
        Console.WriteLine($"Filling the cluster in {cluster.Folder} ...");
        foreach (int node in ShopCluster.Nodes) cluster.Start(node);
        await cluster.CommandAsync(await cluster.LeaderAsync(), "stock", new { sku = "tea", count = 1_000_000_000 });
        _emptyStartSeconds = await MeasureStartAsync();

        // Keeps most just-in-time compilation out of the fill.
        await MeasureSmallCommandsAsync();
        long writtenBefore = cluster.WrittenBytes;
        int orders = OrdersIn(megabytes / 10.0);
        List<double> rates = [];
        for (int tenth = 0; tenth < 10; tenth++) rates.Add(await PlaceAsync(orders, LargeNoteBytes, LargeCallers));
        await VerifyAsync();
        Console.WriteLine($"Inserts per second in each tenth: {string.Join(", ", rates.Select(Estimate.Text))}");
        _writeAmplification = (cluster.WrittenBytes - writtenBefore) / 3.0 / (10.0 * orders * LargeNoteBytes);

        // The first tenth would be a flattering baseline: it has the first large commands, and writes to new log files instead of recycled ones.
        _insertRateRatio = rates[^1] / rates.SkipLast(1).Max();
    }

    /// <returns>The CPU seconds of all three nodes for one round of small commands.</returns>
    private async Task<double> MeasureSmallCommandsAsync()
    {
        TimeSpan before = cluster.ProcessorTime;
        await PlaceAsync(Math.Min(4000, 20 * megabytes), SmallNoteBytes, SmallCallers);
        await VerifyAsync();
        return (cluster.ProcessorTime - before).TotalSeconds;
    }

    private async Task MeasureRecoveryAsync()
    {
        _fullStartSeconds = await MeasureStartAsync();
        int follower = await FollowerAsync(), before = CountTransfers(follower);
        cluster.Kill(follower);
        await PlaceAsync(OrdersIn(MissedMegabytes), LargeNoteBytes, LargeCallers);
        cluster.Start(follower);
        await VerifyAsync();
        _transfers = CountTransfers(follower) - before;
    }

    /// <returns>The median CPU seconds that a killed follower needs until it has served a linearizable query.</returns>
    private async Task<double> MeasureStartAsync()
    {
        List<double> seconds = [];
        for (int i = 0; i < Restarts; i++)
        {
            int follower = await FollowerAsync();
            cluster.Kill(follower);
            cluster.Start(follower);
            await cluster.NewestOrderAsync(follower);
            seconds.Add(cluster.ProcessorTimeOf(follower).TotalSeconds);
        }

        return seconds.Order().ElementAt(Restarts / 2);
    }

    private async Task<int> FollowerAsync() => (await cluster.LeaderAsync() % 3) + 1;

    /// <summary>
    /// Counts a node's full state transfers. A node receives the full state either in the leader's snapshot, or from a peer after its replica has halted.
    /// </summary>
    private int CountTransfers(int node) => cluster.LogOf(node).Split('\n')
        .Count(static line => line.Contains("Received a snapshot", StringComparison.Ordinal) || line.Contains("runs again", StringComparison.Ordinal));

    private async Task VerifyAsync()
    {
        long[] newest = await Task.WhenAll(ShopCluster.Nodes.Select(cluster.NewestOrderAsync));
        if (newest.Distinct().Count() > 1) throw new IOException($"The nodes have the orders up to {string.Join(", ", newest)}.");
        _peakMemory = Math.Max(_peakMemory, cluster.TakePeakMemory());
    }

    /// <returns>Orders per second.</returns>
    private async Task<double> PlaceAsync(int orders, int noteBytes, int callers)
    {
        int leader = await cluster.LeaderAsync(), left = orders;
        var order = new { sku = "tea", count = 1, note = new string('n', noteBytes) };
        long began = Stopwatch.GetTimestamp();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            while (Interlocked.Decrement(ref left) >= 0) await cluster.CommandAsync(leader, "orders", order);
        }));
        return orders / Stopwatch.GetElapsedTime(began).TotalSeconds;
    }
}
