using System.Diagnostics;
using DEngine.Bench.Cluster;
using static DEngine.Bench.Snapshots.PhaseReport;

namespace DEngine.Bench.Snapshots;

/// <summary>
/// What writers see while a large state is written to a snapshot by the leader, and while that snapshot is installed on a follower that has fallen behind
/// the compacted log; what it costs the leader in memory; and what is sent when the connection is cut half way and the follower is killed later.
/// </summary>
internal sealed class SnapshotCommand(SnapshotPlan plan)
{
    private const int Connections = 6;
    private const double LatencyRatioMax = 3, BytesRatioMax = 1.2, MemoryRatioMax = 1.5;
    private const string Before = "before", Saving = "leader saves", Behind = "follower is behind", Starting = "follower starts", Sending = "leader sends", Building = "follower builds", After = "after";
    private static readonly TimeSpan Watch = TimeSpan.FromMilliseconds(20), Patience = TimeSpan.FromMinutes(8);

    private StatefulCluster _cluster = null!;
    private SteadyLoad _load = null!;
    private long _savedAt;

    /// <summary>0: every bound was kept; 1: one was not.</summary>
    public static async Task<int> RunAsync(SnapshotPlan plan, CancellationToken cancellationToken)
    {
        await using StatefulCluster cluster = await StatefulCluster.StartAsync(plan.State, cancellationToken);
        var clients = new List<DEngineClient>();
        try
        {
            string[] serving = [.. cluster.ServingEndpoints];
            for (int i = 0; i < Connections; i++) clients.Add(DEngineClient.Connect(serving[i % serving.Length]));
            return await new SnapshotCommand(plan) { _cluster = cluster, _load = new SteadyLoad(clients, plan) }.RunAsync(cancellationToken);
        }
        finally
        {
            foreach (DEngineClient client in clients) await client.DisposeAsync();
        }
    }

    private async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        _cluster.StopLateFollower();
        Console.WriteLine($"a follower killed; {plan.WritesPerSecond:N0} writes a second from here on, whether or not they are answered");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        patience.CancelAfter(Patience);
        Task load = _load.RunAsync(stop.Token), memory = WatchMemoryAsync(stop.Token);
        long sent;
        try
        {
            await SaveAsync(patience.Token);
            sent = await InstallAsync(patience.Token);
            _load.Enter(After);
            await Task.Delay(plan.Pause, patience.Token);
            _load.Enter("end");
            if (Stopwatch.GetElapsedTime(_savedAt).TotalSeconds > plan.CalmSeconds) Console.WriteLine("The next snapshot has been written meanwhile: take more --seconds.");
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(load, memory);
        }

        return await ReportAsync(sent, cancellationToken);
    }

    private async Task SaveAsync(CancellationToken cancellationToken)
    {
        await Task.Delay(SnapshotPlan.WarmUp, cancellationToken);
        _load.Enter(Before);
        NodeView first = await LeaderAsync(cancellationToken);
        while (!_cluster.IsLeaderSaving) await Task.Delay(Watch, cancellationToken);
        _load.Enter(Saving);
        long begun = Stopwatch.GetTimestamp();
        while ((await LeaderAsync(cancellationToken)).SnapshotIndex == first.SnapshotIndex) await Task.Delay(Watch, cancellationToken);
        _load.Enter(Behind);
        _savedAt = Stopwatch.GetTimestamp();
        Console.WriteLine($"the leader has saved {_cluster.SnapshotBytes >> 20:N0} MiB in {Stopwatch.GetElapsedTime(begun).TotalSeconds:0.0} s");
        await Task.Delay(plan.Pause, cancellationToken);
    }

    /// <summary>Bytes that were sent to the follower until it had caught up.</summary>
    private async Task<long> InstallAsync(CancellationToken cancellationToken)
    {
        long from = _cluster.LateProxy.BytesSent, size = _cluster.SnapshotBytes;
        await StartFollowerAsync(cancellationToken);
        _load.Enter(Sending);
        long begun = Stopwatch.GetTimestamp();
        NodeView leader = await LeaderAsync(cancellationToken);

        await SentAsync(from + (size / 2), cancellationToken);
        _cluster.LateProxy.Cut();
        Console.WriteLine($"half of it sent after {Stopwatch.GetElapsedTime(begun).TotalSeconds:0.0} s: connection cut for a second");
        await Task.Delay(TimeSpan.FromSeconds(1), cancellationToken);
        _cluster.LateProxy.Mend();

        await SentAsync(from + (size * 3 / 4), cancellationToken);
        _cluster.StopLateFollower();
        Console.WriteLine($"three quarters of it sent after {Stopwatch.GetElapsedTime(begun).TotalSeconds:0.0} s: follower killed and started again");
        await StartFollowerAsync(cancellationToken);
        _load.Enter(Sending);
        await SentAsync(from + size, cancellationToken);
        _load.Enter(Building);
        while (await _cluster.AskAsync(_cluster.LateEndpoint, cancellationToken) is not { } view
            || view.SnapshotIndex < leader.SnapshotIndex || view.AppliedIndex < leader.CommitIndex)
        {
            _cluster.LateFollower.ThrowIfEnded();
            await Task.Delay(Watch, cancellationToken);
        }

        Console.WriteLine($"installed and caught up after {Stopwatch.GetElapsedTime(begun).TotalSeconds:0.0} s, both interruptions included");
        return _cluster.LateProxy.BytesSent - from;
    }

    /// <summary>The node reads its own state back before it listens on its port.</summary>
    private async Task StartFollowerAsync(CancellationToken cancellationToken)
    {
        _load.Enter(Starting);
        _cluster.StartLateFollower();
        while (await _cluster.AskAsync(_cluster.LateEndpoint, cancellationToken) is null)
        {
            _cluster.LateFollower.ThrowIfEnded();
            await Task.Delay(Watch, cancellationToken);
        }
    }

    private async Task SentAsync(long bytes, CancellationToken cancellationToken)
    {
        while (_cluster.LateProxy.BytesSent < bytes)
        {
            NodeView? late = await _cluster.AskAsync(_cluster.LateEndpoint, cancellationToken);
            NodeView leader = await LeaderAsync(cancellationToken);
            if (late is { } view && view.SnapshotIndex >= leader.SnapshotIndex) throw new InvalidOperationException("The snapshot was there before it could be interrupted: take more --keys.");
            await Task.Delay(1, cancellationToken);
        }
    }

    private async Task<NodeView> LeaderAsync(CancellationToken cancellationToken)
    {
        _cluster.Leader.ThrowIfEnded();
        NodeView view = await _cluster.AskAsync(_cluster.LeaderEndpoint, cancellationToken) ?? throw new IOException("The leader does not answer.");
        return view.Leads ? view : throw new InvalidOperationException("Another node leads by now: the numbers would not say what they are to say.");
    }

    private async Task WatchMemoryAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            _load.AddMemory(_cluster.Leader.ResidentBytes);
            await Task.Delay(100, CancellationToken.None);
        }
    }

    private async Task<int> ReportAsync(long sent, CancellationToken cancellationToken)
    {
        long size = _cluster.SnapshotBytes;
        Dictionary<string, Phase> phases = _load.Phases.ToDictionary(phase => phase.Name, StringComparer.Ordinal);
        double before = phases[Before].Latencies.Percentile(99).TotalMilliseconds;
        PhaseReport.Write(_load);
        NodeView leader = await LeaderAsync(cancellationToken);
        Console.WriteLine($"most memory: leader {_cluster.Leader.PeakResidentBytes >> 20:N0} MiB, follower while installing {_cluster.LateFollower.PeakResidentBytes >> 20:N0} MiB");
        bool good = Judge("p99 while the leader saves / before", phases[Saving].Latencies.Percentile(99).TotalMilliseconds / before, LatencyRatioMax);
        good &= Judge("p99 while the leader sends / before", phases[Sending].Latencies.Percentile(99).TotalMilliseconds / before, LatencyRatioMax);
        good &= Judge("p99 while the follower builds / before", phases[Building].Latencies.Percentile(99).TotalMilliseconds / before, LatencyRatioMax);
        good &= Judge("leader's memory while it saves / before", (double)phases[Saving].ResidentBytesMax / phases[Before].ResidentBytesMax, MemoryRatioMax);
        good &= Judge("leader's memory while it sends / before", (double)phases[Sending].ResidentBytesMax / phases[Before].ResidentBytesMax, MemoryRatioMax);
        good &= Judge("bytes sent to the follower / snapshot", (double)sent / size, BytesRatioMax);
        good &= Judge("writes that failed", _load.Failures.Count, 0);
        Console.WriteLine($"entries that the follower had missed of the compacted log are gone from it: it begins at {leader.FirstIndex:N0}");
        return good ? 0 : 1;
    }
}
