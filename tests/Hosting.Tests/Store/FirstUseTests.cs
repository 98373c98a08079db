using DEngine.Hosting.Tests.Engine;
using static DEngine.Txn;

namespace DEngine.Hosting.Tests.Store;

public sealed class FirstUseTests
{
    [Fact]
    public async Task A_follower_serves_a_transaction_its_history_an_expiry_and_their_events()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        IKeyValueClient store = cluster.Running.First(engine => engine != leader).Client;
        long stocked = await store.PutAsync("stock", "3");

        TxnResult sold = await store.CommitAsync(
            If(Value("stock").Is("3"), Absent("order/7")).Then(Get("stock"), Put("stock", "2"), Put("order/7", "book"), Get("stock")).Else(Get("stock")));
        await store.PutAsync("session", "x", TimeSpan.FromMilliseconds(100));

        Assert.Equal((true, "3", "2"), (sold.Succeeded, sold.Responses[0].Entry?.ValueText, sold.Responses[3].Entry?.ValueText));
        Assert.Equal("3", (await store.GetAtAsync("stock", stocked))?.ValueText);
        using var patience = new CancellationTokenSource(EngineCluster.Patience);
        List<WatchBatch> batches = await store.WatchAsync(KeyRange.All, new() { FromRevision = 1 }, patience.Token).Take(4).ToListAsync();
        Assert.Equal(
            ["Put stock", "Put stock, Put order/7", "Put session", "Delete session"],
            batches.Select(batch => string.Join(", ", batch.Events.Select(change => $"{change.Type} {change.Entry.KeyText}"))));
        Assert.Empty(await store.ListLeasesAsync().ToListAsync());
    }
}
