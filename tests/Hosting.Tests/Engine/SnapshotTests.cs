using DEngine.Configuration;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Engine;

public sealed class SnapshotTests
{
    private const int Keys = 400;

    [Fact]
    public async Task A_node_that_was_down_longer_than_the_log_reaches_gets_a_snapshot()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options =>
        {
            options.Snapshot.MaxLogEntriesBeforeSnapshot = 50;
            options.Snapshot.RetainedLogEntries = 10;
            options.Snapshot.ChunkSizeBytes = 1024;
            options.Storage.StateMachine = StateMachineKind.Memory;
        });
        int downNode = (int)cluster.Running.First(engine => !engine.IsLeader).NodeId;
        await cluster.StopNodeAsync(downNode);
        await PutAsync(cluster, "first");
        await PutAsync(cluster, "second");
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await Waiting.UntilAsync(() => leader.Metrics is { SnapshotIndex: > Keys, FirstIndex: > Keys / 2 });

        EmbeddedEngine back = await cluster.StartNodeAsync(downNode);
        await Waiting.UntilAsync(() => back.Metrics.AppliedIndex >= leader.Metrics.AppliedIndex);
        await cluster.UntilLoggedAsync("Received a snapshot");
        ScanPage page = await back.Client.ScanAsync("", limit: Keys + 1, consistency: ReadConsistency.Eventual);
        Assert.Equal(Keys, page.Entries.Count);
        Assert.All(page.Entries, entry => Assert.Equal("second", entry.ValueText));
    }

    [Fact]
    public async Task A_restart_begins_at_the_snapshot_and_loses_nothing()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options =>
        {
            options.Snapshot.MaxLogEntriesBeforeSnapshot = 100;
            options.Snapshot.RetainedLogEntries = 0;
        });
        await PutAsync(cluster, "kept");
        await Waiting.UntilAsync(() => cluster.Any.Metrics.FirstIndex > 1);
        await cluster.StopNodeAsync(1);
        EmbeddedEngine again = await cluster.StartNodeAsync(1);
        await again.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.True(again.Metrics.FirstIndex > 1 && again.Metrics.SnapshotBytes > 0);
        Assert.Equal(Keys, (await again.Client.ScanAsync("", limit: Keys + 1)).Entries.Count);
        await again.Client.PutAsync("one more", "1");
    }

    private static async Task PutAsync(EngineCluster cluster, string value) =>
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => cluster.Any.Client.PutAsync($"key{i:000}", value).AsTask()))
            .WaitAsync(EngineCluster.WaitLimit);
}
