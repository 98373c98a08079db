using DEngine.Bench.Cluster;

namespace DEngine.Bench.Etcd.Systems;

/// <summary>dotNext's Raft, one <see cref="DotNextNode"/> to a process.</summary>
internal sealed class DotNextProduct(Build today) : Product
{
    public override string Name => "embedded dotNext";

    public override Api Api => Api.DotNext;

    /// <summary>Its heartbeats follow from its election timeout, which therefore stays short.</summary>
    public override bool SurvivesSuspension => false;

    public override ServerProcess Start(ClusterLayout layout, int node) =>
        Worker.Start(today, [DotNextNode.Command, Path.Combine(layout.Directory, $"n{node}"), layout.Endpoints[node], .. layout.Endpoints], isNode: true, layout.Endpoints[node]);

    public override async Task<bool> LeadsAsync(ServerProcess node, CancellationToken cancellationToken) => (await node.AskAsync(new Order(), cancellationToken)).Leads;

    /// <summary>Its leader can only resign, and any node may follow.</summary>
    public override Task HandOverAsync(ServerProcess leader, ServerProcess first, CancellationToken cancellationToken) => leader.AskAsync(new Order(TransferTo: 1), cancellationToken);
}
