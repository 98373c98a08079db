using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Answers;
using DEngine.Protocol.KeyValue;

namespace DEngine.Hosting.Tests.Store;

public sealed class StoredListTests
{
    /// <summary>A follower may take over its leader's state between a query and the measuring of its long answer.</summary>
    [Fact]
    public async Task A_state_from_a_snapshot_does_not_pass_what_is_left_of_a_compacted_revision_for_the_whole()
    {
        await using EmbeddedTestCluster cluster = await EmbeddedTestCluster.StartAsync(1, configure: static options => options.Snapshot.MaxLogEntriesBeforeSnapshot = 1);
        IKeyValueClient store = cluster[1].Client;
        await store.PutAsync("a", "1");
        long asked = await store.PutAsync("b", "1");
        await store.DeleteAsync("a");
        await store.CompactAsync(await store.PutAsync("c", "1"));
        long last = await store.PutAsync("c", "2");
        await EngineCluster.UntilAsync(async () => (await cluster[1].GetStatusAsync()).SnapshotIndex >= last);
        await cluster.StopNodeAsync(1);
        EmbeddedEngine restored = await cluster.StartNodeAsync(1);

        Assert.Throws<RevisionCompactedException>(
            () => StoredPage.Of(restored.Service, new RangeQuery(KeyRange.All, new RangeOptions { Revision = asked }), new AnswerRoom(1 << 20)));
    }
}
