using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>Runs the cases that need new clusters each time: idling, startup, failover, expiry, and the first requests and commands.</summary>
internal sealed class LifecycleRounds(EtcdOptions options, DirectoryInfo data, Results results)
{
    /// <summary>
    /// The numbers of repetitions in each round. Random election timeouts largely determine these times, so a single measurement would say little.
    /// </summary>
    private const int Kills = 4, SingleStarts = 5;

    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(5), ProbeTimeout = TimeSpan.FromSeconds(30);

    private readonly Product[] _products =
        [.. options.Etcd is null ? [] : (Product[])[new EtcdProduct(options.Etcd)], .. options.Builds.All.Select(build => new ServerProduct(build))];

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        Product[] expiring = options.Cases.Contains(Catalog.Expiry) ? [.. _products.OfType<ServerProduct>()] : [];
        if (expiring.Length == 0 && !Catalog.Lifecycles.SelectMany(Selected).Any()) return;

        results.Announce("failover, startup, idle and expiry: new clusters for each");

        // These startups are not counted. They make this process compile its clients.
        foreach (Product product in _products) await StartAsync(product, 1, cancellationToken);
        if (Selected("rest").Length > 0) await MeasureIdleAsync(cancellationToken);
        for (int round = 1; round <= options.Rounds * SingleStarts; round++)
        {
            foreach (Product product in Selected("start-1")) Add(await StartAsync(product, 1, cancellationToken), round);
        }

        for (int round = 1; round <= options.Rounds; round++)
        {
            foreach (Product product in Selected("start-3")) Add(await StartAsync(product, 3, cancellationToken), round);
            foreach (Product product in Selected("cold").Union(Selected("command")))
            {
                using var cluster = new NodeGroup(product, data, 3);
                await cluster.StartAsync(cancellationToken);
                Sample cold = await FreshCluster.MeasureColdAsync(cluster, cancellationToken);
                if (Selected("cold").Contains(product)) Add(cold, round);
                if (Selected("command").Contains(product)) Add(await FreshCluster.MeasureCommandAsync(cluster, cancellationToken), round);
            }

            foreach (Product product in Selected("failover"))
            {
                foreach ((int kill, Sample sample) in (await FailOverAsync(product, cancellationToken)).Index()) Add(sample, ((round - 1) * Kills) + kill + 1);
            }

            foreach (Product product in Turns.Shuffled(expiring))
            {
                using var cluster = new NodeGroup(product, data, 3);
                await cluster.StartAsync(cancellationToken);
                Add(await ExpiryCase.MeasureAsync(cluster, cancellationToken), round);
            }
        }
    }

    private void Add(Sample sample, int round)
    {
        results.Add(sample with { Round = round });
        TerminalReport.WriteProgress(results, [sample], $"round {round}");
    }

    /// <summary>Returns the products that run a case, in random order. etcd takes part in every case that DEngine does.</summary>
    private Product[] Selected(string what) =>
        Turns.Shuffled(_products.Where(product => options.Cases.Contains($"{product.Name}-{what}") || options.Cases.Contains($"dengine-{what}")));

    /// <summary>
    /// Measures idle clusters. They all idle at the same time, because they leave the machine nearly idle, and then need to settle only once.
    /// </summary>
    private async Task MeasureIdleAsync(CancellationToken cancellationToken)
    {
        results.Announce("idle: starting three nodes of each system, and letting them settle");
        var clusters = new List<NodeGroup>();
        try
        {
            foreach (Product product in Selected("rest"))
            {
                clusters.Add(new NodeGroup(product, data, 3));
                await StartAndWriteAsync(clusters[^1], cancellationToken);
            }

            await Task.Delay(2 * TimeSpan.FromSeconds(options.WarmUp), cancellationToken);
            for (int round = 1; round <= options.Rounds; round++)
            {
                var others = new OthersMeter(() => TimeSpan.FromSeconds(clusters.Sum(ProcessorSeconds)));
                double[] before = [.. clusters.Select(ProcessorSeconds)];
                long begun = Stopwatch.GetTimestamp();
                await Task.Delay(TimeSpan.FromSeconds(options.Window), cancellationToken);
                double[] after = [.. clusters.Select(ProcessorSeconds)];
                double seconds = Stopwatch.GetElapsedTime(begun).TotalSeconds, share = others.Read();
                foreach ((int i, NodeGroup cluster) in clusters.Index())
                {
                    var figures = new Dictionary<string, double>
                    {
                        [Figure.ResidentMb] = cluster.Nodes.Average(node => node.ResidentBytes) / 1e6,
                        [Figure.CorePercent] = 100 * (after[i] - before[i]) / seconds / cluster.Nodes.Count,
                    };
                    Add(new Sample(cluster.Product.Label($"{cluster.Product.Name}-rest"), figures, share), round);
                }
            }
        }
        finally
        {
            foreach (NodeGroup cluster in clusters) cluster.Dispose();
        }

        static double ProcessorSeconds(NodeGroup cluster) => cluster.ProcessorTime.TotalSeconds;
    }

    private async Task<Sample> StartAsync(Product product, int nodes, CancellationToken cancellationToken)
    {
        var others = new OthersMeter(() => Linux.SelfAndChildrenTime);
        TimeSpan took;
        using (var cluster = new NodeGroup(product, data, nodes)) took = await StartAndWriteAsync(cluster, cancellationToken);
        return Timed(product.Label($"{product.Name}-start-{nodes}"), took, others.Read());
    }

    private async Task<IEnumerable<Sample>> FailOverAsync(Product product, CancellationToken cancellationToken)
    {
        var others = new OthersMeter(() => Linux.SelfAndChildrenTime);
        var times = new List<TimeSpan>();
        using (var cluster = new NodeGroup(product, data, 3, BenchTimeouts.Short))
        {
            while (times.Count < Kills) times.Add(await KillLeaderAsync(cluster, cancellationToken));
        }

        double share = others.Read();
        return times.Select(time => Timed(product.Label($"{product.Name}-failover"), time, share));
    }

    private static async Task<TimeSpan> StartAndWriteAsync(NodeGroup cluster, CancellationToken cancellationToken)
    {
        long begun = Stopwatch.GetTimestamp();
        await cluster.StartAsync(cancellationToken);
        return await WithCallersAsync(cluster, async callers => Stopwatch.GetElapsedTime(begun, await ProbeAsync(cluster, callers, cancellationToken)));
    }

    private static async Task<TimeSpan> KillLeaderAsync(NodeGroup cluster, CancellationToken cancellationToken)
    {
        await cluster.StartAsync(cancellationToken);
        return await WithCallersAsync(cluster, async callers =>
        {
            // A write through each node shows that the previously killed node is back, and leaves every caller connected.
            foreach (LoadCallers caller in callers) await ProbeAsync(cluster, [caller], cancellationToken);

            // Wait for a random time, so that the kill falls anywhere between two heartbeats.
            await Task.Delay(Random.Shared.Next(300, 400), cancellationToken);
            int leader = await cluster.FindLeaderAsync(cancellationToken);
            long killed = Stopwatch.GetTimestamp();
            cluster.Kill(leader);
            return Stopwatch.GetElapsedTime(killed, await ProbeAsync(cluster, [.. callers.Where((_, node) => node != leader)], cancellationToken));
        });
    }

    private static async Task<TimeSpan> WithCallersAsync(NodeGroup cluster, Func<LoadCallers[], Task<TimeSpan>> use)
    {
        LoadCallers[] callers = [.. cluster.Endpoints.Select(endpoint => LoadCallers.Connect(cluster.Product.Api, endpoint, 1))];
        try
        {
            return await use(callers);
        }
        finally
        {
            await Task.WhenAll(callers.Select(caller => caller.DisposeAsync().AsTask()));
        }
    }

    /// <summary>
    /// Returns the timestamp of the first acknowledged put. Puts are sent at a fixed interval without waiting for earlier ones, so the time includes no client
    /// timeout.
    /// </summary>
    private static async Task<long> ProbeAsync(NodeGroup cluster, LoadCallers[] callers, CancellationToken cancellationToken)
    {
        var acknowledged = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        string lastError = "no put received a response";
        long begun = Stopwatch.GetTimestamp();
        for (int attempt = 0; !acknowledged.Task.IsCompleted; attempt++)
        {
            cluster.ThrowIfEnded();
            if (Stopwatch.GetElapsedTime(begun) > ProbeTimeout)
                throw new TimeoutException($"{cluster.Product.Name} acknowledged no put in {ProbeTimeout.TotalSeconds} s: {lastError}");
            _ = TryAsync(callers[attempt % callers.Length].Put(0));
            await Task.Delay(ProbeInterval, cancellationToken);
        }

        return await acknowledged.Task;

        async Task TryAsync(Request put)
        {
            try
            {
                await put(0);
                acknowledged.TrySetResult(Stopwatch.GetTimestamp());
            }
            catch (Exception error)
            {
                // Expected while there is no leader; the time until one succeeds is the result.
                lastError = error.Message;
            }
        }
    }

    private static Sample Timed(string name, TimeSpan time, double othersShare) =>
        new(name, new Dictionary<string, double> { [Figure.FirstWriteMs] = time.TotalMilliseconds }, othersShare);
}
