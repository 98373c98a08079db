using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>The cases of load. The clusters live through all rounds, so that they warm up once, and stand still (SIGSTOP) outside their turn.</summary>
internal sealed class LoadRounds(EtcdOptions options, DirectoryInfo data, Results results, IReadOnlyList<LoadCase> loads)
{
    /// <summary>Before each window, until the callers have left their common start behind.</summary>
    private static readonly TimeSpan RunUp = TimeSpan.FromMilliseconds(300);

    /// <summary>After a pause, until the nodes have noticed it.</summary>
    private static readonly TimeSpan WakeUp = TimeSpan.FromMilliseconds(200);

    /// <summary>Each round begins with the case <see cref="Catalog.Machine"/>.</summary>
    public bool MeasuresMachine { get; init; }

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var clusters = new List<NodeGroup>();

        // Each build is loaded through its own client.
        using ServerProcess today = Worker.Start(options.Builds[0], configPath: null, "the load generator");
        using ServerProcess? released = options.Release is null ? null : Worker.Start(options.Release, configPath: null, "the release's load generator");
        try
        {
            foreach (Product product in Products().Where(product => CasesOf(product).Length > 0))
            {
                results.Announce($"{product.Label(product.Name)}: starting three nodes, filling and warming up");
                clusters.Add(new NodeGroup(product, data, 3));
                await WarmUpAsync(clusters[^1], GeneratorOf(product), cancellationToken);
            }

            for (int round = 1; round <= options.Rounds; round++)
            {
                if (MeasuresMachine) results.Add(MachineLimit.Measure(data) with { Round = round });

                // The builds of one product follow each other, and each is first in every other round.
                foreach (NodeGroup cluster in clusters.GroupBy(cluster => cluster.Product.Api).SelectMany(builds => round % 2 == 0 ? builds.Reverse() : builds))
                    await TakeTurnAsync(cluster, GeneratorOf(cluster.Product), round, cancellationToken);
            }
        }
        finally
        {
            foreach (NodeGroup cluster in clusters) cluster.Dispose();
        }

        ServerProcess GeneratorOf(Product product) => product.Build?.Version is null ? today : released!;
    }

    private IEnumerable<Product> Products()
    {
        if (options.Etcd is not null) yield return new EtcdProduct(options.Etcd);
        foreach (Build build in options.Builds) yield return new ServerProduct(build);
        if (loads.Any(load => load.Api is Api.EtcdTls or Api.NativeTls && options.Cases.Contains(load.Name)))
        {
            TlsFiles tls = TlsFiles.Create(options.DEngine, data);
            foreach (Build build in options.Builds) yield return new ServerProduct(build) { Tls = tls };
            if (options.Etcd is not null) yield return new EtcdProduct(options.Etcd) { Tls = tls };
        }

        foreach (Api api in (Api[])[Api.DiskFirst, Api.MemFirst])
        {
            foreach (Build build in options.Builds) yield return new EmbeddedProduct(build, api);
        }

        yield return new DotNextProduct(options.Builds[0]);
    }

    private LoadCase[] CasesOf(Product product) =>
        [.. loads.Where(load => options.Cases.Contains(load.Name) && (load.Api is Api.Http or Api.Grpc ? Api.Native : load.Api) == product.Api)];

    private async Task WarmUpAsync(NodeGroup cluster, ServerProcess generator, CancellationToken cancellationToken)
    {
        await cluster.StartAsync(cancellationToken);
        await cluster.Product.SetUpAsync(cluster.Nodes[await cluster.FindLeaderAsync(cancellationToken)], cancellationToken);
        var fill = new LoadCase(cluster.Product.Api, Operation.Put, 100);
        results.Add(await RunAsync(cluster, generator, OrderOf(cluster, fill, RunUp) with { Fills = true }, cancellationToken));

        // Twice through every code path: the JIT recompiles hot code in the background, and only once no new code has appeared for a while.
        // etcd is compiled already, but the generator's gRPC client is not.
        LoadCase[] paths =
        [
            .. CasesOf(cluster.Product).Where(load => load.Operation != Operation.Paced)
                .Select(load => new LoadCase(load.Api, load.Operation is Operation.Watches or Operation.Expiry ? Operation.Put : load.Operation, 100)).Distinct(),
        ];
        double weights = 2 * paths.Sum(Weight), seconds = options.WarmUp * (cluster.Product.Api is Api.Etcd or Api.EtcdTls ? 0.4 : 1);
        foreach (LoadCase load in paths.Concat(paths).Where(_ => seconds > 0))
        {
            LoadOrder order = OrderOf(cluster, load, TimeSpan.FromSeconds(seconds * Weight(load) / weights)) with { WarmUp = TimeSpan.Zero };
            results.Add(await RunAsync(cluster, generator, order, cancellationToken));
        }

        cluster.Pause();

        static double Weight(LoadCase load) => load.IsLocal ? 0.1 : 1;
    }

    private async Task TakeTurnAsync(NodeGroup cluster, ServerProcess generator, int round, CancellationToken cancellationToken)
    {
        cluster.Continue();
        await Task.Delay(WakeUp, cancellationToken);
        foreach (LoadCase load in CasesOf(cluster.Product))
        {
            LoadOrder order = OrderOf(cluster, load, TimeSpan.FromSeconds(options.Window));
            if (load.IsLocal) order = order with { WarmUp = RunUp / 3, Window = order.Window / 3 };
            if (load.Operation == Operation.Paced)
                order = order with { PerSecond = Math.Max(1, results.InRound(Catalog.PaceSetter, Figure.PerSecond, round)!.Value / 2) };
            results.Add(await RunAsync(cluster, generator, order, cancellationToken) with { Round = round });
        }

        cluster.Pause();
    }

    private static LoadOrder OrderOf(NodeGroup cluster, LoadCase load, TimeSpan window) =>
        new(load, cluster.Endpoints[0], [.. cluster.Nodes.Select(node => node.Id)], RunUp, window, PerSecond: 0, Fills: false) { Tls = cluster.Product.Tls };

    private static async Task<Sample> RunAsync(NodeGroup cluster, ServerProcess generator, LoadOrder order, CancellationToken cancellationToken)
    {
        await cluster.LeadAtFirstAsync(cancellationToken);
        ServerProcess leader = cluster.Nodes[0];
        try
        {
            Reply reply = await (order.Case.IsEmbedded ? leader : generator).AskAsync(new Order(order), cancellationToken);
            return reply.Sample! with { Case = cluster.Product.Label(order.Case.Name), LeaderChanged = !await cluster.Product.LeadsAsync(leader, cancellationToken) };
        }
        finally
        {
            // A node that has ended is the better explanation of whatever went wrong in the generator.
            cluster.ThrowIfEnded();
        }
    }
}
