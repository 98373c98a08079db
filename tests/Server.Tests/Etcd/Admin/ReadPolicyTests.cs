using DEngine.Configuration;

namespace DEngine.Server.Tests.Etcd.Admin;

public sealed class ReadPolicyTests
{
    [Fact]
    public async Task A_node_that_is_fixed_to_eventual_reads_answers_only_serializable_ranges_without_a_majority()
    {
        await using EmbeddedTestCluster cluster = await EmbeddedTestCluster.StartAsync(
            2,
            new EngineServices { RequestTimeout = TimeSpan.FromSeconds(3) }.WithEtcdApi(),
            options => (options.ReadConsistency.DefaultPolicy, options.ReadConsistency.AllowClientOverride) = (ReadPolicy.EventualConsistency, false));
        using GatewayClient client = new(cluster.Endpoints[0]);
        _ = await client.CallAsync("kv/range", "{'key':'AQ=='}");

        await cluster[2].StopAsync();

        Assert.Equal(503, (await client.PostAsync("/v3/kv/range", "{'key':'AQ=='}")).Code);
        _ = await client.CallAsync("kv/range", "{'key':'AQ==','serializable':true}");
    }
}
