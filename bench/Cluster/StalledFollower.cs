using System.Diagnostics;
using System.Globalization;
using System.Text.Json;

namespace DEngine.Bench.Cluster;

/// <summary>
/// Measures the throughput that writers lose when a follower is suspended (SIGSTOP) with its connections open, and how long the follower takes to catch up when
/// it resumes. Writers use only the other two nodes, so the result shows only the leader's cost for an unresponsive peer.
/// </summary>
internal sealed class StalledFollower(TimeSpan warmUp, TimeSpan duration)
{
    private const int Writers = 100;
    private const int Connections = 6;
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromMinutes(1);

    public async Task RunAsync(string executable, CancellationToken cancellationToken)
    {
        Console.WriteLine();
        Console.WriteLine("One follower is suspended. Writers are connected to the leader and to the other follower.");
        using ServerCluster cluster = await ServerCluster.StartAsync(executable, cancellationToken);
        var clients = new List<DEngineClient>();
        try
        {
            for (int i = 0; i < Connections; i++) clients.Add(DEngineClient.Connect(cluster.Endpoints[i % 2]));
            var target = new KeyValueTarget([.. clients]);
            var generator = new LoadGenerator(warmUp, duration, cluster.ProcessorTimes);

            // Warm up first, so that all three nodes run compiled code in every measurement.
            await generator.RunAsync(new ClusterScenario("warm-up", Writers, target.Put), cancellationToken);
            ResultTable.WriteHeader("leader", "follower", "stopped node");
            double before = await MeasureAsync(generator, "all up", target, cancellationToken);
            cluster.LastFollower.Pause();
            double stopped = await MeasureAsync(generator, "one follower stopped", target, cancellationToken);
            long missed = await CatchUpAsync(cluster, stopped / before, cancellationToken);
            await MeasureAsync(generator, "all up again", target, cancellationToken);
            if (missed == 0) throw new InvalidOperationException("The follower missed nothing, so it was not stopped.");
        }
        finally
        {
            foreach (DEngineClient client in clients) await client.DisposeAsync();
        }
    }

    private static async Task<double> MeasureAsync(LoadGenerator generator, string when, KeyValueTarget target, CancellationToken cancellationToken)
    {
        string name = $"put, {Writers} writers, {when}";
        LoadResult result = await generator.RunAsync(new ClusterScenario(name, Writers, target.Put), cancellationToken);
        ResultTable.WriteName(name);
        ResultTable.WriteRest(result);
        return result.PerSecond;
    }

    /// <summary>Resumes the follower and waits for it to catch up. Returns how many entries it had missed.</summary>
    private static async Task<long> CatchUpAsync(ServerCluster cluster, double ratio, CancellationToken cancellationToken)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { Timeout = CatchUpTimeout };
        long committed = await IndexAsync(http, cluster.Endpoints[0], "commit_index", cancellationToken);
        long begun = Stopwatch.GetTimestamp();
        cluster.LastFollower.Continue();
        long first = await IndexAsync(http, cluster.LastFollower.Endpoint, "applied_index", cancellationToken);
        long applied = first;
        while (applied < committed)
        {
            if (Stopwatch.GetElapsedTime(begun) > CatchUpTimeout)
                throw new IOException($"The follower has applied {applied} of {committed} entries after a minute.");
            await Task.Delay(10, cancellationToken);
            applied = await IndexAsync(http, cluster.LastFollower.Endpoint, "applied_index", cancellationToken);
        }

        TimeSpan took = Stopwatch.GetElapsedTime(begun);
        string share = ratio.ToString("0.00", CultureInfo.InvariantCulture);
        Console.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"| stopped / all up: {share}; caught up {committed - first:N0} entries {took.TotalMilliseconds:0} ms after SIGCONT |"));
        return committed - first;
    }

    private static async Task<long> IndexAsync(HttpClient http, string endpoint, string name, CancellationToken cancellationToken)
    {
        using JsonDocument response = JsonDocument.Parse(await http.GetStringAsync(new Uri($"http://{endpoint}/cluster"), cancellationToken));
        return response.RootElement.GetProperty(name).GetInt64();
    }
}
