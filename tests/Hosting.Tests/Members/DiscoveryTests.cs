using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Tests;

namespace DEngine.Hosting.Tests.Members;

public sealed class DiscoveryTests
{
    [Fact]
    public async Task A_client_fails_over_to_a_discovered_member_but_not_to_another_cluster_at_that_address()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await using var client = new DEngineClient(new() { Endpoints = [cluster.EndpointOf(1)], RequestTimeout = EngineCluster.WaitLimit });
        await client.PutAsync("a", "1");
        await cluster.StopNodeAsync(1);
        Assert.Equal("1", (await client.GetAsync("a"))?.ValueText);

        await cluster.StopNodeAsync(2);
        await cluster.StopNodeAsync(3);
        await using EngineCluster other = await EngineCluster.StartAsync(1, options => options.Cluster.InitialCluster[0].Address = cluster.EndpointOf(2));
        using var toOther = new LoopbackProxy(other.PortOf(1), ownPort: cluster.PortOf(2));
        using var enough = new CancellationTokenSource();
        Task read = client.GetAsync("a", null, enough.Token).AsTask();

        // A client that reconnects has rejected its previous connection.
        await Waiting.UntilAsync(() => toOther.Pipes.Count >= 3 || read.IsCompleted);
        await enough.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => read);
    }
}
