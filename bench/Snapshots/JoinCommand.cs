using System.Diagnostics;
using DEngine.Bench.Cluster;

namespace DEngine.Bench.Snapshots;

/// <summary>What writers see while a fourth node joins on an empty directory, fetches a large state and becomes a voter.</summary>
internal static class JoinCommand
{
    private const double LatencyRatioMax = 3;

    /// <summary>Beyond any run: no node saves a snapshot meanwhile, which <see cref="SnapshotCommand"/> measures.</summary>
    private const int EntriesBeforeSnapshot = 100_000_000;

    private static readonly TimeSpan Watch = TimeSpan.FromMilliseconds(100), Patience = TimeSpan.FromMinutes(8);

    /// <summary>0: every bound was kept; 1: one was not.</summary>
    public static async Task<int> RunAsync(SnapshotPlan plan, CancellationToken cancellationToken)
    {
        StartingState state = plan.State with { EntriesBeforeSnapshot = EntriesBeforeSnapshot };
        await using StatefulCluster cluster = await StatefulCluster.StartAsync(state, cancellationToken);
        DEngineClient[] clients = [.. cluster.Endpoints.Select(endpoint => DEngineClient.Connect(endpoint))];
        var load = new SteadyLoad(clients, plan);
        using var stop = new CancellationTokenSource();
        Task writing = load.RunAsync(stop.Token);
        Phase before, joining;
        try
        {
            await Task.Delay(SnapshotPlan.WarmUp, cancellationToken);
            before = load.Enter("before");
            await WatchAsync(cluster, load, Task.Delay(TimeSpan.FromSeconds(plan.CalmSeconds), cancellationToken));
            joining = load.Enter("node 4 joins");
            await WatchAsync(cluster, load, JoinAsync(cluster, cancellationToken));
            load.Enter("after");
            await WatchAsync(cluster, load, Task.Delay(plan.Pause, cancellationToken));
            load.Enter("end");
        }
        finally
        {
            await stop.CancelAsync();
            await writing;
            foreach (DEngineClient client in clients) await client.DisposeAsync();
        }

        Console.WriteLine($"node 4 has fetched {cluster.SnapshotBytes >> 20:N0} MiB and votes after {joining.Duration.TotalSeconds:0.0} s");
        PhaseReport.Write(load);
        bool good = PhaseReport.Judge("p99 while node 4 joins / before", joining.Latencies.Percentile(99) / before.Latencies.Percentile(99), LatencyRatioMax);
        good &= PhaseReport.Judge("writes that failed", load.Failures.Count, 0);
        return good ? 0 : 1;
    }

    private static async Task JoinAsync(StatefulCluster cluster, CancellationToken cancellationToken)
    {
        ServerProcess joiner = cluster.StartJoiner();
        long begun = Stopwatch.GetTimestamp();
        while (await cluster.AskAsync(joiner.Endpoint, cancellationToken) is not { Voters: 4 })
        {
            joiner.ThrowIfEnded();
            if (Stopwatch.GetElapsedTime(begun) > Patience) throw new TimeoutException($"Node 4 does not vote after {Patience.TotalMinutes} minutes.");
            await Task.Delay(Watch, cancellationToken);
        }
    }

    /// <summary>Notes the leader's memory until a phase ends.</summary>
    private static async Task WatchAsync(StatefulCluster cluster, SteadyLoad load, Task phase)
    {
        do load.AddMemory(cluster.Leader.ResidentBytes);
        while (await Task.WhenAny(phase, Task.Delay(Watch)) != phase);
        await phase;
    }
}
