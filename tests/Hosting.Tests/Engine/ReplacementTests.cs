using System.Globalization;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Tests, on real files and sockets, a node that has lost its data directory and returns with the same id (Z4).</summary>
public sealed class ReplacementTests
{
    [Fact]
    public async Task A_node_whose_directory_was_wiped_counts_for_nothing_until_it_is_replaced()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await cluster.Any.Client.PutAsync("a", "1");
        EmbeddedEngine leader = cluster.Running.First(engine => engine.IsLeader);
        uint wiped = cluster.Running.First(engine => !engine.IsLeader).NodeId;
        await Assert.ThrowsAsync<InvalidRequestException>(() => leader.ReplaceMemberAsync(wiped));
        await Assert.ThrowsAsync<InvalidRequestException>(() => leader.ReplaceMemberAsync(9));
        await Assert.ThrowsAsync<InvalidRequestException>(() => leader.ReplaceMemberAsync(leader.NodeId));

        await cluster.StopNodeAsync((int)wiped);
        string root = cluster.OptionsOf((int)wiped).Cluster.DbRootDir;
        Directory.Delete(Path.Combine(root, wiped.ToString(CultureInfo.InvariantCulture)), recursive: true);
        EmbeddedEngine back = await cluster.StartNodeAsync((int)wiped);
        await cluster.UntilLoggedAsync("data directory does not match the one recorded in the cluster membership");
        Assert.Equal(0, back.Metrics.AppliedIndex);

        leader = cluster.Running.First(engine => engine.IsLeader);
        await EngineCluster.UntilAsync(async () => await StatusOfAsync(leader, wiped) == "replaced");
        await leader.ReplaceMemberAsync(wiped);
        Assert.Equal("active", await StatusOfAsync(leader, wiped));
        await EngineCluster.UntilAsync(() => back.Metrics.AppliedIndex > 0 && back.Metrics.AppliedIndex >= leader.Metrics.AppliedIndex);

        // The response may have been lost, so a retry succeeds too, even if the node has become the leader since.
        await leader.ReplaceMemberAsync(wiped);
        await leader.TransferLeadershipAsync(wiped);
        await back.ReplaceMemberAsync(wiped);

        // The replaced node's vote counts again, and is needed once the third node stops.
        uint third = cluster.Running.First(engine => engine != leader && engine != back).NodeId;
        await cluster.StopNodeAsync((int)third);
        await back.Client.PutAsync("b", "2").AsTask().WaitAsync(EngineCluster.WaitLimit);
    }

    private static async Task<string> StatusOfAsync(EmbeddedEngine leader, uint node) =>
        (await leader.GetStatusAsync()).Members.Single(member => member.Id == node).Status;
}
