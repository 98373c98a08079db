using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Directories;

/// <summary>Node 1 has formed a cluster by itself. Then its file lists nodes 2 and 3, which are another cluster.</summary>
public sealed class OtherClusterTests
{
    /// <summary>The others do not know node 1. They reject it as a non-member, but still report which cluster they belong to.</summary>
    [Fact]
    public async Task A_node_of_another_cluster_serves_nothing_until_one_of_the_others_has_been_wiped()
    {
        await using var cluster = new EngineCluster(3);
        await FormBothAsync(cluster, others: [.. cluster.OptionsOf(2).Cluster.InitialCluster.Where(member => member.Id != 1)]);
        EmbeddedEngine own = await cluster.StartNodeAsync(1);
        await UntilStandingAsync(own, "other_cluster");
        Readiness readiness = await own.GetReadinessAsync();
        Assert.Contains("dengine replace 1", readiness.Reason, StringComparison.Ordinal);
        NotReadyException rejected = await Assert.ThrowsAsync<NotReadyException>(() => own.Client.PutAsync("a", "2").AsTask());
        Assert.Equal(readiness.Reason, rejected.Message);
        await EngineCluster.UntilAsync(() => !own.IsLeader);

        await cluster.StopNodeAsync(3);
        Assert.Equal("other_cluster", (await own.GetStatusAsync()).MembershipState);
        Directory.Delete(Path.Combine(cluster.OptionsOf(3).Cluster.DbRootDir, "3"), recursive: true);
        await cluster.StartNodeAsync(3);
        await own.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal("1", (await own.Client.GetAsync("a"))?.ValueText);
    }

    [Fact]
    public async Task A_node_learns_of_the_other_cluster_even_if_it_cannot_connect_to_it()
    {
        await using var cluster = new EngineCluster(3);
        List<ClusterMember> others = [.. cluster.OptionsOf(2).Cluster.InitialCluster];
        others[0] = new ClusterMember { Id = 1, Address = others[0].Address, Role = MemberRole.Learner };
        await FormBothAsync(cluster, others);
        EmbeddedEngine own = await cluster.StartNodeAsync(1, options => options.Cluster.InitialCluster =
            [others[0], new ClusterMember { Id = 2, Address = "127.0.0.1:1" }, new ClusterMember { Id = 3, Address = "127.0.0.1:2" }]);
        await UntilStandingAsync(own, "other_cluster");
    }

    private static async Task FormBothAsync(EngineCluster cluster, List<ClusterMember> others)
    {
        EmbeddedEngine alone = await cluster.StartNodeAsync(1, options => options.Cluster.InitialCluster = [options.Cluster.InitialCluster[0]]);
        await alone.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await alone.Client.PutAsync("a", "1");
        await cluster.StopNodeAsync(1);
        foreach (int node in (int[])[2, 3]) await cluster.StartNodeAsync(node, options => options.Cluster.InitialCluster = others);
        foreach (int node in (int[])[2, 3]) await cluster.Engines[node - 1]!.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
    }

    private static Task UntilStandingAsync(EmbeddedEngine engine, string standing) =>
        Waiting.UntilAsync(async () => (await engine.GetStatusAsync()).MembershipState == standing);
}
