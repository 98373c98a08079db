using System.Text.Json;

namespace DEngine.Server.Tests.Etcd.Admin;

public sealed class MemberListTests
{
    [Fact]
    public async Task Every_node_lists_the_address_that_each_member_advertises_even_while_that_member_is_down()
    {
        int[] ports = FreePorts.Take(3);
        string?[] settings = [$"127.0.0.1:{ports[0]}", null, $"127.0.0.1:{ports[1]}"];
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(
            3, new EngineServices().WithEtcdApi(), options => options.Cluster.AdvertiseAddress = settings[options.Cluster.NodeId - 1]);
        string[] advertised = [$"http://{settings[0]}", $"http://{cluster.Endpoints[1]}", $"http://{settings[2]}"];

        foreach (string endpoint in cluster.Endpoints)
        {
            await Waiting.UntilAsync(async () => (await ListAsync(endpoint, "clientURLs")).SequenceEqual(advertised));
            Assert.Equal(cluster.Endpoints.Select(address => $"http://{address}"), await ListAsync(endpoint, "peerURLs"));
        }

        await cluster.StopNodeAsync(3);
        Assert.Equal(advertised, await ListAsync(cluster.Endpoints[0], "clientURLs"));

        // The node advertises another address when it returns.
        settings[2] = $"127.0.0.1:{ports[2]}";
        await cluster.StartNodeAsync(3);
        await Waiting.UntilAsync(async () => (await ListAsync(cluster.Endpoints[0], "clientURLs"))[2] == $"http://{settings[2]}");
    }

    private static async Task<string[]> ListAsync(string endpoint, string field)
    {
        using GatewayClient gateway = new(endpoint);
        JsonElement members = (await gateway.CallAsync("cluster/member/list")).GetProperty("members");
        return [.. members.EnumerateArray().Select(member => Assert.Single(member.GetProperty(field).EnumerateArray()).GetString()!)];
    }
}
