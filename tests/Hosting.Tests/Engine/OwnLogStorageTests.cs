using DEngine.Configuration;
using DEngine.Core.Persistence;
using DEngine.Storage;

namespace DEngine.Hosting.Tests.Engine;

public sealed class OwnLogStorageTests
{
    [Fact]
    public async Task A_cluster_runs_on_the_hosts_logs_through_snapshots_and_restarts()
    {
        MemoryLog[] logs = [new(), new(), new()];
        EngineServices services = new() { LogStorage = node => logs[node.NodeId - 1], RequestTimeout = EngineCluster.WaitLimit };
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, services, options =>
            (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries) = (100, 1));
        await cluster.StopNodeAsync(3);
        await Task.WhenAll(Enumerable.Range(0, 150).Select(i => cluster[1].Client.PutAsync($"key{i}", "value").AsTask()));
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.FirstIndex > 50));
        await cluster[1].Client.PutAsync("last", "only in the logs");

        await cluster.StartNodeAsync(3);
        await cluster.WaitForLeaderAsync();
        await EngineCluster.UntilAsync(() => cluster[3].Metrics.SnapshotIndex > 50);
        for (uint node = 1; node <= 3; node++) await cluster.StopNodeAsync(node);
        for (uint node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        await cluster.WaitForLeaderAsync();

        Assert.Equal("value", (await cluster[3].Client.GetAsync("key0"))?.ValueText);
        Assert.Equal("only in the logs", (await cluster[3].Client.GetAsync("last"))?.ValueText);
        Assert.Empty(Directory.GetFiles(cluster[1].Options.Cluster.DbRootDir, "wal-*", SearchOption.AllDirectories));
    }

    [Fact]
    public async Task A_node_starts_only_with_the_log_that_it_has_written()
    {
        using MemoryLog log = new();
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1, new EngineServices { LogStorage = _ => log });
        await cluster[1].Client.PutAsync("key", "value");
        string directory = Path.Combine(cluster[1].Options.Cluster.DbRootDir, "1");

        await Assert.ThrowsAsync<StorageDamagedException>(() => cluster.StartNodeAsync(1, new EngineServices { LogStorage = _ => new MemoryLog() }));
        Assert.Contains(
            "LogStorage", (await Assert.ThrowsAsync<IOException>(() => cluster.StartNodeAsync(1, new EngineServices()))).Message, StringComparison.Ordinal);
        Assert.Contains("not enough for a backup",
            (await Assert.ThrowsAsync<IOException>(() => EmbeddedEngine.SaveDirectoryAsync(directory, Stream.Null))).Message, StringComparison.Ordinal);

        await cluster.StartNodeAsync(1);
        Assert.Equal("value", (await (await cluster.WaitForLeaderAsync()).Client.GetAsync("key"))?.ValueText);
    }

    [Fact]
    public async Task The_hosts_log_is_rejected_if_a_built_in_log_exists_and_with_MemFirst()
    {
        EngineServices own = new() { LogStorage = _ => new MemoryLog() };
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(1);
        Assert.Contains(
            "already contains a log", (await Assert.ThrowsAsync<IOException>(() => cluster.StartNodeAsync(1, own))).Message, StringComparison.Ordinal);

        ConfigurationException rejected = await Assert.ThrowsAsync<ConfigurationException>(
            () => LoggedCluster.StartAsync(1, own, options => options.Persistence.Strategy = PersistenceStrategy.MemFirst));
        Assert.Contains("DiskFirst", rejected.Message, StringComparison.Ordinal);
    }
}
