using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Reporting;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Etcd.Measuring;

/// <summary>What a large store costs: the put rate of two clusters by turns, one with ten times the keys of the other, and the memory for each further key.</summary>
internal sealed class GrowthRounds(EtcdOptions options, DirectoryInfo data, Results results)
{
    public const string Small = "growth-100k", Large = "growth-1m";

    private const int SmallKeys = 100_000, LargeKeys = 1_000_000, Writers = 100, Connections = 10;

    /// <summary>Snapshots are rare, and a usual window would seldom contain one.</summary>
    private const int Windows = 5;

    private static readonly TimeSpan RunUp = TimeSpan.FromMilliseconds(300);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (!options.Cases.Contains(Small) && !options.Cases.Contains(Large)) return;
        Keys few = KeysOf(SmallKeys), many = KeysOf(LargeKeys);
        (NodeGroup Small, NodeGroup Large)[] pairs =
            [.. options.Builds.Select(build => new ServerProduct(build)).Select(product => (new NodeGroup(product, data, 3), new NodeGroup(product, data, 3)))];
        try
        {
            var bytesPerKey = new Dictionary<NodeGroup, double>();
            foreach ((NodeGroup small, NodeGroup large) in pairs)
            {
                results.Announce($"{small.Product.Label("growth")}: filling one cluster with 100,000 keys and one with 1,000,000");
                double smallBytes = await FillAsync(small, few, cancellationToken), largeBytes = await FillAsync(large, many, cancellationToken);
                bytesPerKey[large] = ((largeBytes - smallBytes) / (LargeKeys - SmallKeys)) - many.Bytes[0].Length - many.Value.Length;
            }

            for (int round = 1; round <= options.Rounds; round++)
            {
                foreach ((NodeGroup small, NodeGroup large) in pairs)
                {
                    results.Add(await MeasureAsync(Small, small, few, cancellationToken) with { Round = round });
                    Sample sample = await MeasureAsync(Large, large, many, cancellationToken) with { Round = round };
                    results.Add(round == 1 ? sample.With(Figure.BytesPerKey, bytesPerKey[large]) : sample);
                }
            }
        }
        finally
        {
            foreach (NodeGroup cluster in pairs.SelectMany(pair => (NodeGroup[])[pair.Small, pair.Large])) cluster.Dispose();
        }
    }

    private static Keys KeysOf(int count) => new(count, number => $"{number:D8}", Callers.Keys.Value.Length, areStored: true);

    /// <returns>The mean resident bytes of a node after a compaction of all history.</returns>
    private static async Task<double> FillAsync(NodeGroup cluster, Keys keys, CancellationToken cancellationToken)
    {
        await cluster.StartAsync(cancellationToken);
        await cluster.LeadAtFirstAsync(cancellationToken);
        await using DEngineClient client = Callers.OpenClient(cluster.Endpoints[0]);
        await new KeyValueTarget(client) { Keys = keys }.FillAsync(cancellationToken);
        await client.CompactAsync(await client.PutAsync(keys.Bytes[0], keys.Value, cancellationToken), cancellationToken);

        // Followers apply the compaction a little later.
        await Task.Delay(TimeSpan.FromSeconds(2), cancellationToken);
        cluster.Pause();
        return cluster.Nodes.Average(node => node.ResidentBytes);
    }

    private async Task<Sample> MeasureAsync(string name, NodeGroup cluster, Keys keys, CancellationToken cancellationToken)
    {
        cluster.Continue();
        await Task.Delay(RunUp, cancellationToken);
        await cluster.LeadAtFirstAsync(cancellationToken);
        DEngineClient[] clients = [.. Enumerable.Range(0, Connections).Select(_ => Callers.OpenClient(cluster.Endpoints[0]))];
        try
        {
            var others = new OthersMeter(() => cluster.Nodes.Aggregate(Linux.ProcessorTime(Environment.ProcessId), (sum, node) => sum + Linux.ProcessorTime(node.Id)));
            var generator = new LoadGenerator(RunUp, TimeSpan.FromSeconds(Windows * options.Window), static () => []);
            LoadResult load = await generator.RunAsync(new Scenario(name, Writers, new KeyValueTarget(clients) { Keys = keys }.Put, keys.Bytes.Length), cancellationToken);
            return new Sample(cluster.Product.Label(name), new Dictionary<string, double> { [Figure.PerSecond] = load.PerSecond }, others.Read())
            {
                Failed = load.Failed,
                Error = load.Error,
                LeaderChanged = !await cluster.Product.LeadsAsync(cluster.Nodes[0], cancellationToken),
            };
        }
        finally
        {
            foreach (DEngineClient client in clients) await client.DisposeAsync();
            cluster.ThrowIfEnded();
            cluster.Pause();
        }
    }
}
