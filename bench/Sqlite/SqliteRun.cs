using System.Diagnostics;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Sqlite;

/// <summary>Takes examples/sqlite through the life of a large state. It fails if a node ends, as one does that exhausts its heap, or if a node lacks an order.</summary>
internal sealed class SqliteRun(ShopCluster cluster)
{
    private const int Callers = 64, LargeNoteBytes = 16_000, SmallNoteBytes = 100, Rounds = 6, OrdersInTurn = 4000;

    public static async Task<int> RunAsync(string executable, int megabytes, CancellationToken stop)
    {
        using var cluster = new ShopCluster(executable, stop);
        await new SqliteRun(cluster).RunAsync(megabytes);
        return 0;
    }

    private async Task RunAsync(int megabytes)
    {
        foreach (int node in ShopCluster.Nodes) cluster.Start(node);
        await cluster.CommandAsync(await cluster.LeaderAsync(), "stock", new { sku = "tea", count = 1_000_000_000 });
        Console.WriteLine($"data in {cluster.Folder}; memory is the peak of anonymous memory, heap included, of the node with the most");

        int orders = (int)(megabytes * 1_000_000L / LargeNoteBytes);
        await StageAsync($"{megabytes} MB of orders are placed", () => PlaceAsync(orders, LargeNoteBytes, callers: 16));
        Console.WriteLine($"a node has written {Estimate.Text(cluster.WrittenBytes / 3.0 / orders / LargeNoteBytes)} bytes for a byte of command");
        await StageAsync("small orders are placed by turns", CompareAsync);

        int follower = (await cluster.LeaderAsync() % 3) + 1;
        cluster.Kill(follower);
        await StageAsync("a killed node starts, and answers", () =>
        {
            cluster.Start(follower);
            return cluster.NewestOrderAsync(follower);
        });

        cluster.Kill(follower);
        Directory.Delete(Path.Combine(cluster.Folder, "db", $"{follower}"), recursive: true);
        await StageAsync("a wiped node is replaced", () =>
        {
            cluster.Start(follower);
            return cluster.ReplaceAsync(follower);
        });
        await StageAsync("a node whose database is damaged halts, and takes a peer's state", () => HaltAsync(follower));
    }

    private async Task StageAsync(string name, Func<Task> work)
    {
        long began = Stopwatch.GetTimestamp();
        await work();
        TimeSpan took = Stopwatch.GetElapsedTime(began);
        long[] newest = await Task.WhenAll(ShopCluster.Nodes.Select(cluster.NewestOrderAsync));
        if (newest.Distinct().Count() > 1) throw new IOException($"The nodes have the orders up to {string.Join(", ", newest)}.");
        Console.WriteLine($"{name}: {Estimate.Text(took.TotalSeconds)} s, memory {cluster.TakePeakMemory() >> 20} MiB");
    }

    /// <returns>Orders in a second.</returns>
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

    private async Task CompareAsync()
    {
        using var lone = new LoneSqlite(Path.Combine(cluster.Folder, "lone.db"), new string('n', SmallNoteBytes));
        List<(double Replicated, double Lone)> rounds = [];
        for (int round = 0; round <= Rounds; round++) rounds.Add((await PlaceAsync(OrdersInTurn, SmallNoteBytes, Callers), lone.Place(OrdersInTurn)));

        // The first round warms both up.
        rounds.RemoveAt(0);
        Console.WriteLine(
            $"{Callers} callers place {Estimate.Text(Replicated(rounds))} orders a second, and a lone SQLite {Estimate.Text(Lone(rounds))}: "
            + $"{Estimate.Of(rounds, static some => Replicated(some) / Lone(some))} times as many");

        static double Replicated(IEnumerable<(double Replicated, double Lone)> some) => Turns.RateOf(some.Select(static round => round.Replicated));

        static double Lone(IEnumerable<(double Replicated, double Lone)> some) => Turns.RateOf(some.Select(static round => round.Lone));
    }

    /// <summary>The node meets the damage when it next reads all its rows, which a command makes it do within a while.</summary>
    private async Task HaltAsync(int node)
    {
        foreach (string file in Directory.GetFiles(cluster.ScratchOf(node), "*.db")) await File.WriteAllBytesAsync(file, []);
        await cluster.UntilAsync(async () =>
        {
            await PlaceAsync(orders: 1, SmallNoteBytes, callers: 1);
            return cluster.LogOf(node).Contains("runs again", StringComparison.Ordinal);
        });
    }
}
