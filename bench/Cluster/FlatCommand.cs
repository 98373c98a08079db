using System.Diagnostics;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Cluster;

/// <summary>
/// Puts at full speed to 20,000 keys, on three servers whose history is limited to 64 MiB, and checks that the history and the log do not make a node grow.
/// </summary>
internal static class FlatCommand
{
    private const int Writers = 1000, IntervalsMax = 30;

    /// <summary>The maximum ratio of the mean in the last third of the run to the mean in the second third. The first third is the warm-up.</summary>
    private const double GrowthMax = 1.1;

    /// <summary>
    /// The time between readings. Memory and disk usage rise and fall with garbage collections and snapshots, so each interval has many readings.
    /// </summary>
    private static readonly TimeSpan ReadingInterval = TimeSpan.FromMilliseconds(250);

    /// <summary>Returns 0 if every node's memory and disk usage is flat and no put failed, or 1 otherwise.</summary>
    public static async Task<int> RunAsync(string executable, TimeSpan duration, CancellationToken cancellationToken)
    {
        int third = Math.Min(IntervalsMax, (int)duration.TotalSeconds) / 3;
        using ServerCluster cluster = await ServerCluster.StartAsync(executable, $"[store]\nkeep_bytes = {64 << 20}", cancellationToken);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(30) };
        await using LoadCallers callers = LoadCallers.Connect(Api.Native, cluster.Endpoints[0], Writers);
        var scenario = new ClusterScenario("put", Writers, callers.Put, LoadCallers.Keys.Bytes.Length);
        var generator = new LoadGenerator(TimeSpan.Zero, duration / (3 * third), static () => []);
        Console.WriteLine($"Three servers, {Writers:N0} writers, {scenario.KeyCount:N0} keys, values of {LoadCallers.Keys.Value.Length} bytes. "
            + "The first node led at the start.");
        Console.WriteLine("For each node: resident MB (mean/max), MB on disk (mean/max), entries applied per second.");

        List<Usage[]> intervals = [];
        long failed = 0;
        for (var clock = Stopwatch.StartNew(); intervals.Count < 3 * third;)
        {
            Task<LoadResult> loading = generator.RunAsync(scenario, cancellationToken);
            intervals.Add(await Task.WhenAll(cluster.Servers.Select(server => ObserveAsync(cluster, server, http, loading, cancellationToken))));
            LoadResult load = await loading;
            failed += load.Failed;
            string failures = load.Failed > 0 ? $"  {load.Failed:N0} FAILED: {load.Error}" : "";
            Console.WriteLine(
                $"{clock.Elapsed.TotalSeconds,5:0} s {load.PerSecond,8:N0} puts/s | {string.Join(" | ", intervals[^1].AsEnumerable())}{failures}");
        }

        bool isFlat = Compare(intervals[third..^third], intervals[^third..]);
        Console.WriteLine(
            $"{(isFlat ? "Memory and disk are flat: no mean" : "NOT FLAT: a mean")} has grown by more than {GrowthMax - 1:0%}. {failed:N0} puts failed.");
        return isFlat && failed == 0 ? 0 : 1;
    }

    private static async Task<Usage> ObserveAsync(
        ServerCluster cluster, ServerProcess server, HttpClient http, Task loading, CancellationToken cancellationToken)
    {
        (long begun, long appliedBefore) = (Stopwatch.GetTimestamp(), await AppliedAsync());
        List<double> memory = [], disk = [];
        do
        {
            memory.Add(server.ResidentBytes / 1e6);
            disk.Add(cluster.DiskBytesOf(server) / 1e6);
        }
        while (await Task.WhenAny(loading, Task.Delay(ReadingInterval, CancellationToken.None)) != loading);
        return new Usage(memory.Average(), memory.Max(), disk.Average(), disk.Max(),
            (await AppliedAsync() - appliedBefore) / Stopwatch.GetElapsedTime(begun).TotalSeconds);

        async Task<long> AppliedAsync()
        {
            NodeView? view = await NodeView.AskAsync(http, server.Endpoint, cancellationToken);
            server.ThrowIfEnded();
            return view?.AppliedIndex ?? throw new IOException($"The node at {server.Endpoint} does not respond.");
        }
    }

    private static bool Compare(List<Usage[]> second, List<Usage[]> last)
    {
        Console.WriteLine("The last third of the run relative to the second third:");
        bool isFlat = true;
        for (int node = 0; node < second[0].Length; node++)
        {
            Usage before = Usage.Over([.. second.Select(nodes => nodes[node])]), after = Usage.Over([.. last.Select(nodes => nodes[node])]);
            (double memory, double disk) = (after.MemoryMb / before.MemoryMb, after.DiskMb / before.DiskMb);
            Console.WriteLine($"  memory {memory:0.00} (max: {after.MemoryMbMax / before.MemoryMbMax:0.00}), disk {disk:0.00} (max: "
                + $"{after.DiskMbMax / before.DiskMbMax:0.00}), "
                + $"rate {after.PerSecond / before.PerSecond:0.00}");
            isFlat &= memory <= GrowthMax && disk <= GrowthMax;
        }

        return isFlat;
    }

    /// <summary>The resource usage of one node over a period of time.</summary>
    private sealed record Usage(double MemoryMb, double MemoryMbMax, double DiskMb, double DiskMbMax, double PerSecond)
    {
        public static Usage Over(Usage[] intervals) => new(
            intervals.Average(one => one.MemoryMb), intervals.Max(one => one.MemoryMbMax),
            intervals.Average(one => one.DiskMb), intervals.Max(one => one.DiskMbMax),
            intervals.Average(one => one.PerSecond));

        public override string ToString() => $"{MemoryMb,4:0}/{MemoryMbMax,-4:0} {DiskMb,4:0}/{DiskMbMax,-4:0} {PerSecond,7:N0}";
    }
}
