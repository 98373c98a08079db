using System.Text.Json;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.CommandLine;
using DEngine.Simulation.Tests.Reporting;
using static DEngine.Server.Tests.CommandLine.Till;

namespace DEngine.Server.Tests.Page;

/// <summary>The web UI's view of services.</summary>
public sealed class ServiceTests
{
    private const string Markup = "<img src=x onerror=alert(1)>";

    [Fact]
    public async Task The_service_list_contains_no_state_and_a_node_without_services_hides_the_view()
    {
        await using EmbeddedTestCluster with = await SteadyCluster.StartAsync(1, new Till().Services.WithHttpApi());
        await using EmbeddedTestCluster without = await SteadyCluster.StartAsync(1, new EngineServices().WithHttpApi());
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });

        JsonElement service = Assert.Single((await GetAsync(with, "services")).GetProperty("services").EnumerateArray());
        Assert.Equal((Name, false), (service.GetProperty("name").GetString(), service.TryGetProperty("state", out _)));
        Assert.True((await GetAsync(with, "state")).GetProperty("shows_services").GetBoolean());
        Assert.False((await GetAsync(without, "state")).GetProperty("shows_services").GetBoolean());

        async Task<JsonElement> GetAsync(EmbeddedTestCluster cluster, string path) =>
            JsonElement.Parse(await http.GetStringAsync(new Uri($"http://{cluster.Endpoints[0]}/ui/{path}")));
    }

    [Fact]
    public async Task The_page_of_every_node_learns_of_stuck_handlers_and_of_failed_timers_and_results()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, new Till().Services.WithHttpApi());
        IServiceClient till = cluster[1].Service(Name);
        await till.SendAsync(new Pay("away", Bank.IsAway));
        await till.SendAsync(new Pay("declined", Bank.Declines));
        await till.SendAsync(new RemindAt("past", DateTimeOffset.UnixEpoch));
        await till.SendAsync(new Print("receipt"));
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });

        foreach (string node in cluster.Endpoints)
        {
            await Waiting.UntilAsync(async () =>
            {
                JsonElement troubles = JsonElement.Parse(await http.GetStringAsync(new Uri($"http://{node}/ui/state"))).GetProperty("troubles");
                return (CountOf("stuck_handlers"), CountOf("failed_timers"), CountOf("failed_call_results")) == (2, 1, 1);

                int CountOf(string name) => troubles.GetProperty(name).GetInt32();
            });
        }
    }

    [Fact]
    public async Task Every_node_sends_the_contents_of_timers_and_calls_only_on_request()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, new Till().Services.WithHttpApi());
        IServiceClient till = cluster[1].Service(Name);
        await till.SendAsync(new Pay("away", Bank.IsAway));
        await till.SendAsync(new RemindAt("later", DateTimeOffset.MaxValue.AddYears(-5000)));
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });

        foreach (string node in cluster.Endpoints)
        {
            foreach (bool isAsked in (bool[])[false, true])
            {
                string body = await http.GetStringAsync(new Uri($"http://{node}/ui/services{(isAsked ? "?values=true" : "")}"));
                JsonElement service = JsonElement.Parse(body).GetProperty("services")[0];
                Assert.Equal(isAsked, service.GetProperty("calls")[0].TryGetProperty("request", out _));
                Assert.Equal(isAsked, service.GetProperty("timers")[0].TryGetProperty("command", out _));
            }
        }
    }

    [BrowserFact]
    public async Task A_follower_shows_failures_as_text_and_only_with_the_inspect_permission()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, new Till().Services.WithHttpApi());
        (IServiceClient till, StoreAuth auth) = (cluster[1].Service(Name), cluster[1].Client.Auth);
        await till.SendAsync(new Pay($"away {Markup}", Bank.IsAway));
        await till.SendAsync(new Pay($"declined {Markup}", Bank.Declines));
        await till.SendAsync(new RemindAt($"past {Markup}", DateTimeOffset.UnixEpoch));
        await till.SendAsync(new RemindAt(new string('w', 500), new DateTimeOffset(2999, 1, 2, 3, 4, 5, TimeSpan.Zero)));
        await till.SendAsync(new Print(Markup));
        await SecuredNode.AddUserAsync(auth, "auditor");
        await auth.GrantServicePermissionAsync("auditor", Name, ServiceAccess.Inspect);
        await SecuredNode.SecureAsync(auth);

        await using BrowserTab tab = await BrowserTab.OpenAsync($"http://{cluster.Endpoints[(int)(await cluster.WaitForLeaderAsync()).NodeId % 2]}");
        await tab.LogInAsync("app", SecuredNode.PasswordOf("app"));
        await tab.ShowsAsync("#use", "Services");
        await tab.ShowsAsync("#verdict", "2 handlers are stuck");
        Assert.DoesNotContain("Services", await tab.Page.InnerTextAsync("#tabs"), StringComparison.Ordinal);

        await tab.Page.ClickAsync("#logout");
        await tab.LogInAsync("auditor", SecuredNode.PasswordOf("auditor"));
        await tab.FollowAsync("Services");
        string[] texts =
        [
            $"No bank for away {Markup}", $"No paper for {Markup}", $"declined {Markup}",
            $"past {Markup}", "2999-01-02 03:04:05 UTC", "Stuck", "Needs attention",
        ];
        foreach (string text in texts) await tab.ShowsAsync("#service-list", text);
        Assert.Equal(0, await tab.Page.Locator("main img").CountAsync());
        await tab.Page.SetViewportSizeAsync(360, 700);
        Assert.Equal(360, await tab.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
    }
}
