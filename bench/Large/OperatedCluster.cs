using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>What an operator does with the nodes of a group, and sees of them. Nodes are counted from 0, and the first one leads.</summary>
internal sealed class OperatedCluster(ServerProduct product, NodeGroup group, StepTable steps, string label) : IDisposable
{
    /// <summary>A follower has caught up when it is no further behind than this: under steady writes it is never level.</summary>
    private static readonly TimeSpan Lag = TimeSpan.FromMilliseconds(200);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };
    private readonly HashSet<ServerProcess> _watched = [];

    /// <summary>The options of a command that asks the leader. The default timeout is too short for gigabytes.</summary>
    public string[] AtLeader => ["--endpoints", group.Endpoints[0], "--timeout", $"{group.Patience.TotalSeconds}"];

    public string DataOf(int node) => Path.Combine(group.Root, "db", $"{node + 1}");

    /// <summary>Starts the nodes that do not run.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        group.Launch();
        foreach ((int node, ServerProcess process) in group.Nodes.Index())
        {
            if (_watched.Add(process)) steps.Watch($"{label} {node + 1}", process);
        }

        return StoreClient.StartAndReadAsync(group, cancellationToken);
    }

    /// <summary>Runs <c>dengine</c> under the nodes' heap limit.</summary>
    public async Task CommandAsync(string name, string[] arguments, CancellationToken cancellationToken)
    {
        using var command = new ServerProcess(product.Command(group.Root, [.. name.Split(' '), .. arguments]), $"`dengine {name}`");
        steps.Watch(name, command);
        await command.WaitForSuccessAsync(cancellationToken);
    }

    public async Task<NodeView> ViewAsync(int node, CancellationToken cancellationToken) =>
        await NodeView.AskAsync(_http, group.Endpoints[node], cancellationToken) ?? throw new IOException($"Node {node + 1} does not answer GET /cluster.");

    public Task CatchUpAsync(int node, CancellationToken cancellationToken) => group.UntilAsync(
        $"bring node {node + 1} up to date",
        async () =>
        {
            long committed = (await ViewAsync(0, cancellationToken)).CommitIndex;
            await Task.Delay(Lag, cancellationToken);
            return (await NodeView.AskAsync(_http, group.Endpoints[node], cancellationToken))?.AppliedIndex >= committed;
        },
        TimeSpan.Zero,
        cancellationToken);

    /// <summary>Snapshots that the node has received, across restarts. No metric counts them, so this reads EngineLog.SnapshotReceived in its log.</summary>
    public int TransfersTo(int node) => Directory.EnumerateFiles(Path.Combine(group.Root, "logs", $"{node + 1}"), "d.log*")
        .SelectMany(File.ReadLines)
        .Count(line => line.Contains("Received a snapshot", StringComparison.Ordinal));

    public async Task VerifyAsync(int node, Ledger ledger, CancellationToken cancellationToken)
    {
        await CatchUpAsync(node, cancellationToken);
        using var client = new StoreClient(group.Endpoints[node]);
        await new BulkLoad(client, ledger).VerifyAsync(cancellationToken);
    }

    public void Dispose() => _http.Dispose();
}
