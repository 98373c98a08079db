using DEngine.Server.Tests.Etcd.Admin;

namespace DEngine.Server.Tests.Processes;

/// <summary>A node's notifications to systemd, and the probes that were written for etcd.</summary>
public sealed class SupervisionTests
{
    [Fact]
    public async Task A_node_reports_that_it_is_ready_when_it_serves_and_that_it_stops()
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 1);
        using ServiceManager manager = new();
        int port = FreePorts.Take(1)[0];
        using RealNode node = Start(cluster, manager.Address, port);
        using GatewayClient monitoring = new($"127.0.0.1:{port}");

        Assert.Equal("READY=1", await manager.NextAsync());

        await Waiting.UntilAsync(async () => (await monitoring.GetAsync("/health")).Code == 200);
        Assert.Equal(200, (await monitoring.GetAsync("/livez?exclude=NOSPACE&serializable=true")).Code);
        Assert.Equal(501, (await monitoring.PostAsync("/v3/kv/range")).Code);
        Assert.Equal(0, await node.TerminateAsync());
        Assert.Equal("STOPPING=1", await manager.NextAsync());
    }

    /// <summary>
    /// A node must report READY without a majority. Otherwise systemd's startup timeout would kill the first node of a new cluster, and a node that
    /// waits for an operator.
    /// </summary>
    [Fact]
    public async Task A_node_without_a_majority_completes_startup_and_is_alive_but_not_healthy()
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 3);
        using ServiceManager manager = new(isAbstract: true);
        int port = FreePorts.Take(1)[0];
        using RealNode node = Start(cluster, manager.Address, port);
        using GatewayClient monitoring = new($"127.0.0.1:{port}");

        Assert.Equal("READY=1", await manager.NextAsync());

        Assert.Equal((200, 503), ((await monitoring.GetAsync("/livez")).Code, (await monitoring.GetAsync("/health")).Code));
    }

    [Fact]
    public async Task An_unreachable_service_manager_causes_only_a_warning()
    {
        using RealCluster cluster = new(RealCluster.Quick, nodes: 1);
        using RealNode node = Start(cluster, Path.Combine(cluster.MakeDataOf(2), "gone"), FreePorts.Take(1)[0]);

        await node.UntilOutputContainsAsync("failed to send READY=1");

        await cluster.PutAsync("key", "value");
        Assert.Equal(0, await node.TerminateAsync());
    }

    private static RealNode Start(RealCluster cluster, string notifySocket, int monitoringPort) => RealNode.Override(
        cluster.Configure(1), ["monitoring.prometheus_enabled=true", $"monitoring.prometheus_port={monitoringPort}"], ("NOTIFY_SOCKET", notifySocket));
}
