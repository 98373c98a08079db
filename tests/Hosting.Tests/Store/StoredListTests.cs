using DEngine.Configuration;
using DEngine.Core.Service;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;
using DEngine.Network.Answers;
using DEngine.Network.Service;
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
            () => StoredPage.Of(restored.Parts.Store.Service, new RangeQuery(KeyRange.All, new RangeOptions { Revision = asked }), new AnswerRoom(1 << 20)));
    }

    /// <summary>A native frame is made again for each piece that a slow client takes, and has to be the same each time.</summary>
    [Theory]
    [InlineData(StateMachineKind.Paged)]
    [InlineData(StateMachineKind.Memory)]
    [InlineData(StateMachineKind.Faster)]
    public async Task A_native_answer_that_is_under_way_outlasts_a_compaction(StateMachineKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Storage.StateMachine = kind);
        (IKeyValueClient store, StoreService service) = (cluster.Any.Client, cluster.Any.Parts.Store.Service);
        string[] values = [new('a', 100_000), new('b', 100_000), new('c', 100_000)];
        foreach (string value in values) await store.PutAsync(value[..1], value);
        var query = new StoreQuery.Ranges([new RangeQuery(KeyRange.All, RangeOptions.Default)]);
        var room = new AnswerRoom(16 << 20);
        var range = RereadableAnswer.Of(service, room, service.Read(Caller.Trusted, StoreRequest.Of(query)).Answer!, query);
        var get = RereadableAnswer.Of(service, room, (await store.GetAsync("a"))!.Value);
        Assert.True(range.TryOpen() && get.TryOpen());

        await store.PutAsync("a", "new");
        await store.DeleteAsync("b");
        await store.CompactAsync(await store.PutAsync("ab", "new"));
        await store.PutAsync("later", "1");

        Assert.Equal(values, range.Read().Pages[0].Entries.Select(entry => entry.ValueText));
        Assert.Equal(values[0], get.Read().Pages[0].Entries[0].ValueText);
        range.Release();
        get.Release();
        Assert.False(service.Store!.Views.HasRevocable);
    }
}
