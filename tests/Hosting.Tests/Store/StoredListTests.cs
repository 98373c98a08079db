using DEngine.Configuration;
using DEngine.Core.Service;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;
using DEngine.Network.Responses;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Hosting.Tests.Store;

public sealed class StoredListTests
{
    private static readonly StoreRequest All = StoreRequest.Of(new StoreQuery.Ranges([new RangeQuery(KeyRange.All, RangeOptions.Default)]));

    /// <summary>A follower may install its leader's state while it sends a long response.</summary>
    [Fact]
    public async Task A_state_from_a_snapshot_does_not_return_the_remains_of_a_compacted_revision_as_complete()
    {
        await using EmbeddedTestCluster cluster =
            await LoggedCluster.StartAsync(1, configure: static options => options.Snapshot.MaxLogEntriesBeforeSnapshot = 1);
        IKeyValueClient store = cluster[1].Client;
        await store.PutAsync("a", "1");
        long asked = await store.PutAsync("b", "1");
        await store.DeleteAsync("a");
        await store.CompactAsync(await store.PutAsync("c", "1"));
        long last = await store.PutAsync("c", "2");
        await EngineCluster.UntilAsync(async () => (await cluster[1].GetStatusAsync()).SnapshotIndex >= last);
        await cluster.StopNodeAsync(1);
        EmbeddedEngine restored = await cluster.StartNodeAsync(1);

        using ResponseScope scope = new(restored.Parts.Store.Service, new ResponseMemoryPool(1 << 20));
        Assert.Throws<NotReadyException>(
            StoredPage.Of(scope, new UnreadPage(new RangeQuery(KeyRange.All, new RangeOptions { Revision = asked }), Count: 1, Bytes: 0))!.ReadAll);
    }

    /// <summary>
    /// A native response frame is encoded again for each part that a slow client receives, so it must have the same content each time.
    /// </summary>
    [Theory]
    [InlineData(StateMachineKind.Paged)]
    [InlineData(StateMachineKind.Memory)]
    [InlineData(StateMachineKind.Faster)]
    public async Task A_response_shows_the_state_at_its_query_whatever_is_compacted_before_it_is_sent(StateMachineKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Storage.StateMachine = kind);
        (IKeyValueClient store, StoreService service) = (cluster.Any.Client, cluster.Any.Parts.Store.Service);
        string[] values = [new('a', 100_000), new('b', 100_000), new('c', 100_000)];
        foreach (string value in values) await store.PutAsync(value[..1], value);
        var pool = new ResponseMemoryPool(16 << 20);
        (ResponseScope ofRange, ResponseScope ofGet) = (new(service, pool), new(service, pool));
        StoredPage range = StoredPage.Of(ofRange, service.Read(Caller.Trusted, All, ofRange).Response!.Pages[0].Unread)!;
        StoredPage get = StoredPage.Of(ofGet, service.Read(Caller.Trusted, StoreRequest.Get("a"u8.ToArray()), ofGet).Response!.Pages[0].Unread)!;

        await store.PutAsync("a", "new");
        await store.DeleteAsync("b");
        await store.CompactAsync(await store.PutAsync("ab", "new"));
        await store.PutAsync("later", "1");

        Assert.Equal(values, range.ReadAll().Select(entry => entry.ValueText));
        Assert.Equal(values, range.ReadAll().Select(entry => entry.ValueText));
        Assert.Equal(values[0], Assert.Single(get.ReadAll()).ValueText);
        ofRange.Dispose();
        ofGet.Dispose();
        Assert.False(service.Store!.Views.HasRevocable);
    }

    [Fact]
    public async Task Unsent_responses_hold_only_the_memory_that_the_pool_lends_and_later_responses_are_sent_from_the_store()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await cluster.Any.Client.PutAsync("a", new string('a', 30_000));
        (StoreService service, ResponseMemoryPool pool) = (cluster.Any.Parts.Store.Service, new(bytesMax: 400_000));
        ResponseScope[] scopes = [.. Enumerable.Range(0, 5).Select(_ => new ResponseScope(service, pool))];

        RangeResult[] pages = [.. scopes.Select(scope => service.Read(Caller.Trusted, All, scope).Response!.Pages[0])];

        Assert.Equal([1, 1, 1, 0, 0], pages.Select(page => page.Entries.Count));
        Assert.Equal(30_000, StoredPage.Of(scopes[4], pages[4].Unread)!.ReadAll()[0].Value.Length);
        Array.ForEach(scopes, scope => scope.Dispose());
        Assert.Equal((0, false), (pool.Lender.Held, service.Store!.Views.HasRevocable));
    }
}
