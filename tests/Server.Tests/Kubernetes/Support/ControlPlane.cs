using DEngine.Server.Tests.Etcd.Support;

namespace DEngine.Server.Tests.Kubernetes.Support;

/// <summary>An API server on three nodes, which the tests of a class share.</summary>
public class ControlPlane : IAsyncLifetime
{
    private ApiServer? _server;

    public ControlPlane() => Nodes = new StoreNodes(Credentials);

    internal Credentials Credentials { get; } = new();

    internal StoreNodes Nodes { get; }

    internal ApiServer Server => _server!;

    protected virtual IEnumerable<string> Flags => [];

    public async Task InitializeAsync()
    {
        // xUnit creates a fixture for skipped tests too.
        if (Programs.Find(ApiServer.Program) is null) return;
        await Nodes.StartAsync(StoreNodes.All);
        _server = await ApiServer.StartAsync(Credentials, Nodes.Urls, [.. Flags]);
    }

    public Task DisposeAsync()
    {
        _server?.Dispose();
        Nodes.Dispose();
        Credentials.Dispose();
        return Task.CompletedTask;
    }
}

/// <summary>A control plane in which Events last seconds instead of an hour, and history seconds instead of five minutes.</summary>
public sealed class ForgetfulControlPlane : ControlPlane
{
    internal const int EventSeconds = 3;

    protected override IEnumerable<string> Flags => [$"--event-ttl={EventSeconds}s", "--etcd-compaction-interval=3s"];
}
