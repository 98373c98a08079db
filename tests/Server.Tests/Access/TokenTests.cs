using System.Diagnostics;
using System.Net;
using System.Text.Json;
using DEngine.Server.Tests.Page;
using DEngine.Server.Tests.Processes;
using DEngine.Simulation.Tests.Reporting;

namespace DEngine.Server.Tests.Access;

/// <summary>
/// Tests how long a token lasts. Using a token through etcd's API extends its lifetime, and using it through the HTTP API does not. To tell
/// when one lifetime has elapsed, the tests therefore get a second token, use it only with the HTTP API, and wait until it is rejected.
/// </summary>
[Trait("Size", "Long")]
public sealed class TokenTests : IAsyncLifetime, IDisposable
{
    private const int LifetimeSeconds = 4;

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private EmbeddedTestCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        _cluster = await SteadyCluster.StartAsync(3, new EngineServices().WithEtcdApi(), options => options.Auth.TokenTtlSecs = LifetimeSeconds);
        await SecuredNode.SecureAsync(_cluster[1].Client.Auth);
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task At_etcds_API_a_token_in_use_outlasts_its_lifetime_a_failover_and_a_restart_but_not_its_password()
    {
        uint leader = (await _cluster.WaitForLeaderAsync()).NodeId, first = (leader % 3) + 1, second = (first % 3) + 1;
        string token = await LogInAsync(first);
        await ForALifetimeAsync(() => UseAsync(first, token));

        await WhileAsync(_cluster.StopNodeAsync(first), () => UseAsync(second, token));
        await WhileAsync(_cluster.StartNodeAsync(first), () => UseAsync(second, token));
        await WhileAsync(_cluster[first].WaitReadyAsync(), () => UseAsync(second, token));
        await UseAsync(first, token);

        await _cluster[leader].Client.Auth.ChangePasswordAsync("app", "another");
        foreach (uint node in (uint[])[1, 2, 3]) Assert.Equal(HttpStatusCode.Unauthorized, await RangeAsync(node, token));
    }

    [Fact]
    public async Task An_unused_token_expires_while_its_user_keeps_using_another()
    {
        string left = await LogInAsync(1);
        await ForALifetimeAsync(() => UseAsync(1, left));
        string busy = await LogInAsync(1);

        for (int lifetime = 0; lifetime < 2; lifetime++) await ForALifetimeAsync(() => UseAsync(1, busy));

        foreach (uint node in (uint[])[1, 2, 3]) Assert.Equal(HttpStatusCode.Unauthorized, await RangeAsync(node, left));
    }

    [Fact]
    public async Task A_node_that_is_cut_off_keeps_no_token_alive_and_serves_a_client_that_authenticates_again()
    {
        string token = await LogInAsync(1);
        await _cluster.StopNodeAsync(2);
        await _cluster.StopNodeAsync(3);

        await RealCluster.UntilAsync(async () => await ReadAsync() == HttpStatusCode.Unauthorized);

        token = await LogInAsync(1);
        Assert.Equal(HttpStatusCode.OK, await ReadAsync());

        Task<HttpStatusCode> ReadAsync() => SendAsync(1, HttpMethod.Post, "/v3/kv/range", token, isSerializable: true);
    }

    [BrowserFact]
    public async Task An_open_page_stays_logged_in_until_its_password_changes()
    {
        await using BrowserTab tab = await BrowserTab.OpenAsync($"http://{_cluster.Endpoints[0]}");
        await tab.LogInAsync("app", SecuredNode.PasswordOf("app"));
        await tab.ShowsAsync("#node", "app at node 1");

        for (int lifetime = 0; lifetime < 2; lifetime++) await ForALifetimeAsync(async () => Assert.False(await tab.Page.IsVisibleAsync("#login")));

        await _cluster[1].Client.Auth.ChangePasswordAsync("app", "another");
        await tab.ShowsAsync("#login", "has ended");
    }

    private static async Task WhileAsync(Task running, Func<Task> step)
    {
        for (; !running.IsCompleted; await Task.Delay(50)) await step();
        await running;
    }

    private async Task ForALifetimeAsync(Func<Task> step)
    {
        string fixedEnd = await LogInAsync(1);
        for (var waited =
            Stopwatch.StartNew(); await SendAsync(1, HttpMethod.Get, "/get?key=own/k", fixedEnd) != HttpStatusCode.Unauthorized; await Task.Delay(50))
        {
            Assert.True(waited.Elapsed < RealCluster.WaitLimit, "a token of the HTTP API does not end");
            await step();
        }

        await step();
    }

    private async Task UseAsync(uint node, string token) => Assert.Equal(HttpStatusCode.OK, await RangeAsync(node, token));

    private Task<HttpStatusCode> RangeAsync(uint node, string token) => SendAsync(node, HttpMethod.Post, "/v3/kv/range", token);

    private async Task<HttpStatusCode> SendAsync(uint node, HttpMethod method, string path, string token, bool isSerializable = false)
    {
        using HttpRequestMessage request = new(method, UrlOf(node, path));
        if (method == HttpMethod.Post) request.Content = JsonContent.Create(new { key = JsonCalls.Base64("own/k"), serializable = isSerializable });
        request.Headers.TryAddWithoutValidation("Authorization", token);
        using HttpResponseMessage response = await _http.SendAsync(request);
        return response.StatusCode;
    }

    private async Task<string> LogInAsync(uint node)
    {
        using HttpResponseMessage response =
            await _http.PostAsJsonAsync(UrlOf(node, "/v3/auth/authenticate"), new { name = "app", password = SecuredNode.PasswordOf("app") });
        return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString()!;
    }

    private Uri UrlOf(uint node, string path) => new($"http://{_cluster.Endpoints[(int)node - 1]}{path}");
}
