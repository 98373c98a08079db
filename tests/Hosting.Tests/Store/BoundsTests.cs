using System.Diagnostics.Metrics;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>The settings of <c>[store]</c> are enforced, and operators can see the store's size.</summary>
public sealed class BoundsTests
{
    [Fact]
    public async Task The_leaders_quota_rejects_the_same_writes_on_every_replica_and_allows_deletions()
    {
        await using var cluster = new EngineCluster(3);
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node, options => options.Store.MaxBytes = 1000 + options.Cluster.NodeId);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        IKeyValueClient store = cluster.Running.First(engine => engine != leader).Client;
        await EngineCluster.UntilAsync(async () => (await leader.GetStatusAsync()).Store.QuotaBytes > 0);

        string value = new('x', 299);
        Exception?[] outcomes = await Task.WhenAll("abcdef".Select(key => Record.ExceptionAsync(() => store.PutAsync($"{key}", value).AsTask())));
        Assert.Equal([ErrorCodes.StorageFull, ErrorCodes.StorageFull, ErrorCodes.StorageFull],
            outcomes.OfType<StorageFullException>().Select(full => full.Code));
        await Assert.ThrowsAsync<StorageFullException>(() => store.PutIfAbsentAsync("g", value).AsTask());
        await Assert.ThrowsAsync<StorageFullException>(() => store.CommitAsync(Txn.Do(Txn.Put("g", "small"), Txn.Put("h", value))).AsTask());
        await cluster.UntilLoggedAsync("would exceed store.max_bytes");

        Assert.True((await store.DeleteAsync((await store.ScanAsync("")).Entries[0].KeyText)).Succeeded);
        long last = await store.PutAsync("i", value);
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            await EngineCluster.UntilAsync(() => engine.Metrics.ConfirmedDigestIndex >= last);
            Assert.Equal((3, 900), (await engine.GetStatusAsync()).Store is var status ? (status.Keys, status.LiveBytes) : default);
        }
    }

    [Fact]
    public async Task A_store_above_a_lowered_quota_can_be_emptied()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        foreach (char key in "abc") await cluster.Any.Client.PutAsync($"{key}", new string('x', 299));
        await cluster.StopNodeAsync(1);
        EmbeddedEngine engine = await cluster.StartNodeAsync(1, options => options.Store.MaxBytes = 100);
        await EngineCluster.UntilAsync(async () => (await engine.GetStatusAsync()).Store.QuotaBytes == 100);

        await Assert.ThrowsAsync<StorageFullException>(() => engine.Client.PutAsync("d", "1").AsTask());
        Assert.True((await engine.Client.DeleteAsync("a")).Succeeded);
        Assert.Equal(2, (await engine.Client.DeleteRangeAsync(KeyRange.All)).Deleted);
        await engine.Client.PutAsync("d", "1");
    }

    [Theory]
    [InlineData(20_000, 0)]
    [InlineData(0, 20)]
    public async Task History_is_compacted_to_its_bound_and_the_newest_stays_readable(long bytes, long revisions)
    {
        await using EngineCluster cluster =
            await EngineCluster.StartAsync(1, options => (options.Store.KeepBytes, options.Store.KeepRevisions) = (bytes, revisions));
        IKeyValueClient store = cluster.Any.Client;
        long[] written = [.. (await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => store.PutAsync("key", new string('x', 1000)).AsTask()))).Order()];

        await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStatusAsync()).Store is var status
            && (bytes > 0 ? status.HistoryBytes <= bytes : status.CompactRevision > written[^21]));
        await Assert.ThrowsAsync<RevisionCompactedException>(() => store.GetAtAsync("key", written[^21]).AsTask());
        Assert.Equal(written[^15], (await store.GetAtAsync("key", written[^15]))?.Revision);
    }

    [Fact]
    public async Task Status_and_metrics_show_the_store()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Store.MaxBytes = 5000);
        EmbeddedEngine engine = cluster.Any;
        long first = await engine.Client.PutAsync("a", "1");
        await engine.Client.PutAsync("a", "22");
        await engine.Client.CompactAsync(first);
        long last = await engine.Client.PutAsync("b", "333", TimeSpan.FromHours(1));
        await EngineCluster.UntilAsync(async () => (await engine.GetStatusAsync()).Store.QuotaBytes > 0);

        KeyValueStoreStatus status = (await engine.GetStatusAsync()).Store;
        Assert.Equal(new() { Revision = last, CompactRevision = first, Keys = 2, LiveBytes = 7, QuotaBytes = 5000, Leases = 1 },
            status with { HistoryBytes = 0 });
        Assert.InRange(status.HistoryBytes, 1, 1000);
        string[] names = ["revision", "compact_revision", "keys", "live_bytes", "history_bytes", "quota_bytes", "leases"];
        await EngineCluster.UntilAsync(() => names.Select(name => Measure(engine, name)).SequenceEqual([last, first, 2, 7, status.HistoryBytes, 5000, 1]));

        await using (IAsyncEnumerator<WatchBatch> watch = engine.Client.WatchAsync("b", new() { FromRevision = last }).GetAsyncEnumerator())
        {
            Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(EngineCluster.WaitLimit));
            Assert.Equal(1, Measure(engine, "watches"));
        }

        await EngineCluster.UntilAsync(() => Measure(engine, "watches") == 0);
    }

    private static long Measure(EmbeddedEngine engine, string name)
    {
        long measured = -1;
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, _) =>
        {
            if (instrument.Meter == engine.Metrics.Meter && instrument.Name == $"dengine_store_{name}") listener.EnableMeasurementEvents(instrument);
        };
        listener.SetMeasurementEventCallback<long>((_, value, _, _) => measured = value);
        listener.Start();
        listener.RecordObservableInstruments();
        return measured;
    }
}
