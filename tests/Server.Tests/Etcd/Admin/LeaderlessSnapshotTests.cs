using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Etcd.Admin;

[Trait("Size", "Long")]
public sealed class LeaderlessSnapshotTests
{
    private const string Warning = "the etcd snapshot contains only its local state";

    [Fact]
    public async Task A_snapshot_falls_back_to_local_state_only_when_the_node_has_no_leader_and_that_is_logged()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 2);
        using GatewayClient etcd = new(cluster.Addresses[0]);
        Assert.Contains("\"blob\"", (await etcd.PostAsync("/v3/maintenance/snapshot")).Body, StringComparison.Ordinal);
        Assert.False(cluster.HasLogged(1, Warning));

        await cluster[2].KillAsync();
        await RealCluster.UntilAsync(async () => (await cluster.ViewOfAsync(1)).GetProperty("leader").ValueKind == System.Text.Json.JsonValueKind.Null);

        Assert.Contains("\"blob\"", (await etcd.PostAsync("/v3/maintenance/snapshot")).Body, StringComparison.Ordinal);
        await cluster.UntilLoggedAsync(1, Warning);
    }
}
