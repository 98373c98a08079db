using System.Globalization;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;

namespace DEngine.Hosting.Tests.Releases;

/// <summary>The history, leases and users that each release since 0.2.0 has stored are loaded completely (tests/golden/README.md).</summary>
public sealed class GoldenStoreTests
{
    public static TheoryData<string> Sets => [.. GoldenSet.Names.Where(name => !name.StartsWith("0.1.0", StringComparison.Ordinal))];

    public static TheoryData<string> PagedSets => [.. GoldenSet.Names.Where(GoldenSet.IsPaged)];

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_killed_node_keeps_its_history_leases_and_users_through_an_upgrade_a_snapshot_and_a_restart(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1, options =>
        {
            GoldenSet.Configure(options, name, isStateOnFaster: GoldenSet.IsFaster(name));
            options.Snapshot.MaxLogEntriesBeforeSnapshot = 60;
        });
        golden.MoveTo(cluster, "store", 1);
        EmbeddedEngine engine = await StartAsync(cluster);

        // The node that wrote this data was killed before this key expired, so the key must expire now.
        await EngineCluster.UntilAsync(async () => await engine.Client.GetAsync("expiring") is null);
        long last = await AssertIntactAsync(golden, cluster);
        IEnumerable<KeyEventType> events = await engine.Client.WatchAsync(KeyRange.Prefix("expiring"), new() { FromRevision = last })
            .SelectMany(batch => batch.Events).Select(change => change.Type).Take(2).ToArrayAsync().AsTask().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal([KeyEventType.Put, KeyEventType.Delete], events);

        Assert.Equal($"{FeatureLevel.Newest}", await engine.UpgradeAsync());
        long upgraded = await engine.Client.PutAsync("new", "value");
        await Task.WhenAll(Enumerable.Range(0, 70).Select(_ => engine.Client.PutAsync("new", "again").AsTask()));
        await EngineCluster.UntilAsync(async () => (await engine.GetStatusAsync()).SnapshotIndex > upgraded);
        await cluster.StopNodeAsync(1);
        await StartAsync(cluster);
        await AssertIntactAsync(golden, cluster);
    }

    /// <summary>
    /// Checks the log message, because a node that could not read its newest checkpoint might reach the same state from an older one and the log.
    /// </summary>
    [Theory]
    [MemberData(nameof(PagedSets))]
    public async Task A_node_with_pages_starts_from_its_newest_checkpoint(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1, options => GoldenSet.Configure(options, name, isStateOnFaster: false));
        long newest = golden.NewestCheckpointOf("store/1");
        golden.MoveTo(cluster, "store", 1);
        EmbeddedEngine engine = await StartAsync(cluster);

        await cluster.UntilLoggedAsync($"snapshot up to {newest},");
        await EngineCluster.UntilAsync(async () => await engine.Client.GetAsync("expiring") is null);
        await AssertIntactAsync(golden, cluster);
        Assert.False(engine.Metrics.WasDamaged);
    }

    [Theory]
    [MemberData(nameof(Sets))]
    public async Task A_backup_contains_the_history_leases_and_users(string name)
    {
        using var golden = new GoldenSet(name);
        await using var cluster = new EngineCluster(1, options => GoldenSet.Configure(options, name, isStateOnFaster: !GoldenSet.IsFaster(name)));
        using (FileStream backup = File.OpenRead(golden.PathOf("store.snap")))
            await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await StartAsync(cluster);
        await AssertIntactAsync(golden, cluster);
    }

    private static async Task<EmbeddedEngine> StartAsync(EngineCluster cluster)
    {
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        return engine;
    }

    /// <returns>The last revision that was recorded.</returns>
    private static async Task<long> AssertIntactAsync(GoldenSet golden, EngineCluster cluster)
    {
        string[] recorded = await File.ReadAllLinesAsync(golden.PathOf("store.txt"));
        long[] revisions = [.. recorded[0].Split(' ')[1..].Select(number => long.Parse(number, CultureInfo.InvariantCulture))];
        await using DEngineClient root = Connect(cluster, "root"), stranger = Connect(cluster, null), deleted = Connect(cluster, "gone");
        Assert.Equal(recorded, await StoreDescription.OfAsync(root, revisions[0], revisions[1]).ToArrayAsync().AsTask().WaitAsync(EngineCluster.WaitLimit));
        await Assert.ThrowsAsync<RevisionCompactedException>(() => root.GetAtAsync("all/counter", revisions[0] - 1).AsTask());

        await Assert.ThrowsAsync<UnauthenticatedException>(() => stranger.GetAsync("all/counter").AsTask());
        await Assert.ThrowsAsync<UnauthenticatedException>(() => deleted.GetAsync("all/counter").AsTask());

        // The first user is in the node's snapshot, and the second is in its log.
        foreach (string user in (string[])["early", "late"])
        {
            await using DEngineClient client = Connect(cluster, user);
            Assert.Equal("late-2", (await client.GetAsync("all/counter"))?.ValueText);
            await client.PutAsync($"{user}/new", "allowed");
            await Assert.ThrowsAsync<PermissionDeniedException>(() => client.PutAsync("all/counter", "refused").AsTask());
        }

        return revisions[1];
    }

    private static DEngineClient Connect(EngineCluster cluster, string? user) => new(new()
    {
        Endpoints = [cluster.EndpointOf(1)],
        RequestTimeout = EngineCluster.WaitLimit,
        User = user,
        Password = user is null ? null : $"{user}-password",
    });
}
