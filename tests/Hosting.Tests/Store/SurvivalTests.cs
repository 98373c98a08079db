using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>History, leases and the quota outlive the process that has them in memory.</summary>
public sealed class SurvivalTests
{
    private const long Quota = 10_000;

    public static TheoryData<StateMachineKind> Stores => [StateMachineKind.Memory, StateMachineKind.Faster];

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task History_leases_and_the_quota_survive_a_restart(StateMachineKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => Configure(options, kind));
        Written written = await WriteAsync(cluster.Any);
        await DropLogAsync(cluster.Any, written.Expiring);
        long inLog = await cluster.Any.Client.PutAsync("a", "in the log");
        await cluster.StopNodeAsync(1);

        EmbeddedEngine again = await cluster.StartNodeAsync(1);
        await AssertKeptAsync(again, written);
        Assert.Equal("in the log", (await again.Client.GetAtAsync("a", inLog))?.ValueText);
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task History_leases_and_the_quota_are_transferred_by_a_snapshot(StateMachineKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options => Configure(options, kind));
        EmbeddedEngine leader = await cluster.LeaderAsync();
        int downNode = (int)cluster.Running.First(engine => engine != leader).NodeId;
        await cluster.StopNodeAsync(downNode);
        Written written = await WriteAsync(leader);
        foreach (EmbeddedEngine engine in cluster.Running) await DropLogAsync(engine, written.Expiring);

        EmbeddedEngine back = await cluster.StartNodeAsync(downNode);
        await cluster.UntilLoggedAsync("Received a snapshot");
        long last = await AssertKeptAsync(back, written);
        await EngineCluster.UntilAsync(() => back.Metrics.ConfirmedDigestIndex >= last);
    }

    [Theory]
    [InlineData(StateMachineKind.Memory, StateMachineKind.Faster)]
    [InlineData(StateMachineKind.Faster, StateMachineKind.Memory)]
    public async Task History_leases_and_the_quota_are_restored_from_a_backup(StateMachineKind saving, StateMachineKind restoring)
    {
        using var backup = new MemoryStream();
        Written written;
        await using (EngineCluster before = await EngineCluster.StartAsync(1, options => Configure(options, saving)))
        {
            written = await WriteAsync(before.Any);
            await before.Any.WriteSnapshotAsync(backup);
        }

        await using var cluster = new EngineCluster(1, options => Configure(options, restoring));
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await AssertKeptAsync(await cluster.StartNodeAsync(1), written);
    }

    private static void Configure(DEngineOptions options, StateMachineKind kind)
    {
        options.Storage = new StorageOptions { StateMachine = kind, FasterMemoryBytes = 4 << 20, FasterIndexBytes = 4 << 10 };
        (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries) = (20, 0);
        options.Store.MaxBytes = Quota;
    }

    private static async Task<Written> WriteAsync(EmbeddedEngine engine)
    {
        IKeyValueClient store = engine.Client;
        await EngineCluster.UntilAsync(async () => (await engine.GetStatusAsync()).Store.QuotaBytes == Quota);
        long compacted = await store.PutAsync("a", "forgotten");
        long kept = await store.PutAsync("a", "old");
        await store.CommitAsync(Txn.Do(Txn.Put("a", "new"), Txn.Put("a/gone", "once")));
        await store.DeleteAsync("a/gone");
        await store.CompactAsync(kept);
        LeaseInfo lease = await store.GrantLeaseAsync(TimeSpan.FromHours(1));
        await store.PutAsync("held", "x", new PutOptions { Lease = lease.Id });
        return new Written(compacted, kept, lease.Id, await store.PutAsync("expiring", "x", TimeSpan.FromSeconds(1.5)));
    }

    /// <summary>Writes until the entry is only in the node's snapshot, and no longer in its log.</summary>
    private static Task DropLogAsync(EmbeddedEngine engine, long index) => EngineCluster.UntilAsync(async () =>
    {
        await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => engine.Client.PutAsync("filler", "x").AsTask()));
        return engine.Metrics.FirstIndex > index;
    });

    /// <returns>The revision of this method's last write.</returns>
    private static async Task<long> AssertKeptAsync(EmbeddedEngine engine, Written written)
    {
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        IKeyValueClient store = engine.Client;
        Assert.Equal("old", (await store.GetAtAsync("a", written.Kept))?.ValueText);
        Assert.Equal(
            written.Kept, (await Assert.ThrowsAsync<RevisionCompactedException>(() => store.GetAtAsync("a", written.Compacted).AsTask())).CompactRevision);
        Assert.Equal(["Put a", "Put a, Put a/gone", "Delete a/gone"], await EventsAsync(store, KeyRange.Prefix("a"), written.Kept, 3));
        Assert.Equal(["Put expiring", "Delete expiring"], await EventsAsync(store, "expiring", written.Expiring, 2));
        Assert.Null(await store.GetAsync("expiring"));

        await Assert.ThrowsAsync<StorageFullException>(() => store.PutAsync("large", new string('x', (int)Quota)).AsTask());
        LeaseInfo lease = Assert.Single(await store.ListLeasesAsync().ToListAsync());
        Assert.Equal((written.Lease, TimeSpan.FromHours(1), 1), (lease.Id, lease.TimeToLive, lease.KeyCount));
        Assert.InRange(lease.Remaining, TimeSpan.FromMinutes(50), TimeSpan.FromHours(1) - TimeSpan.FromSeconds(1));
        Assert.True(await store.RevokeLeaseAsync(lease.Id));
        Assert.Null(await store.GetAsync("held"));
        return await store.PutAsync("last", "x");
    }

    private static async Task<IEnumerable<string>> EventsAsync(IKeyValueClient store, KeyRange keys, long from, int revisions)
    {
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        List<WatchBatch> batches = await store.WatchAsync(keys, new() { FromRevision = from }, timeout.Token).Take(revisions).ToListAsync();
        return batches.Select(batch => string.Join(", ", batch.Events.Select(change => $"{change.Type} {change.Entry.KeyText}")));
    }

    private sealed record Written(long Compacted, long Kept, long Lease, long Expiring);
}
