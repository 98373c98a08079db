using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Store;

public sealed class StoreUpgradeTests
{
    [Fact]
    public async Task New_features_wait_for_the_upgrade_without_writing_anything_and_history_begins_there()
    {
        await using var cluster = new EngineCluster(1, options => options.Store.MaxBytes = 100) { KnownLevel = FeatureLevel.First };
        long old = await (await cluster.StartNodeAsync(1)).Client.PutAsync("a", "old");
        await cluster.StopNodeAsync(1);
        cluster.KnownLevel = FeatureLevel.Second;
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        IKeyValueClient store = engine.Client;

        // The quota also needs level 0.2, because a member with an older release would accept the write.
        await store.PutAsync("large", new string('x', 200));
        long last = (await store.DeleteAsync("large")).Revision;
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        Func<Task>[] features =
        [
            () => store.CommitAsync(Txn.Do(Txn.Put("b", "1"))).AsTask(),
            () => store.PutAsync("b", "1", TimeSpan.FromHours(1)).AsTask(),
            () => store.DeleteRangeAsync(KeyRange.All).AsTask(),
            () => store.GetAtAsync("a", old).AsTask(),
            () => store.CompactAsync(old).AsTask(),
            () => store.GrantLeaseAsync(TimeSpan.FromHours(1)).AsTask(),
            () => store.RenewLeaseAsync(1).AsTask(),
            () => store.RevokeLeaseAsync(1).AsTask(),
            () => store.GetLeaseAsync(1).AsTask(),
            () => store.ListLeasesAsync().ToListAsync().AsTask(),
            () => store.WatchAsync(KeyRange.All, null, timeout.Token).FirstAsync().AsTask(),
        ];
        foreach (Func<Task> feature in features) Assert.Equal(ErrorCodes.UpgradeRequired, (await Assert.ThrowsAsync<InvalidRequestException>(feature)).Code);
        Assert.Equal("old", Assert.Single((await store.GetRangeAsync(KeyRange.All)).Entries).ValueText);
        Assert.Equal(("0.1", last), await engine.GetStatusAsync() is var status ? (status.FeatureLevel, status.LastIndex) : default);

        Assert.Equal("0.2", await engine.UpgradeAsync());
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
