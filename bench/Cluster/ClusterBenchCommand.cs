using System.Runtime.InteropServices;
using DEngine.Bench.Workloads;

namespace DEngine.Bench.Cluster;

/// <summary>
/// Generates load on three real servers from a separate process, and on three engines embedded in that process. It prints its measurements, and has no targets.
/// </summary>
internal sealed class ClusterBenchCommand(TimeSpan duration)
{
    private const int Many = 100;

    /// <summary>The number of connections that the native client's workers share. Each connection has its own session.</summary>
    private const int NativeConnections = 9;

    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);

    /// <summary>Runs the scenarios. Returns 0 if all of them ran, or 130 if the run was interrupted.</summary>
    public static Task<int> RunAsync(string executable, TimeSpan duration) => UntilInterruptedAsync(async stop =>
    {
        var command = new ClusterBenchCommand(duration);
        await command.LoadServersAsync(executable, stop);
        await GuideScenarios.RunAsync(executable, WarmUp, duration, stop);
        await new StalledFollower(WarmUp, duration).RunAsync(executable, stop);
        await command.LoadEmbeddedAsync(stop);
        return 0;
    });

    /// <inheritdoc cref="RunAsync"/>
    public static Task<int> RunStalledAsync(string executable, TimeSpan duration) =>
        UntilInterruptedAsync(async stop =>
        {
            await new StalledFollower(WarmUp, duration).RunAsync(executable, stop);
            return 0;
        });

    /// <summary>Runs a command, and returns its exit code, or 130 if it was interrupted and has cleaned up.</summary>
    public static async Task<int> UntilInterruptedAsync(Func<CancellationToken, Task<int>> run)
    {
        using var stop = new CancellationTokenSource();
        using PosixSignalRegistration interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, context => Stop(context, stop));
        using PosixSignalRegistration terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, context => Stop(context, stop));
        using PosixSignalRegistration hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context => Stop(context, stop));
        try
        {
            return await run(stop.Token);
        }
        catch (Exception error) when (error is OperationCanceledException or IOException && stop.IsCancellationRequested)
        {
            // Ctrl+C reaches the nodes too, so the run may notice first that one of them has ended.
            Console.Error.WriteLine("interrupted");
            return 130;
        }
    }

    private static void Stop(PosixSignalContext context, CancellationTokenSource stop)
    {
        context.Cancel = true;
        stop.Cancel();
    }

    private async Task LoadServersAsync(string executable, CancellationToken cancellationToken)
    {
        Console.WriteLine($"Three servers, DiskFirst, values of {Sizes.Payload} bytes.");
        Console.WriteLine($"Each scenario: {duration.TotalSeconds:0.#} s after {WarmUp.TotalSeconds:0} s of warm-up.");
        using ServerCluster cluster = await ServerCluster.StartAsync(executable, cancellationToken);
        IReadOnlyList<string> endpoints = cluster.Endpoints;
        var clients = new List<DEngineClient>();
        try
        {
            for (int i = 0; i < NativeConnections; i++) clients.Add(DEngineClient.Connect(endpoints[i % endpoints.Count]));
            var native = new KeyValueTarget([.. clients]);
            using var http = new HttpTarget(endpoints);
            var generator = new LoadGenerator(WarmUp, duration, cluster.ProcessorTimes);
            ResultTable.WriteHeader("leader", "follower", "follower");
            await RunAllAsync(generator, "native", native.Put, native.Get, cancellationToken);
            await RunAllAsync(generator, "HTTP", http.Put, http.Get, cancellationToken);
        }
        finally
        {
            foreach (DEngineClient client in clients) await client.DisposeAsync();
        }
    }

    private async Task LoadEmbeddedAsync(CancellationToken cancellationToken)
    {
        await using EmbeddedCluster cluster = await EmbeddedCluster.StartAsync(cancellationToken);
        var target = new KeyValueTarget(cluster.Clients);
        var generator = new LoadGenerator(WarmUp, duration, static () => [Environment.CpuUsage.TotalTime]);
        Console.WriteLine();
        Console.WriteLine("Three engines are embedded in the process that generates the load, so its CPU time covers the engines and the load generator.");
        ResultTable.WriteHeader("one process");
        await RunAllAsync(generator, "embedded", target.Put, target.Get, cancellationToken);
    }

    private static async Task RunAllAsync(
        LoadGenerator generator, string how, Func<int, Request> put, Func<int, Request> get, CancellationToken cancellationToken)
    {
        ClusterScenario[] scenarios =
        [
            new($"{how}: put, 1 writer", 1, put),
            new($"{how}: put, {Many} writers", Many, put),
            new($"{how}: linearizable get, 1 reader", 1, get),
            new($"{how}: linearizable get, {Many} readers", Many, get),
        ];
        foreach (ClusterScenario scenario in scenarios)
        {
            ResultTable.WriteName(scenario.Name);
            ResultTable.WriteRest(await generator.RunAsync(scenario, cancellationToken));
        }
    }
}
