using DEngine.Configuration;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Nodes whose log and state are on FASTER.</summary>
public sealed class FasterStorageTests
{
    private const int Keys = 300;

    [Fact]
    public async Task A_single_node_serves_reads_and_writes_and_keeps_its_data_across_a_restart()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, OnFaster);
        IKeyValueClient client = cluster.Any.Client;
        await client.PutAsync("a", "1");
        await client.PutAsync("b", "");
        Assert.True((await client.CompareAndSwapAsync("a", "1", "2")).Succeeded);
        Assert.False((await client.CompareAndSwapAsync("a", "1", "3")).Succeeded);
        Assert.True((await client.DeleteAsync("b")).Succeeded);
        Assert.Null(await client.GetAsync("b"));

        await cluster.StopNodeAsync(1);
        await Assert.ThrowsAsync<NotReadyException>(async () => await client.GetAsync("a"));
        await Assert.ThrowsAsync<NotReadyException>(async () => await client.GetAsync("a", ReadConsistency.Eventual));
        await Assert.ThrowsAsync<NotReadyException>(async () => await client.ScanAsync("", consistency: ReadConsistency.Eventual));
        EmbeddedEngine again = await cluster.StartNodeAsync(1);
        await again.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal(["a=2"], (await again.Client.ScanAsync("")).Entries.Select(entry => $"{entry.KeyText}={entry.ValueText}"));
        Assert.Contains(cluster.Loggers.LinesOf("DEngine.Engine"), line => line.Contains("log on FASTER in ", StringComparison.Ordinal)
            && line.Contains("state on FASTER", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Three_nodes_fail_over_and_one_that_was_down_gets_a_snapshot()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options =>
        {
            OnFaster(options);
            options.Snapshot.MaxLogEntriesBeforeSnapshot = 50;
            options.Snapshot.RetainedLogEntries = 10;
            options.Snapshot.ChunkSizeBytes = 1024;
        });
        int downNode = (int)(await cluster.LeaderAsync()).NodeId;
        await cluster.StopNodeAsync(downNode);
        await PutAsync(cluster, "first");
        await PutAsync(cluster, "second");
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await Waiting.UntilAsync(() => leader.Metrics is { SnapshotIndex: > Keys, FirstIndex: > Keys / 2 });

        EmbeddedEngine back = await cluster.StartNodeAsync(downNode);
        await Waiting.UntilAsync(() => back.Metrics.AppliedIndex >= leader.Metrics.AppliedIndex);
        ScanPage page = await back.Client.ScanAsync("", limit: Keys + 1, consistency: ReadConsistency.Eventual);
        Assert.Equal(Keys, page.Entries.Count);
        Assert.All(page.Entries, entry => Assert.Equal("second", entry.ValueText));
    }

    /// <summary>Both write byte-identical snapshots, so a cluster can switch its state machines one node at a time.</summary>
    [Theory]
    [InlineData(StateMachineKind.Memory, StateMachineKind.Faster)]
    [InlineData(StateMachineKind.Faster, StateMachineKind.Memory)]
    public async Task A_node_may_restart_with_the_other_state_machine(StateMachineKind before, StateMachineKind after)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options =>
        {
            options.Storage.StateMachine = before;
            options.Snapshot.MaxLogEntriesBeforeSnapshot = 100;
            options.Snapshot.RetainedLogEntries = 0;
        });
        await PutAsync(cluster, "kept");
        await Waiting.UntilAsync(() => cluster.Any.Metrics.FirstIndex > 1);
        await cluster.StopNodeAsync(1);
        EmbeddedEngine again = await cluster.StartNodeAsync(1, options => options.Storage.StateMachine = after);
        await again.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal(Keys, (await again.Client.ScanAsync("", limit: Keys + 1)).Entries.Count);
    }

    [Theory]
    [InlineData(LogStorageKind.Wal, LogStorageKind.Faster, "a write-ahead log")]
    [InlineData(LogStorageKind.Faster, LogStorageKind.Wal, "a log on FASTER")]
    public async Task A_directory_with_a_log_of_the_other_kind_is_rejected_and_left_unchanged(LogStorageKind before, LogStorageKind after, string found)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Storage.Log = before);
        await cluster.Any.Client.PutAsync("a", "1");
        await cluster.StopNodeAsync(1);
        IOException rejected = await Assert.ThrowsAsync<IOException>(() => cluster.StartNodeAsync(1, options => options.Storage.Log = after));
        Assert.Contains(found, rejected.Message, StringComparison.Ordinal);
        Assert.Contains("set storage.log", rejected.Message, StringComparison.Ordinal);

        EmbeddedEngine again = await cluster.StartNodeAsync(1);
        await again.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal("1", (await again.Client.GetAsync("a"))?.ValueText);
    }

    [Fact]
    public async Task A_corrupt_log_is_rejected_with_a_reason()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, OnFaster);
        await PutAsync(cluster, "value");
        await cluster.StopNodeAsync(1);
        string segment = Directory.GetFiles(Path.Combine(cluster.OptionsOf(1).Cluster.DbRootDir, "1"), "faster-log.*.seg").Single();
        using (FileStream file = File.Open(segment, FileMode.Open))
        {
            file.Position = 5000;
            file.Write(new byte[512]);
        }

        StorageDamagedException corrupted = await Assert.ThrowsAsync<StorageDamagedException>(() => cluster.StartNodeAsync(1));
        Assert.Contains("address", corrupted.Message, StringComparison.Ordinal);
        Assert.Contains("dengine replace N", corrupted.Message, StringComparison.Ordinal);
    }

    private static void OnFaster(DEngineOptions options) =>
        options.Storage = new StorageOptions { Log = LogStorageKind.Faster, StateMachine = StateMachineKind.Faster };

    private static async Task PutAsync(EngineCluster cluster, string value) =>
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => cluster.Any.Client.PutAsync($"key{i:000}", value).AsTask()))
            .WaitAsync(EngineCluster.WaitLimit);
}
