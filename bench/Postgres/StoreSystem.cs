using System.Diagnostics;
using System.Text.Json;
using DEngine.Bench.Cluster;
using DEngine.Bench.Distance;
using DEngine.Bench.Etcd;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Postgres;

/// <summary>Where the callers run: on the machine of the leader or primary, on another machine of the cluster, or in a program without a node.</summary>
internal enum CallerPlace { Leader, Follower, Remote }

internal sealed record StoreCase(StoreWorkload Workload, int Callers, CallerPlace Place);

/// <summary>The processes of one database and its application. Disposing of it stops them.</summary>
internal abstract class StoreSystem(PostgresOptions options, CancellationToken stop) : IDisposable
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(40), SettleMax = TimeSpan.FromSeconds(2), WaitMax = TimeSpan.FromMinutes(1);

    private readonly List<ServerProcess> _workers = [];
    private readonly List<DelayingRelay> _relays = [];

    public abstract string Name { get; }

    protected PostgresOptions Options => options;

    protected CancellationToken Stop => stop;

    protected Dictionary<CallerPlace, ServerProcess> Callers { get; } = [];

    protected virtual TimeSpan ProcessorTime => _workers.Aggregate(TimeSpan.Zero, static (sum, worker) => sum + worker.ExactProcessorTime);

    public async Task StartAsync(string directory)
    {
        await LaunchAsync(directory);
        await PrepareAsync();
        await AskAsync(Callers[CallerPlace.Leader], new(Fill: true));
    }

    /// <summary>Runs the cases until the JIT compiler takes less than 3% of the time.</summary>
    public async Task WarmUpAsync(IReadOnlyList<StoreCase> cases)
    {
        StoreCase[] light = [.. cases.Select(static line => line.Workload.Writes.Views > 1 ? line with { Callers = 1 } : line).Distinct()];
        for (var total = Stopwatch.StartNew(); total.Elapsed.TotalSeconds < options.WarmUp;)
        {
            (long began, double jit) = (Stopwatch.GetTimestamp(), await GetJitSecondsAsync());
            foreach (StoreCase line in light) await TakeTurnAsync(line, Math.Max(0.25, 3.0 / light.Length));
            if (await GetJitSecondsAsync() - jit < 0.03 * Stopwatch.GetElapsedTime(began).TotalSeconds) return;
        }
    }

    /// <summary>Runs a load, and checks and undoes its writes. The CPU time includes the work that the load leaves behind, such as a replica's.</summary>
    public async Task<StoreTurn> TakeTurnAsync(StoreCase line, double seconds)
    {
        await PrepareAsync();
        TimeSpan before = ProcessorTime;
        StoreTurn turn = (await AskAsync(Callers[line.Place], new(new StoreLoad(line.Workload.Name, line.Callers, seconds)))).Turn!;
        turn = turn with { CpuSeconds = (await SettleAsync() - before).TotalSeconds };
        if (line.Workload.Writes == default) return turn;
        WrittenRows found = (await AskAsync(Callers[CallerPlace.Leader], new(Reset: true))).Written, expected = line.Workload.Writes.Times(turn.Operations);
        await SettleAsync();
        return found == expected ? turn : throw new InvalidDataException($"After {line.Workload.Name}, {Name} has {found} instead of {expected}.");
    }

    /// <summary>Returns the result of one of the <see cref="StoreQueries"/> as JSON.</summary>
    public async Task<string?> QueryAsync(string name) => (await AskAsync(Callers[CallerPlace.Leader], new(Query: name))).Rows;

    public virtual void Dispose()
    {
        foreach (ServerProcess worker in _workers) worker.Dispose();
        foreach (DelayingRelay relay in _relays) relay.Dispose();
    }

    /// <summary>Starts the servers, and fills <see cref="Callers"/>.</summary>
    protected abstract Task LaunchAsync(string directory);

    /// <summary>Returns whether the system has the shape that is measured, and works toward it otherwise.</summary>
    protected abstract Task<bool> IsReadyAsync();

    protected ServerProcess StartWorker(StoreSetup setup)
    {
        string json = JsonSerializer.Serialize(setup with { Scale = options.Scale });
        _workers.Add(Worker.Start(new Build(Environment.ProcessPath!), [StoreWorker.Command, json], isNode: true, Name, tunesRuntime: false));
        return _workers[^1];
    }

    /// <summary>Returns the address at which other machines reach a listener.</summary>
    protected string FromAfar(string address)
    {
        if (options.RoundTrip == TimeSpan.Zero) return address;
        _relays.Add(new DelayingRelay(address, options.RoundTrip));
        return _relays[^1].Endpoint;
    }

    protected async Task<StoreWorkerReply> AskAsync(ServerProcess worker, StoreWorkerRequest command) =>
        JsonSerializer.Deserialize<StoreWorkerReply>(await worker.AskAsync(JsonSerializer.Serialize(command), stop))!;

    protected async Task UntilAsync(Func<Task<bool>> isDone)
    {
        for (var clock = Stopwatch.StartNew(); !await isDone(); await Task.Delay(PollInterval, stop))
        {
            if (clock.Elapsed > WaitMax) throw new TimeoutException($"{Name} was not ready after {WaitMax.TotalSeconds} s.");
        }
    }

    private Task PrepareAsync() => UntilAsync(IsReadyAsync);

    private async Task<double> GetJitSecondsAsync() =>
        (await Task.WhenAll(_workers.Select(worker => AskAsync(worker, new())))).Sum(static status => status.JitSeconds);

    /// <summary>Waits until the processes are idle, and returns their CPU time.</summary>
    private async Task<TimeSpan> SettleAsync()
    {
        for (var clock = Stopwatch.StartNew(); ;)
        {
            TimeSpan before = ProcessorTime;
            await Task.Delay(PollInterval, stop);
            TimeSpan used = ProcessorTime;
            if (used - before < PollInterval / 10 || clock.Elapsed > SettleMax) return used;
        }
    }
}
