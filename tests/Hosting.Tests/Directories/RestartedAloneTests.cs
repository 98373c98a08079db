using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Directories;

/// <summary>After a restart, the last remaining node still serves the state that it served before, and can be backed up (R8).</summary>
public sealed class RestartedAloneTests
{
    [Fact]
    public async Task A_node_that_restarts_without_a_majority_serves_the_state_that_it_served_before()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        for (int i = 0; i < 20; i++) await leader.Client.PutAsync("k", $"{i}");
        int last = (int)cluster.Running.First(engine => !engine.IsLeader).NodeId;
        await Waiting.UntilAsync(async () => await ReadEventualAsync(cluster.Engines[last - 1]!) == "19");
        for (int node = 1; node <= 3; node++)
        {
            if (node != last) await cluster.StopNodeAsync(node);
        }

        await cluster.StopNodeAsync(last);
        EmbeddedEngine alone = await cluster.StartNodeAsync(last);
        Assert.Equal("19", await ReadEventualAsync(alone));
        using var backup = new MemoryStream();
        Assert.True(await alone.WriteSnapshotAsync(backup, ReadConsistency.Eventual) >= 20);
    }

    [Fact]
    public async Task A_node_without_any_state_rejects_a_backup_request()
    {
        await using var cluster = new EngineCluster(3) { RequestTimeout = TimeSpan.FromMilliseconds(200) };
        EmbeddedEngine alone = await cluster.StartNodeAsync(1);
        using var backup = new MemoryStream();
        var rejected = await Assert.ThrowsAsync<NoLeaderException>(() => alone.WriteSnapshotAsync(backup, ReadConsistency.Eventual));
        Assert.Contains("The first startup of a cluster requires every voter", rejected.Message, StringComparison.Ordinal);
        Assert.Equal(0, backup.Length);
    }

    [Fact]
    public async Task A_wiped_node_serves_no_eventual_read_until_it_has_been_replaced()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await leader.Client.PutAsync("k", "v");
        int node = (int)cluster.Running.First(engine => !engine.IsLeader).NodeId;
        await cluster.StopNodeAsync(node);
        Directory.Delete(cluster.DirectoryOf(node), recursive: true);
        EmbeddedEngine wiped = await cluster.StartNodeAsync(node);

        var rejected = await Assert.ThrowsAsync<NotReadyException>(() => ReadEventualAsync(wiped));
        Assert.Contains($"dengine replace {node}", rejected.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<NotReadyException>(() => wiped.Client.ScanAsync("", consistency: ReadConsistency.Eventual).AsTask());
        await Assert.ThrowsAsync<NotReadyException>(() => wiped.WriteSnapshotAsync(Stream.Null, ReadConsistency.Eventual));

        await leader.ReplaceMemberAsync((uint)node);
        await wiped.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal("v", await ReadEventualAsync(wiped));
    }

    private static async Task<string?> ReadEventualAsync(EmbeddedEngine engine) => (await engine.Client.GetAsync("k", ReadConsistency.Eventual))?.ValueText;
}
