using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>dotNext's Raft, with one <see cref="DotNextNode"/> in each process.</summary>
internal sealed class DotNextProduct(Build today) : Product
{
    public override string Name => "embedded dotNext";

    public override Api Api => Api.DotNext;

    /// <summary>Always false. dotNext derives its heartbeat interval from its election timeout, so that timeout has to stay short.</summary>
    public override bool SurvivesSuspension => false;

    public override ServerProcess Start(BenchClusterLayout layout, int node) =>
        Worker.Start(today, [DotNextNode.Command, Path.Combine(layout.Directory, $"n{node}"), layout.Endpoints[node], .. layout.Endpoints],
            isNode: true, layout.Endpoints[node]);

    public override async Task<bool> LeadsAsync(ServerProcess node, CancellationToken cancellationToken) =>
        (await node.AskAsync(new WorkerRequest(), cancellationToken)).Leads;

    /// <summary>Makes the leader resign, which is all that dotNext supports. Any node may become the next leader.</summary>
    public override Task HandOverAsync(ServerProcess leader, ServerProcess first, CancellationToken cancellationToken) =>
        leader.AskAsync(new WorkerRequest(TransferTo: 1), cancellationToken);
}
