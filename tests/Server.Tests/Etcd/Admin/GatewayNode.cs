namespace DEngine.Server.Tests.Etcd.Admin;

/// <summary>One embedded node with etcd's API, shared by the tests of a class.</summary>
public sealed class GatewayNode : IAsyncLifetime
{
    private EmbeddedTestCluster _cluster = null!;

    public EmbeddedEngine Engine => _cluster[1];

    public string Address => _cluster.Endpoints[0];

    internal GatewayClient Gateway { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        _cluster = await GatewayClient.StartClusterAsync(1);
        Gateway = new GatewayClient(Address);
    }

    public async Task DisposeAsync()
    {
        Gateway.Dispose();
        await _cluster.DisposeAsync();
    }
}
