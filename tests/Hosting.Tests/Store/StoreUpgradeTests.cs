using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Store;

public sealed class StoreUpgradeTests
{
    [Fact]
    public async Task History_begins_where_the_level_of_the_first_release_is_raised()
    {
        await using var cluster = new EngineCluster(1, options => options.Store.MaxBytes = 100) { KnownLevel = FeatureLevel.First };
        IKeyValueClient store = (await cluster.StartNodeAsync(1)).Client;
        long old = await store.PutAsync("a", "old");

        // The quota needs level 0.2.
        await store.PutAsync("large", new string('x', 200));
        long last = (await store.DeleteAsync("large")).Revision;
        await cluster.StopNodeAsync(1);
        cluster.KnownLevel = FeatureLevel.Newest;
        store = (await cluster.StartNodeAsync(1)).Client;
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);

        TxnResult changed = await store.CommitAsync(Txn.If(Txn.Revision("a").Is(old)).Then(Txn.Put("a", "new")));
        await store.PutAsync("b", "1", TimeSpan.FromMilliseconds(100));
        long begin = (await Assert.ThrowsAsync<RevisionCompactedException>(() => store.GetAtAsync("a", last).AsTask())).CompactRevision;
        Assert.InRange(begin, last + 1, changed.Revision - 1);
        Assert.Equal("old", (await store.GetAtAsync("a", begin))?.ValueText);
        List<WatchBatch> batches = await store.WatchAsync(KeyRange.All, new() { FromRevision = begin, WithPrevious = true }, timeout.Token)
            .Take(3).ToListAsync();
        Assert.Equal(
            ["Put a old", "Put b ", "Delete b 1"],
            batches.SelectMany(batch => batch.Events).Select(change => $"{change.Type} {change.Entry.KeyText} {change.Previous?.ValueText}"));
        await Assert.ThrowsAsync<StorageFullException>(() => store.PutAsync("large", new string('x', 200)).AsTask());
    }
}
