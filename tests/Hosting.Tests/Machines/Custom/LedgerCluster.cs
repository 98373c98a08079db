using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Machines.Custom;

internal static class LedgerCluster
{
    public const int SnapshotEntries = 20;

    public static async Task<EngineCluster> StartAsync(int nodes, Func<Ledger> create, int snapshotEntries = SnapshotEntries)
    {
        var cluster = new EngineCluster(
            nodes, options => (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries) = (snapshotEntries, 0))
        {
            StateMachines = { ["ledger"] = create },
            RequestTimeout = EngineCluster.WaitLimit,
        };
        for (int node = 1; node <= nodes; node++) await cluster.StartNodeAsync(node);
        return cluster;
    }

    public static async Task AddAsync(this EmbeddedEngine engine, int records, int bytes = 10)
    {
        for (int i = 0; i < records; i++) await engine.StateMachine<Ledger>().ProposeBytesAsync(BitConverter.GetBytes(bytes));
    }

    public static async Task<int> CountAsync(this EmbeddedEngine engine) =>
        await engine.StateMachine<Ledger>().ReadAsync(Consistency.Linearizable, ledger => ledger.IntactCount);

    /// <summary>Writes to the store until the node has a snapshot of everything that it has applied so far.</summary>
    public static async Task SaveAsync(this EmbeddedEngine engine)
    {
        long index = await engine.Client.PutAsync("key", "first");
        await EngineCluster.UntilAsync(async () => await engine.Client.PutAsync("key", "more") > 0 && engine.Metrics.SnapshotIndex >= index);
    }

    public static async Task<EmbeddedEngine> RestartAsync(this EngineCluster cluster, int node)
    {
        await cluster.StopNodeAsync(node);
        return await cluster.StartNodeAsync(node);
    }
}
