using DEngine.Bench.Workloads;

namespace DEngine.Bench.Cluster;

/// <summary>
/// The benchmark that the three-node guide describes: its settings, clients at all three nodes, and reads mixed with writes at several concurrencies.
/// </summary>
internal static class GuideScenarios
{
    private const int Connections = 9;

    private const string Settings = """
        [raft.read_consistency]
        default_policy = "LeaseRead"
        lease_duration_ms = 500

        [raft.persistence]
        strategy = "MemFirst"
        flush_policy = { Batch = { threshold = 100, interval_ms = 20 } }
        max_buffered_entries = 10000
        """;

    public static async Task RunAsync(string executable, TimeSpan warmUp, TimeSpan duration, CancellationToken cancellationToken)
    {
        Console.WriteLine();
        Console.WriteLine("Three servers as in the three-node guide: MemFirst, flushed after 100 entries or 20 ms, and lease reads.");
        using ServerCluster cluster = await ServerCluster.StartAsync(executable, Settings, cancellationToken);
        DEngineClient[] clients = [.. Enumerable.Range(0, Connections).Select(i => DEngineClient.Connect(cluster.Endpoints[i % cluster.Endpoints.Count]))];
        try
        {
            var target = new KeyValueTarget(clients) { Keys = new Keys(Sizes.Keys, number => Keys.Default.Texts[number], Sizes.Payload, areStored: true) };
            await target.FillAsync(cancellationToken);
            var generator = new LoadGenerator(warmUp, duration, cluster.ProcessorTimes);
            ResultTable.WriteHeader("leader", "follower", "follower");
            foreach (int readPercent in (int[])[0, 50, 90, 100])
            {
                foreach (int callers in (int[])[1, 100, 1_000])
                {
                    var scenario = new ClusterScenario($"guide: {readPercent}% reads, {callers} at a time", callers, worker => target.Mix(worker, readPercent));
                    ResultTable.WriteName(scenario.Name);
                    ResultTable.WriteRest(await generator.RunAsync(scenario, cancellationToken));
                }
            }
        }
        finally
        {
            foreach (DEngineClient client in clients) await client.DisposeAsync();
        }
    }
}
