using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Torture.Checking;
using DEngine.Server.Tests.Torture.Faults;

namespace DEngine.Server.Tests.Torture.Load;

/// <summary>All clients of a run. Each front end of each node has its own caller, so a node that hangs blocks no other node's calls.</summary>
internal sealed class Workload(TorturePlan plan, TortureCluster cluster, TaskGroup tasks, History store, History service)
{
    private const int WatchersPerFrontEnd = 2;

    /// <summary>The number of callers that share the request rate: one for each front end of three nodes, and two whose clients choose the node.</summary>
    private const int BusyCallers = 11;

    private readonly Observer _observer = new(store);
    private readonly Random _seeds = new(plan.Seed);

    public LedgerReader Reader { get; } = new(service);

    /// <summary>Connects to a node's front end, or without a node creates the native client of all nodes.</summary>
    public Link Connect(TortureNode? node = null, FrontEnd frontEnd = FrontEnd.Native) =>
        node is null ? new(frontEnd, 0, [.. cluster.Nodes.Select(any => any.Address)]) : new(frontEnd, node.Id, node.Address);

    public KeyCaller CallerOf(Link link) => new(link, store, _observer, NewRandom(), plan.Cheats);

    public LedgerCaller LedgerCallerOf(Link link) => new(link, service, NewRandom());

    /// <summary>Starts the observer, which stays to the end, and gives every cold key a value.</summary>
    public async Task PrepareAsync()
    {
        foreach (TortureNode node in cluster.Nodes) _ = StartWithLink(Connect(node), link => _observer.WatchAsync(link, tasks.Abort));
        await Task.WhenAll(Enumerable.Range(0, Requests.ColdKeys).Chunk(Requests.ColdKeys / 8).Select(keys => StartWithLink(Connect(), async link =>
        {
            KeyCaller caller = CallerOf(link);
            foreach (int key in keys.TakeWhile(_ => !tasks.Abort.IsCancellationRequested)) await caller.PutAsync(Requests.ColdKey(key));
        })));
    }

    public Task CallStoreAsync(CancellationToken stop) => Task.WhenAll(
    [
        .. Routes(Link.FrontEnds).Select(way =>
        {
            Link link = Connect(way.Node, way.Face);
            return RepeatAsync(link, way.Node, CallerOf(link).CallAsync, BusyCallers / (double)plan.Rate, stop);
        }),
        .. Link.FrontEnds.SelectMany(frontEnd => Enumerable.Repeat(frontEnd, WatchersPerFrontEnd)).Select(frontEnd => WatchAsync(frontEnd, NewRandom(), stop)),
    ]);

    /// <summary>Also starts the reader of events, which stays to the end.</summary>
    public Task CallServiceAsync(CancellationToken stop)
    {
        _ = StartWithLink(Connect(), link => Reader.ReadAsync(link, tasks.Abort));
        return Task.WhenAll(Routes(FrontEnd.Native, FrontEnd.Http).Select(way =>
        {
            Link link = Connect(way.Node, way.Face);
            return RepeatAsync(link, way.Node, LedgerCallerOf(link).CallAsync, 5.0 * BusyCallers / plan.Rate, stop);
        }));
    }

    private Random NewRandom()
    {
        lock (_seeds) return new Random(_seeds.Next());
    }

    private IEnumerable<(TortureNode? Node, FrontEnd Face)> Routes(params FrontEnd[] frontEnds) =>
        [(null, FrontEnd.Native), (null, FrontEnd.Native), .. cluster.Nodes.SelectMany(node => frontEnds.Select(frontEnd => ((TortureNode?)node, frontEnd)))];

    private Task StartWithLink(Link link, Func<Link, Task> work) => tasks.Start(async () =>
    {
        using (link) await work(link);
    });

    private Task RepeatAsync(Link link, TortureNode? node, Func<Task<CallResponse>> call, double paceSeconds, CancellationToken stop) =>
        StartWithLink(link, async _ =>
    {
        while (!stop.IsCancellationRequested)
        {
            var pace = Task.Delay(TimeSpan.FromSeconds(paceSeconds), CancellationToken.None);
            if (node is { IsUp: false } || (await call()).Outcome == Outcome.Unknown) await Task.Delay(200, CancellationToken.None);
            await pace;
        }
    });

    private Task WatchAsync(FrontEnd frontEnd, Random random, CancellationToken stop) => tasks.Start(async () =>
    {
        Watcher watcher = new(store, _observer, random);
        while (!stop.IsCancellationRequested)
        {
            using Link link = Connect(frontEnd == FrontEnd.Native && random.Next(2) == 0 ? null : cluster.Voters[random.Next(cluster.Voters.Count)], frontEnd);
            await watcher.WatchAsync(link, stop);
        }
    });
}
