using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Workloads;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>Engines that are embedded in <see cref="Worker"/> processes, one in each process.</summary>
internal sealed class EmbeddedProduct(Build build, Api api) : Product
{
    private const string MemFirst = """
        [raft.persistence]
        strategy = "MemFirst"
        flush_policy = { Batch = { threshold = 1000, interval_ms = 100 } }
        """;

    public override string Name => $"embedded {api}";

    public override Api Api => api;

    public override Build Build => build;

    private string Settings => LongTimeouts + api switch
    {
        Api.MemFirst => MemFirst,
        Api.Service => $"[raft.snapshot]\nmax_log_entries_before_snapshot = {Shop.SnapshotInterval}",
        _ => "",
    };

    public override ServerProcess Start(BenchClusterLayout layout, int node) => Worker.Start(
        build.ForCluster(layout.Directory),
        ServerCluster.WriteConfig(layout.Directory, layout.Endpoints, node, Settings),
        layout.Endpoints[node],
        hasShop: api == Api.Service);

    public override async Task<TimeSpan?> PauseTimeAsync(ServerProcess node, CancellationToken cancellationToken) =>
        (await node.AskAsync(new WorkerRequest(), cancellationToken)).PauseTime;

    public override async Task<bool> LeadsAsync(ServerProcess node, CancellationToken cancellationToken) =>
        (await node.AskAsync(new WorkerRequest(), cancellationToken)).Leads;

    public override Task HandOverAsync(ServerProcess leader, ServerProcess first, CancellationToken cancellationToken) =>
        leader.AskAsync(new WorkerRequest(TransferTo: 1), cancellationToken);
}
