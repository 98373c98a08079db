using System.Diagnostics;
using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Services;

/// <summary>Measures replicated services on three engines in this process. bench/README.md describes the method.</summary>
internal static class ServicesCommand
{
    private const string Name = "values";
    private const int Timers = 100_000, TimersPerCommand = 500, Connections = 10;

    private static readonly string[] Columns = ["figure", "measured", "reference", "ratio", "reference relative to itself"];

    /// <summary>Runs the benchmark. Returns 0 if every timer fired without an election, or 1 otherwise.</summary>
    /// <param name="release">The directory of a release's libraries, or null to skip the comparison.</param>
    /// <param name="cancellationToken">Ends the run.</param>
    public static async Task<int> RunAsync(string? release, CancellationToken cancellationToken)
    {
        List<string[]> rows = release is null ? [] : [await CompareMachinesAsync(release, cancellationToken)];
        await using (EmbeddedCluster loaded = await StartAsync(cancellationToken)) rows.Add(await CompareWithPutsAsync(loaded, cancellationToken));
        await using EmbeddedCluster cluster = await StartAsync(cancellationToken);
        IServiceClient service = cluster.Engines[0].Service(Name);
        rows.Add(await Pairing.CompareAsync(
            $"idle CPU in ms per second, with {Timers:N0} pending timers, relative to none", warmUps: 1, rounds: 3, Enumerable.Average,
            () => MeasureIdleAfterAsync(
                first => service.SendAsync(new SetTimers(first, TimersPerCommand, TimeSpan.FromDays(1)), cancellationToken).AsTask(), cancellationToken),
            () => MeasureIdleAfterAsync(first => service.SendAsync(new CancelTimers(first, TimersPerCommand), cancellationToken).AsTask(), cancellationToken),
            cancellationToken));
        MarkdownTable.Write(Columns, rows, textColumns: 1);
        Console.WriteLine();
        return await FireAllAsync(cluster, service, cancellationToken) ? 0 : 1;
    }

    public static async Task<int> RunCallsAsync(CancellationToken cancellationToken)
    {
        (string[] rest, string rate) = await CallFigures.MeasureAsync(cancellationToken);
        MarkdownTable.Write(Columns, [rest], textColumns: 1);
        Console.WriteLine();
        Console.WriteLine(rate);
        return 0;
    }

    private static Task<EmbeddedCluster> StartAsync(CancellationToken cancellationToken) =>
        EmbeddedCluster.StartAsync(new EngineServices { StateMachines = { [Name] = () => new ValueService() } }, cancellationToken);

    private static async Task<string[]> CompareMachinesAsync(string release, CancellationToken cancellationToken)
    {
        (Func<Task<double>> ours, IAsyncDisposable ourCluster) = await MachineLoad.StartOnAsync(AppContext.BaseDirectory, cancellationToken);
        await using IAsyncDisposable stopsOurs = ourCluster;
        (Func<Task<double>> theirs, IAsyncDisposable theirCluster) = await MachineLoad.StartOnAsync(release, cancellationToken);
        await using IAsyncDisposable stopsTheirs = theirCluster;
        return await Pairing.CompareAsync(
            "`JsonStateMachine` commands per second, relative to the release", warmUps: 15, rounds: 40, Turns.RateOf, ours, theirs, cancellationToken);
    }

    private static async Task<string[]> CompareWithPutsAsync(EmbeddedCluster cluster, CancellationToken cancellationToken)
    {
        DEngineClient[] clients = [.. Enumerable.Range(0, Connections).Select(_ => LoadCallers.OpenClient(cluster.Engines[0].Options.Cluster.ListenAddress))];
        try
        {
            return await Pairing.CompareAsync(
                "service commands per second through the native client, relative to its puts", warmUps: 10, rounds: 30, Turns.RateOf,
                Pairing.RateOf(CommandOf), Pairing.RateOf(new KeyValueTarget(clients).Put), cancellationToken);
        }
        finally
        {
            foreach (DEngineClient client in clients) await client.DisposeAsync();
        }

        Request CommandOf(int caller)
        {
            IServiceClient service = clients[caller % Connections].Service(Name);
            return key => service.SendAsync(new Set(Keys.Default.Texts[key], Keys.Default.ValueText)).AsTask();
        }
    }

    /// <summary>Changes all timers, and then measures the idle CPU time.</summary>
    private static async Task<double> MeasureIdleAfterAsync(Func<int, Task> changeFrom, CancellationToken cancellationToken)
    {
        for (int first = 0; first < Timers; first += TimersPerCommand) await changeFrom(first);
        return await Rest.MeasureAsync(cancellationToken);
    }

    private static async Task<bool> FireAllAsync(EmbeddedCluster cluster, IServiceClient service, CancellationToken cancellationToken)
    {
        EmbeddedEngine leader = cluster.Engines[0];
        long term = (await leader.GetStatusAsync(cancellationToken)).Term;
        TimeSpan dueAt = await service.SendAsync(new SetTimers(0, 0, default), cancellationToken) + TimeSpan.FromSeconds(8);
        for (int first = 0; first < Timers; first += TimersPerCommand)
            await service.SendAsync(new SetTimers(first, TimersPerCommand, dueAt), cancellationToken);

        ValueService local = leader.StateMachine<ValueService>().Local;
        for (var clock = Stopwatch.StartNew(); local.State.Rings < Timers && clock.Elapsed < TimeSpan.FromMinutes(1);) await Task.Delay(100, cancellationToken);
        long elections = (await leader.GetStatusAsync(cancellationToken)).Term - term;
        Console.WriteLine($"Of {Timers:N0} timers that were due in one second, {local.State.Rings:N0} have fired, the last "
            + $"{(local.State.LastRingAt - dueAt).TotalSeconds:0.0} s after that second began, with {elections} elections.");
        return local.State.Rings == Timers && elections == 0;
    }
}
