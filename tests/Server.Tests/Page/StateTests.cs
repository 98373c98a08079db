using System.Net;
using System.Text.Json;
using DEngine.Server.Page;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Page;

public sealed class StateTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    [Fact]
    public async Task The_monitoring_port_of_a_follower_reports_lag_and_round_trips_without_authentication_and_serves_no_keys()
    {
        int[] ports = FreePorts.Take(2);
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, new EngineServices().WithHttpApi(), options =>
            (options.Monitoring.PrometheusEnabled, options.Monitoring.PrometheusPort) = (true, ports[options.Cluster.NodeId - 1]));
        await SecuredNode.SecureAsync(cluster[1].Client.Auth);
        int follower = 0;
        Uri UrlOf(string path) => new($"http://127.0.0.1:{ports[follower]}{path}");
        await RealCluster.UntilAsync(async () =>
        {
            follower = (int)(await cluster.WaitForLeaderAsync()).NodeId % 2;
            JsonElement state = JsonElement.Parse(await node.Http.GetStringAsync(UrlOf("/ui/state"))), own = state.GetProperty("members")[follower];
            Assert.False(state.GetProperty("shows_keys").GetBoolean());
            return (own.GetProperty("lag").ValueKind, own.GetProperty("round_trip_us").ValueKind) == (JsonValueKind.Number, JsonValueKind.Number);
        });

        using HttpResponseMessage page = await node.Http.GetAsync(UrlOf("/ui/"));
        Assert.StartsWith("default-src 'none';", Assert.Single(page.Headers.GetValues("Content-Security-Policy")), StringComparison.Ordinal);
        foreach (string path in Operations.Http.Where(route => route.Value.Need != Need.Nothing && route.Key != "/ui/state").Select(route => route.Key))
        {
            using HttpResponseMessage response = await node.Http.GetAsync(UrlOf(path));
            Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
        }
    }

    [Fact]
    public async Task Samples_count_the_reads_and_writes_of_a_native_client_and_are_sent_once()
    {
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = [node.Address], User = "app", Password = SecuredNode.PasswordOf("app") });
        long revision = await client.PutAsync("own/k", "v");
        for (int i = 0; i < 50; i++) await client.GetAsync("own/k");
        string token = await node.TokenOfAsync("app");
        async Task<JsonElement> StateAsync(string query) => JsonElement.Parse((await node.SendAsync($"/ui/state{query}", null, token)).Line);
        async Task<ActivitySample[]> SamplesAsync(string query) =>
            (await StateAsync(query)).GetProperty("samples").Deserialize(PageJson.Default.ActivitySampleArray)!;

        await RealCluster.UntilAsync(
            async () => await SamplesAsync("") is [.., { Reads: >= 50, Commits: > 0, CommitSeconds: > 0, Syncs: > 0, SyncSeconds: > 0, Leader: 1 }]);
        ActivitySample last = (await SamplesAsync(""))[^1];
        Assert.InRange(last.Writes, revision, node.Engine.Metrics.AppliedIndex);
        Assert.DoesNotContain(await SamplesAsync($"?from={last.AtMs + 1}&run={(await StateAsync("")).GetProperty("run")}"), sample => sample.AtMs == last.AtMs);
        Assert.Contains(await SamplesAsync($"?from={last.AtMs + 1}&run=before-a-restart"), sample => sample.AtMs == last.AtMs);
    }

    [Theory]
    [InlineData("root", true, true)]
    [InlineData("app", false, true)]
    [InlineData("nobody", false, false)]
    public async Task A_user_is_offered_only_the_views_that_it_has_permission_for(string user, bool top, bool keys)
    {
        if (user == "nobody") await SecuredNode.AddUserAsync(node.Engine.Client.Auth, user);
        JsonElement state = JsonElement.Parse((await node.SendAsync("/ui/state", null, await node.TokenOfAsync(user))).Line);
        Assert.Equal((top, keys), (state.GetProperty("shows_top").GetBoolean(), state.GetProperty("may_read_keys").GetBoolean()));
    }

    [Fact]
    public async Task Only_an_administrator_is_shown_the_quotas_and_the_fullest_comes_first()
    {
        string root = await node.TokenOfAsync("root");
        await node.Engine.Client.PutAsync("nearly-full/k", "v");
        await node.SendAsync("/quota/set", "{'prefix':'empty/','keys':5}", root);
        await node.SendAsync("/quota/set", "{'prefix':'nearly-full/','keys':1}", root);

        JsonElement quotas = JsonElement.Parse((await node.SendAsync("/ui/state", null, root)).Line).GetProperty("quotas");

        Assert.Equal(["nearly-full/", "empty/"], quotas.EnumerateArray().Select(quota => quota.GetProperty("prefix").GetString()));
        Assert.DoesNotContain("nearly-full/", (await node.SendAsync("/ui/state", null, await node.TokenOfAsync("app"))).Line, StringComparison.Ordinal);
    }

    [Fact]
    public void The_ring_keeps_the_last_five_minutes()
    {
        using ActivityRing ring = new();
        for (int second = 0; second <= 1_000; second++) ring.Add(new ActivitySample { AtMs = second * 1_000 });
        Assert.Equal((700_000, 1_000_000), (ring.SamplesSince(0)[0].AtMs, ring.SamplesSince(0)[^1].AtMs));
    }

    [Theory]
    [InlineData("POST", "/login", true, 200)]
    [InlineData("POST", "/login", false, 400)]
    [InlineData("OPTIONS", "/login", false, 405)]
    [InlineData("POST", "/put", true, 400)]
    public async Task A_browser_may_post_only_to_the_login_route_and_only_from_the_nodes_own_page(string method, string path, bool isOwn, int status)
    {
        using HttpRequestMessage request = new(new HttpMethod(method), path) { Content = new StringContent("""{"user":"app","password":"secret:app"}""") };
        request.Headers.Add("Origin", $"http://{node.Address}");
        if (isOwn) request.Headers.Add("DEngine-Page", "1");
        using HttpResponseMessage response = await node.Http.SendAsync(request);
        Assert.Equal((status, false), ((int)response.StatusCode, response.Headers.Contains("Access-Control-Allow-Origin")));
    }
}
