namespace DEngine.Hosting.Tests.Engine;

public sealed class ThreeNodesTests
{
    [Fact]
    public async Task Acknowledged_writes_survive_a_stopped_leader_and_a_restart_of_all_nodes()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => cluster.Any.Client.PutAsync($"a{i:00}", "1").AsTask()));

        EmbeddedEngine leader = await cluster.LeaderAsync();
        await cluster.StopNodeAsync((int)leader.NodeId);
        await Task.WhenAll(Enumerable.Range(0, 50).Select(i => cluster.Any.Client.PutAsync($"b{i:00}", "2").AsTask()));
        Assert.NotEqual(leader.NodeId, (await cluster.LeaderAsync()).NodeId);

        foreach (int node in cluster.Running.Select(engine => (int)engine.NodeId).ToArray()) await cluster.StopNodeAsync(node);
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
            ScanPage page = await engine.Client.ScanAsync("");
            Assert.Equal(100, page.Entries.Count);
            Assert.False(page.More);
        }
    }
}
