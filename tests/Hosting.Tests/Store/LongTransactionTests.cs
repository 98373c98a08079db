using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

public sealed class LongTransactionTests
{
    private static readonly Txn Long = Txn.Do(Enumerable.Range(0, 1000).Select(key => Txn.Put($"{key}", new string('v', 100))));

    [Theory]
    [InlineData(StateMachineKind.Paged)]
    [InlineData(StateMachineKind.Memory)]
    public async Task A_long_transaction_is_kept_intact_by_a_node_whose_limit_is_lowered_again(StateMachineKind kind)
    {
        int operationsMax = 1000;
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, configure: options =>
            (options.Limits.MaxTxnOps, options.Storage.StateMachine, options.Snapshot.MaxLogEntriesBeforeSnapshot) = (operationsMax, kind, 1));
        long revision = (await cluster[1].Client.CommitAsync(Long)).Revision;
        await EngineCluster.UntilAsync(
            async () => await cluster[1].Client.PutAsync("other", "") > 0 && (await cluster[1].GetStatusAsync()).SnapshotIndex >= revision);
        await cluster.StopNodeAsync(1);
        operationsMax = 128;

        IKeyValueClient store = (await cluster.StartNodeAsync(1)).Client;

        RangeResult kept = await store.GetRangeAsync(KeyRange.Between("0", ":"));
        Assert.Equal(Enumerable.Repeat(revision, 1000), kept.Entries.Select(entry => entry.Revision));
        Assert.Contains(
            "max_txn_ops", (await Assert.ThrowsAsync<InvalidRequestException>(async () => await store.CommitAsync(Long))).Message, StringComparison.Ordinal);
    }
}
