namespace DEngine.Extensions.Tests;

/// <summary>
/// One node that requires authentication. Its remote client may write only under "app/", so every test shows that such a role suffices.
/// </summary>
[CollectionDefinition(nameof(SharedNode))]
public sealed class SharedNode : IAsyncLifetime, ICollectionFixture<SharedNode>
{
    private EmbeddedTestCluster _cluster = null!;

    public IKeyValueClient Embedded => _cluster[1].Client;

    public string Address => _cluster.Endpoints[0];

    public DEngineClient Remote { get; private set; } = null!;

    public async Task InitializeAsync()
    {
        // Several of the contracts are synchronous, and block threads of the pool.
        ThreadPool.SetMinThreads(16, 16);
        _cluster = await LoggedCluster.StartAsync(nodes: 1, new EngineServices().WithHttpApi());
        StoreAuth auth = Embedded.Auth;
        await Task.WhenAll(auth.AddUserAsync("root", "root-password"), auth.AddUserAsync("app", "app-password"), auth.AddRoleAsync("app"));
        await auth.GrantRoleAsync("root", "root");
        await auth.GrantRoleAsync("app", "app");
        await auth.GrantPermissionAsync("app", KeyRange.Prefix("app/"), KeyAccess.ReadWrite);
        await auth.GrantPermissionAsync("app", KeyRange.Prefix("read-only/"), KeyAccess.Read);
        await auth.EnableAsync();
        Remote = DEngineClient.Connect($"{Address},user=app,password=app-password,requestTimeout=30s");
    }

    public async Task DisposeAsync()
    {
        await Remote.DisposeAsync();
        await _cluster.DisposeAsync();
    }
}
