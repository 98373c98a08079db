using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Systems;

namespace DEngine.Bench.Large;

/// <summary>
/// An operator's actions on the nodes of a group, and the operator's view of them. Nodes are numbered from 0, and the first one is the leader.
/// </summary>
internal sealed class OperatedCluster(ServerProduct product, NodeGroup group, StepTable steps, string label) : IDisposable
{
    /// <summary>A follower counts as caught up when it lags by no more than this time. Under steady writes, it never catches up completely.</summary>
    private static readonly TimeSpan Lag = TimeSpan.FromMilliseconds(200);

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(10) };
    private readonly HashSet<ServerProcess> _watched = [];

    /// <summary>The options for a command that is sent to the leader. The default timeout is too short for gigabytes.</summary>
    public string[] AtLeader => ["--endpoints", group.Endpoints[0], "--timeout", $"{group.StartupTimeout.TotalSeconds}"];

    public string DataOf(int node) => Path.Combine(group.Root, "db", $"{node + 1}");

    /// <summary>Starts the nodes that are not running.</summary>
    public Task StartAsync(CancellationToken cancellationToken)
    {
        group.Launch();
        foreach ((int node, ServerProcess process) in group.Nodes.Index())
        {
            if (_watched.Add(process)) steps.Watch($"{label} {node + 1}", process);
        }

        return LargeStoreClient.StartAndReadAsync(group, cancellationToken);
    }

    /// <summary>Runs <c>dengine</c> under the nodes' heap limit.</summary>
    public async Task CommandAsync(string name, string[] arguments, CancellationToken cancellationToken)
    {
        using var command = new ServerProcess(product.Command(group.Root, [.. name.Split(' '), .. arguments]), $"`dengine {name}`");
        steps.Watch(name, command);
        await command.WaitForSuccessAsync(cancellationToken);
    }

    public async Task<NodeView> ViewAsync(int node, CancellationToken cancellationToken) =>
        await NodeView.AskAsync(_http, group.Endpoints[node], cancellationToken) ?? throw new IOException($"Node {node + 1} does not respond to GET /cluster.");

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

    /// <summary>
    /// Returns the number of snapshots that the node has received, across restarts. No metric counts them, so this searches the node's log files for
    /// EngineLog.SnapshotReceived.
    /// </summary>
    public int TransfersTo(int node) => Directory.EnumerateFiles(Path.Combine(group.Root, "logs", $"{node + 1}"), "d.log*")
        .SelectMany(File.ReadLines)
        .Count(line => line.Contains("Received a snapshot", StringComparison.Ordinal));

    public async Task VerifyAsync(int node, WrittenKeys ledger, CancellationToken cancellationToken)
    {
        await CatchUpAsync(node, cancellationToken);
        using var client = new LargeStoreClient(group.Endpoints[node]);
        await new BulkLoad(client, ledger).VerifyAsync(cancellationToken);
    }

    public void Dispose() => _http.Dispose();
}
