using System.Text.Json;
using DEngine.Server.Tests.Access;

namespace DEngine.Server.Tests.Http;

/// <summary>A service as a caller in another language sees it.</summary>
public sealed class ServiceApiTests : IAsyncLifetime, IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private EmbeddedTestCluster _cluster = null!;

    public async Task InitializeAsync()
    {
        var services = new EngineServices { StateMachines = { ["shop"] = () => new Shop() }, RequestTimeout = Waiting.Limit };
        _cluster = await LoggedCluster.StartAsync(1, services.WithHttpApi(), options => options.Limits.MaxValueBytes = 4096);
        _http.BaseAddress = new Uri($"http://{_cluster.Endpoints[0]}");
    }

    public async Task DisposeAsync() => await _cluster.DisposeAsync();

    public void Dispose() => _http.Dispose();

    [Fact]
    public async Task Commands_and_queries_use_plain_JSON_and_an_idempotency_key_makes_a_retry_safe()
    {
        Assert.Equal("200 {'number':1,'buyer':null}", await SendAsync("shop/Buy", "{'item':'tea'}", key: "order 7"));
        Assert.Equal("200 {'number':1,'buyer':null}", await SendAsync("shop/buy", "{ 'paper':0, 'Item':'tea' }", key: "order 7"));
        Assert.Equal(new Shop.Receipt(1), await _cluster[1].Service("shop").SendAsync(new Shop.Buy("tea"), "order 7"));
        Assert.Equal("200 1", await SendAsync("shop/CountOf?consistency=lease", "{'item':'tea'}"));
        Assert.StartsWith("400 {'error':'invalid_request'", await SendAsync("shop/Buy", "{'item':'jam'}", key: "order 7"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_quoted_idempotency_key_is_the_same_key_and_its_reuse_reports_that_the_first_command_was_applied()
    {
        Assert.Equal("200 {'number':1,'buyer':null}", await SendAsync("shop/Buy", "{'item':'tea'}", key: "\"order-7\""));
        Assert.Equal("200 {'number':1,'buyer':null}", await SendAsync("shop/Buy", "{'item':'tea'}", key: "order-7"));
        string rejection = await SendAsync("shop/Buy", "{'item':'jam'}", key: "order-7");
        Assert.Contains("first command was applied", rejection, StringComparison.Ordinal);
        Assert.DoesNotContain("Nothing was", rejection, StringComparison.OrdinalIgnoreCase);
        Assert.DoesNotContain("was not executed", rejection, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Bad_requests_fail_with_their_cause_and_do_not_change_the_state()
    {
        await SendAsync("shop/Buy", "{'item':'tea'}");
        (string Path, string? Body, string Start, string Cause)[] mistakes =
        [
            ("bank/Buy", "{}", "404 {'error':'not_found'", "does not expose a service"),
            ("shop/Restock", "{}", "404 {'error':'not_found'", "[Buy, CountOf, Catalogue]"),
            ("shop/Bought", "{}", "404 {'error':'not_found'", "no such message"),
            ("shop/Buy", "", "400 {'error':'invalid_request'", "Item"),
            ("shop/Buy", "null", "400 {'error':'invalid_request'", "null"),
            ("shop/Buy", "{'item':'tea'", "400 {'error':'invalid_request'", "not a valid Buy"),
            ("shop/Buy", "{'item':'tea','colour':1}", "400 {'error':'invalid_request'", "colour"),
            ("shop/Buy", $"{{'item':'{new string('x', 5000)}'}}", "413 {'error':'too_large'", "4096"),
            ("shop/Buy", "{'item':'wrong'}", "422 {'error':'apply_failed'", "sold out"),
            ("shop/CountOf", "{'item':'wrong'}", "422 {'error':'apply_failed'", "no such shelf"),
            ("shop/Buy", null, "405 {'error':'method_not_allowed'", "POST"),
            ("shop/events?after=soon", null, "400 {'error':'invalid_request'", "position"),
            ("shop/events?wait_secs=61", null, "400 {'error':'invalid_request'", "wait_secs"),
            ("shop/events?after=99", null, "410 {'error':'history_changed'", "'kept_after':'0'"),
        ];
        foreach ((string path, string? body, string start, string cause) in mistakes)
        {
            string response = await SendAsync(path, body);
            Assert.True(response.StartsWith(start, StringComparison.Ordinal) && response.Contains(cause, StringComparison.Ordinal),
                $"{path} {body}: {response}");
        }

        Assert.Equal(1, await _cluster[1].Service("shop").QueryAsync(new Shop.Takings()));
    }

    [Fact]
    public async Task A_reader_gets_pages_of_exposed_events_and_can_wait_for_the_next()
    {
        await SendAsync("shop/Buy", "{'item':'tea'}");
        JsonElement page = await PageAsync("");
        JsonElement first = Assert.Single(page.GetProperty("events").EnumerateArray());
        Assert.Equal(("Bought", """{"item":"tea","count":1}"""), (first.GetProperty("name").GetString(), first.GetProperty("event").GetRawText()));
        Assert.InRange(first.GetProperty("date").GetDateTimeOffset(), DateTimeOffset.UtcNow.AddHours(-1), DateTimeOffset.UtcNow.AddHours(1));
        string next = page.GetProperty("next").GetString()!;
        Assert.Equal($"200 {{'events':[],'next':'{next}','newest':'{next}'}}", await SendAsync("shop/events?after=newest", body: null));

        Task<JsonElement> waiting = PageAsync($"?after={next}&wait_secs=60");
        await SendAsync("shop/Buy", "{'item':'jam'}");
        Assert.Equal("jam", Assert.Single((await waiting).GetProperty("events").EnumerateArray()).GetProperty("event").GetProperty("item").GetString());
    }

    [Fact]
    public async Task With_authentication_permissions_are_checked_before_a_service_is_revealed_and_the_handler_knows_its_caller()
    {
        StoreAuth auth = _cluster[1].Client.Auth;
        await SecuredNode.SecureAsync(auth);
        Assert.StartsWith("401", await SendAsync("shop/Buy", "{'item':'tea'}"), StringComparison.Ordinal);
        using HttpResponseMessage login = await _http.PostAsJsonAsync("/login", new { user = "app", password = SecuredNode.PasswordOf("app") });
        _http.DefaultRequestHeaders.Add("Authorization", (await login.Content.ReadFromJsonAsync<JsonElement>()).GetProperty("token").GetString());
        foreach ((string path, string? body) in ((string, string?)[])[("Buy", "{}"), ("CountOf", "{}"), ("Restock", "{}"), ("events", null)])
        {
            string rejection = await SendAsync($"shop/{path}", body);
            Assert.StartsWith("403", rejection, StringComparison.Ordinal);
            Assert.Equal(rejection.Replace("shop", "bank", StringComparison.Ordinal), await SendAsync($"bank/{path}", body));
        }

        await auth.GrantServicePermissionAsync("app", "shop", ServiceAccess.Commands, "Buy");
        Assert.Equal("200 {'number':1,'buyer':'app'}", await SendAsync("shop/buy", "{'item':'tea'}"));
        Assert.StartsWith("403", await SendAsync("shop/CountOf", "{'item':'tea'}"), StringComparison.Ordinal);
    }

    private async Task<JsonElement> PageAsync(string query) =>
        JsonElement.Parse(await _http.GetStringAsync(new Uri($"/machines/shop/events{query}", UriKind.Relative)));

    /// <summary>Sends a POST, or a GET if there is no body. Single quotes stand for double ones, in the body and in the response.</summary>
    private async Task<string> SendAsync(string path, string? body, string? key = null)
    {
        using HttpRequestMessage request = new(body is null ? HttpMethod.Get : HttpMethod.Post, $"/machines/{path}");
        if (body is not null) request.Content = new StringContent(body.Replace('\'', '"'));
        if (key is not null) request.Headers.Add("Idempotency-Key", key);
        using HttpResponseMessage response = await _http.SendAsync(request);
        return $"{(int)response.StatusCode} {(await response.Content.ReadAsStringAsync()).TrimEnd().Replace('"', '\'')}";
    }
}
