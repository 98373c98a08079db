using System.Text.Json;

namespace DEngine.Server.Tests.Access;

/// <summary>Three nodes with a service and with authentication enabled. The user app may use all keys, but initially not the service.</summary>
public sealed class ServiceCallerTests : IAsyncLifetime, IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly string _folder = Directory.CreateTempSubdirectory("dengine-audit").FullName;
    private EmbeddedTestCluster _cluster = null!;

    private StoreAuth Auth => _cluster[1].Client.Auth;

    public async Task InitializeAsync()
    {
        var services = new EngineServices { StateMachines = { ["shop"] = () => new Shop() }, RequestTimeout = Waiting.Limit };
        _cluster = await LoggedCluster.StartAsync(3, services.WithHttpApi(), options => options.Auth.AuditLogPath = AuditLogOf(options.Cluster.NodeId));
        await SecuredNode.SecureAsync(Auth);
        await Auth.GrantPermissionAsync("app", KeyRange.All, KeyAccess.ReadWrite);
        using HttpResponseMessage login =
            await _http.PostAsJsonAsync($"http://{_cluster.Endpoints[0]}/login", new { user = "app", password = SecuredNode.PasswordOf("app") });
        _http.DefaultRequestHeaders.Add("Authorization", (await login.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString());
    }

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Each_kind_of_access_needs_its_own_permission_at_every_node_through_the_native_and_HTTP_APIs()
    {
        await _cluster[1].Service("shop").SendAsync(new Shop.Buy("tea", Paper: 1));
        await AssertOutcomesAsync("denied, denied, denied");

        await Auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Commands, "buy");
        await Auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Queries, nameof(Shop.Catalogue));
        await AssertOutcomesAsync("app, denied, denied");

        await Auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Events, nameof(Shop.Wrapped));
        await AssertOutcomesAsync("app, denied, Wrapped");

        // The command is tried first, at nodes that may not have heard of the revocation yet.
        await Auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Queries | ServiceAccess.Events);
        await Auth.RevokeServicePermissionAsync("app", "shop", "Buy");
        int sold = await _cluster[1].Service("shop").QueryAsync(new Shop.Takings());
        await AssertOutcomesAsync("denied, 1, Bought");
        Assert.Equal(sold, await _cluster[1].Service("shop").QueryAsync(new Shop.Takings()));
    }

    [Fact]
    public async Task A_reader_fails_when_its_permission_is_revoked_and_gets_no_later_event()
    {
        await Auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Events);
        await _cluster[1].Service("shop").SendAsync(new Shop.Buy("tea"));
        await using DEngineClient app = Connect(_cluster.Endpoints[1]);
        await using IAsyncEnumerator<ServiceEvent> events = app.Service("shop").ReadEventsAsync().GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync());
        Task<bool> next = events.MoveNextAsync().AsTask();

        await Auth.RevokeServicePermissionAsync("app", "shop");
        await _cluster[1].Service("shop").SendAsync(new Shop.Buy("secret"));

        await Assert.ThrowsAsync<PermissionDeniedException>(() => next.WaitAsync(Waiting.Limit));
    }

    [Fact]
    public async Task A_reader_has_lost_nothing_if_it_may_read_none_of_the_dropped_events()
    {
        await Auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Events, nameof(Shop.Wrapped));
        IServiceClient local = _cluster[1].Service("shop");

        // Each purchase emits two events of this size, which the reader may not see.
        for (int i = 0; i < 36; i++) await local.SendAsync(new Shop.Buy(new string('x', 250_000)));
        await local.SendAsync(new Shop.Buy("tea", Paper: 1));
        await Assert.ThrowsAsync<EventsLostException>(async () => await local.ReadEventsAsync().FirstAsync());
        await using DEngineClient app = Connect(_cluster.Endpoints[1]);
        Assert.Equal(nameof(Shop.Wrapped), (await app.Service("shop").ReadEventsAsync().FirstAsync()).Name);

        await Auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Events);
        await Assert.ThrowsAsync<EventsLostException>(async () => await app.Service("shop").ReadEventsAsync().FirstAsync());
    }

    [Fact]
    public async Task A_rejection_and_the_audit_log_name_the_service_and_the_message()
    {
        await Auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Queries, nameof(Shop.CountOf));
        await using (DEngineClient app = Connect(_cluster.Endpoints[0]))
        {
            PermissionDeniedException rejection =
                await Assert.ThrowsAsync<PermissionDeniedException>(() => app.Service("shop").SendAsync(new Shop.Buy("secret")).AsTask());
            Assert.Contains("""the user "app" do not allow the command "Buy" of the service "shop".""", rejection.Message, StringComparison.Ordinal);
        }

        await _cluster.StopNodeAsync(1);
        string audit = (await File.ReadAllTextAsync(AuditLogOf(1))).Replace('"', '\'');
        Assert.Contains("'operation':'grant_service_permission','role':'app','service':'shop','message':'CountOf','access':'queries','outcome':'ok'",
            audit, StringComparison.Ordinal);
        Assert.Contains("'operation':'service_command','service':'shop','message':'Buy','outcome':'permission_denied'", audit, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", audit, StringComparison.Ordinal);
    }

    private static DEngineClient Connect(string endpoint) => new(new DEngineClientOptions
    {
        Endpoints = [endpoint],
        DiscoversMembers = false,
        RequestTimeout = Waiting.Limit,
        User = "app",
        Password = SecuredNode.PasswordOf("app"),
    });

    private static async Task<string> OutcomeOfAsync(Func<Task<object?>> request)
    {
        try
        {
            return $"{await request()}";
        }
        catch (PermissionDeniedException)
        {
            return "denied";
        }
    }

    private string AuditLogOf(uint node) => Path.Combine(_folder, $"{node}.log");

    /// <param name="expected">The buyer that a command's handler has seen, the result of a query, and the name of the first event.</param>
    private async Task AssertOutcomesAsync(string expected)
    {
        foreach (string endpoint in _cluster.Endpoints)
        {
            await using DEngineClient app = Connect(endpoint);
            IServiceClient shop = app.Service("shop");
            Assert.Equal(expected, string.Join(", ",
                await OutcomeOfAsync(async () => (await shop.SendAsync(new Shop.Buy("jam"))).Buyer),
                await OutcomeOfAsync(async () => await shop.QueryAsync(new Shop.CountOf("tea"))),
                await OutcomeOfAsync(async () => (await shop.ReadEventsAsync().FirstAsync()).Name)));
            Assert.Equal(expected, string.Join(", ",
                await AskAsync(endpoint, "Buy", new { item = "jam" }, reply => reply.GetProperty("buyer")),
                await AskAsync(endpoint, "CountOf", new { item = "tea" }, count => count),
                await AskAsync(endpoint, "events", body: null, page => page.GetProperty("events")[0].GetProperty("name"))));
        }
    }

    private async Task<string> AskAsync(string endpoint, string path, object? body, Func<JsonElement, JsonElement> partOf)
    {
        Uri url = new($"http://{endpoint}/machines/shop/{path}");
        using HttpResponseMessage response = await (body is null ? _http.GetAsync(url) : _http.PostAsJsonAsync(url, body));
        return (int)response.StatusCode == 403
            ? "denied"
            : partOf(await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>()).ToString();
    }
}
