using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;
using DEngine.Bench.Statistics;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>
/// Three nodes and the processes that generate their load. The compared clusters take turns on the machine, so all of these processes are suspended
/// between calls to this class.
/// </summary>
internal sealed class LoadedCluster : IDisposable
{
    /// <summary>
    /// How long the nodes run before paced puts begin. The p99 would otherwise include the timers that expired during the suspension. Other loads get no such
    /// pause, because it would give background work free time.
    /// </summary>
    private static readonly TimeSpan WakeUp = TimeSpan.FromMilliseconds(20);

    private readonly LoadCase _kind;
    private readonly NodeGroup _group;
    private readonly ServerProcess? _generator;

    /// <summary>The idle watches have a process of their own, so that the generator's garbage collector does not have to trace them.</summary>
    private readonly ServerProcess? _watcher;

    /// <param name="product">The product that the nodes run.</param>
    /// <param name="client">The build whose client generates the load.</param>
    /// <param name="kind">One of the cases that the cluster will run.</param>
    /// <param name="data">The directory in which a subdirectory for the nodes is created.</param>
    public LoadedCluster(Product product, Build client, LoadCase kind, DirectoryInfo data)
    {
        _kind = kind;
        _group = new NodeGroup(product, data, 3, BenchTimeouts.Long);
        if (!kind.IsEmbedded) _generator = Worker.Start(client, configPath: null, "the load generator");
        if (kind.Operation == LoadOperation.Watches) _watcher = Worker.Start(client, configPath: null, "the idle watches");
    }

    public Product Product => _group.Product;

    private ServerProcess[] Clients => [.. new[] { _generator, _watcher }.OfType<ServerProcess>()];

    private TimeSpan LoopTime => Linux.ThreadTime(_group.Nodes[0].Id, "dengine-loop");

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _group.StartAsync(cancellationToken);
        await Product.SetUpAsync(_group.Nodes[await _group.FindLeaderAsync(cancellationToken)], cancellationToken);
        await _group.MakeFirstNodeLeaderAsync(cancellationToken);
        await HoldWatchesAsync(cancellationToken);
        _group.Suspend(Clients);
    }

    /// <summary>
    /// Runs one turn of load. Afterward the nodes are suspended with their background work unfinished. That work continues in their next turn, as it would
    /// under steady load.
    /// </summary>
    public async Task<Sample> TakeTurnAsync(LoadCase load, int requests, int? firstKey, CancellationToken cancellationToken)
    {
        (TimeSpan nodes, TimeSpan clients) = (_group.ProcessorTime, ClientsTime());
        TimeSpan loop = LoopTime;
        var others = new OthersMeter(() => _group.ProcessorTime + ClientsTime() + Linux.ProcessorTime(Environment.ProcessId));
        var request = new WorkerRequest(CreateRequest(load, requests) with { FirstKey = firstKey });
        LoadOutcome outcome = await AwakeAsync(async () =>
        {
            if (load.Operation == LoadOperation.Paced) await Task.Delay(WakeUp, cancellationToken);
            return (await (_generator ?? _group.Nodes[0]).AskAsync(request, cancellationToken)).Outcome!;
        });
        (nodes, clients) = (_group.ProcessorTime - nodes, ClientsTime() - clients);

        Dictionary<string, double> figures = outcome.Failed > 0 ? [] : FiguresOf(load, outcome.Seconds / requests, nodes.TotalSeconds / requests);
        if (outcome.Failed == 0 && load is { IsOurs: true, IsLocal: false }) figures[Figure.LoopUs] = (LoopTime - loop).TotalMicroseconds / requests;
        if (outcome.Failed == 0 && load.Api == Api.Service) figures[Figure.PerLoopSecond] = 1e6 / figures[Figure.LoopUs];
        if (outcome is { Failed: 0, Latencies.Length: > 0 })
        {
            figures[Figure.P50Ms] = LatencyCounts.PercentileMs([outcome.Latencies], 50);
            figures[Figure.P99Ms] = LatencyCounts.PercentileMs([outcome.Latencies], 99);
            if (_generator is not null) figures[Figure.GeneratorCpuUs] = clients.TotalMicroseconds / requests;
        }

        return new Sample(Product.Label(load.Name), figures, others.Read()) { Failed = outcome.Failed, Error = outcome.Error, Latencies = outcome.Latencies };
    }

    /// <summary>
    /// Adds to a turn's result its share of the background work that the nodes still had to do after their last turn, so that deferring work gains
    /// nothing. That work counts as if it had run on all processors.
    /// </summary>
    public static Sample Charge(Sample turn, LoadCase load, double cpuSecondsPerRequest)
    {
        if (turn.Failed > 0 || load.IsLocal) return turn;
        double seconds = (1 / turn.Figures[Figure.PerSecond]) + (load.Operation == LoadOperation.Paced ? 0 : cpuSecondsPerRequest / Linux.Processors);
        return FiguresOf(load, seconds, (turn.Figures[Figure.NodesCpuUs] / 1e6) + cpuSecondsPerRequest)
            .Aggregate(turn, (sample, figure) => sample.With(figure.Key, figure.Value));
    }

    /// <inheritdoc cref="NodeGroup.SettleAsync"/>
    public Task<TimeSpan> SettleAsync(CancellationToken cancellationToken) => AwakeAsync(() => _group.SettleAsync(cancellationToken));

    /// <inheritdoc cref="Product.PauseTimeAsync"/>
    public Task<TimeSpan?> PauseTimeAsync(CancellationToken cancellationToken) => AwakeAsync(() => Product.PauseTimeAsync(_group.Nodes[0], cancellationToken));

    /// <summary>Returns whether the first node is the leader. Throws an exception if an idle watch has ended.</summary>
    public Task<bool> IsFirstNodeLeaderAsync(CancellationToken cancellationToken) => AwakeAsync(async () =>
    {
        await HoldWatchesAsync(cancellationToken);
        return await Product.LeadsAsync(_group.Nodes[0], cancellationToken);
    });

    /// <summary>Returns whether the cluster has compacted its history. It works only for DEngine.</summary>
    public Task<bool> HasCompactedAsync(CancellationToken cancellationToken) => AwakeAsync(async () =>
    {
        await using DEngineClient client = OpenClient();
        try
        {
            await client.GetRangeAsync(KeyRange.Key(LoadCallers.Keys.Bytes[0]), new RangeOptions { Revision = 2 }, cancellationToken);
            return false;
        }
        catch (RevisionCompactedException)
        {
            return true;
        }
    });

    /// <summary>Compacts all history, and returns the mean resident bytes of a node. It works only for DEngine.</summary>
    public Task<double> ResidentBytesAsync(CancellationToken cancellationToken) => AwakeAsync(async () =>
    {
        await using DEngineClient client = OpenClient();
        await client.CompactAsync(await client.PutAsync(LoadCallers.Keys.Bytes[0], LoadCallers.Keys.Value, cancellationToken), cancellationToken);

        // Followers apply the compaction a little later.
        await Task.Delay(TimeSpan.FromSeconds(2), cancellationToken);
        return _group.Nodes.Average(node => node.ResidentBytes);
    });

    public void Dispose()
    {
        _generator?.Dispose();
        _watcher?.Dispose();
        _group.Dispose();
    }

    private static Dictionary<string, double> FiguresOf(LoadCase load, double secondsPerRequest, double cpuSecondsPerRequest)
    {
        var figures = new Dictionary<string, double> { [Figure.PerSecond] = 1 / secondsPerRequest };
        if (load.IsLocal) return figures;
        figures[Figure.NodesCpuUs] = cpuSecondsPerRequest * 1e6;
        if (load.Operation == LoadOperation.Paced) figures[Figure.PerCpuSecond] = 1 / cpuSecondsPerRequest;
        else figures[Figure.MeanMs] = secondsPerRequest * load.Callers * 1e3;
        return figures;
    }

    private DEngineClient OpenClient() => Product.Tls is not { } tls ? LoadCallers.OpenClient(_group.Endpoints[0])
        : _kind.Api == Api.NativeTls ? BenchCredentials.OpenClient(_group.Endpoints[0], tls) : new(BenchCredentials.Anonymous(_group.Endpoints[0], tls));

    private LoadRequest CreateRequest(LoadCase load, int requests) => new(load, _group.Endpoints[load.IsAtFollower ? 1 : 0], Product.Tls, requests);

    private TimeSpan ClientsTime() => Clients.Aggregate(TimeSpan.Zero, (sum, client) => sum + client.ExactProcessorTime);

    private Task HoldWatchesAsync(CancellationToken cancellationToken) =>
        _watcher?.AskAsync(new WorkerRequest(IdleWatches: CreateRequest(_kind, 0)), cancellationToken) ?? Task.CompletedTask;

    private Task<T> AwakeAsync<T>(Func<Task<T>> work) => _group.AwakeAsync(work, Clients);
}
