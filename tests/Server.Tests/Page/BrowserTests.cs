using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Tls;
using DEngine.Simulation.Tests.Reporting;

namespace DEngine.Server.Tests.Page;

public sealed class BrowserTests(SecuredNode node) : IClassFixture<SecuredNode>
{
    private const string Markup = "<img src=x onerror=alert(1)>", Script = "</pre><script>alert(2)</script>";

    private IKeyValueClient Store => node.Engine.Client;

    [BrowserFact]
    public async Task A_narrow_role_logs_in_and_sees_its_keys_as_text_in_every_view()
    {
        await Store.PutAsync("secret", "v");
        await Store.PutAsync($"own/{Markup}", Script);
        await Store.PutAsync($"own/{Markup}", "newer");
        await Store.PutAsync((byte[])[.. "own/ü&+%#?"u8, 0xff, 0], new byte[500_000]);
        await using KeyLock held = await Store.LockAsync($"own/locks/{Markup}");
        await using BrowserTab tab = await BrowserTab.OpenAsync($"http://{node.Address}");
        await tab.LogInAsync("app", SecuredNode.PasswordOf("app"));
        await tab.ShowsAsync("#verdict", "healthy");
        Assert.DoesNotContain("Services", await tab.Page.InnerTextAsync("#tabs"), StringComparison.Ordinal);

        await tab.FollowAsync("Keys");
        await tab.ShowsAsync("#key-list", "own/");
        Assert.DoesNotContain("secret", await tab.Page.InnerTextAsync("main"), StringComparison.Ordinal);
        await tab.FollowAsync("own/");
        await tab.FollowAsync("ü&+%#?");
        await tab.ShowsAsync("#key-history", @"own/ü&+%#?\xff\x00");
        await tab.Page.ClickAsync("#values");
        await tab.ShowsAsync("#key-history", "first 16 KiB");

        // The request to show values ends with the next link.
        await tab.FollowAsync(Markup);
        await tab.ShowsAsync("#key-history", "The value is hidden");
        Assert.DoesNotContain("newer", await tab.Page.TextContentAsync("main"), StringComparison.Ordinal);
        await tab.Page.ClickAsync("#values");
        await tab.ShowsAsync("#key-history", Script);

        await tab.Page.SetViewportSizeAsync(360, 700);
        await tab.FollowAsync("Leases");
        await tab.ShowsAsync("#lease-list", Markup);
        await tab.FollowAsync("Locks");
        await tab.ShowsAsync("#lock-list", Markup);
        await tab.FollowAsync("Watch");
        await tab.ShowsAsync("#watch-state", "begin with own/");
        await Store.PutAsync("own/unasked", Script);
        await tab.ShowsAsync("#changes", "hidden");
        Assert.DoesNotContain(Script, await tab.Page.TextContentAsync("main"), StringComparison.Ordinal);
        await tab.Page.RunAndWaitForResponseAsync(() => tab.Page.ClickAsync("#values"), response => new Uri(response.Url).AbsolutePath == "/watch");
        await Store.PutAsync($"own/{new string('w', 500)}", Script);
        await tab.ShowsAsync("#changes", Script);
        Assert.Equal(0, await tab.Page.Locator("main img, main script").CountAsync());
        Assert.Equal(360, await tab.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
    }

    [BrowserFact]
    public async Task Top_shows_callers_and_prefixes_as_text_and_only_to_an_administrator()
    {
        for (int i = 0; i < 2; i++) await Store.PutAsync($"large/<img src=x>/{i}", new byte[450_000]);
        await using BrowserTab tab = await BrowserTab.OpenAsync($"http://{node.Address}");
        await tab.LogInAsync("app", SecuredNode.PasswordOf("app"));
        await tab.ShowsAsync("#tabs", "Keys");
        Assert.DoesNotContain("Top", await tab.Page.InnerTextAsync("#tabs"), StringComparison.Ordinal);
        await tab.ShowsAsync("#use", "Free disk");
        await Waiting.UntilAsync(async () =>
            (await node.SendAsync("/get?key=k", null, token: null)).Status == 401
                && (await tab.Page.InnerTextAsync("#use")).Contains("unauthenticated", StringComparison.Ordinal));

        await tab.Page.ClickAsync("#logout");
        await tab.LogInAsync("root", SecuredNode.PasswordOf("root"));
        await tab.FollowAsync("Top");

        // The Top view's own requests are not counted, so root sends others.
        string token = await node.TokenOfAsync("root");
        await Waiting.UntilAsync(async () =>
            (await node.SendAsync("/get?key=k", null, token)).Status != 401
            && (await tab.Page.InnerTextAsync("#load")).Contains("user root at 127.0.0.1", StringComparison.Ordinal));
        await tab.ShowsAsync("#load", "large/<img src=x>/*");
        await tab.ShowsAsync("#load", "Busiest callers");
        await Store.GrantLeaseAsync(TimeSpan.FromHours(1));
        await tab.ShowsAsync("#load", "no owner");
        Assert.Equal(0, await tab.Page.Locator("main img").CountAsync());
        await tab.Page.SetViewportSizeAsync(360, 700);
        Assert.Equal(360, await tab.Page.EvaluateAsync<int>("document.documentElement.scrollWidth"));
    }

    [BrowserFact]
    [Trait("Size", "Long")]
    public async Task A_wrong_password_a_flood_of_changes_and_an_ended_session_are_reported()
    {
        await SecuredNode.AddUserAsync(Store.Auth, "brief",
            new KeyPermission(KeyRange.Prefix("flood/"), KeyAccess.Read), new KeyPermission("calm", KeyAccess.Read));
        await Task.WhenAll(Enumerable.Range(0, 1_100).Select(async at => await Store.PutAsync($"flood/{at}", "v")));
        await using BrowserTab tab = await BrowserTab.OpenAsync($"http://{node.Address}");
        await tab.LogInAsync("brief", "guess");
        await tab.ShowsAsync("#login", "password is incorrect");
        await tab.LogInAsync("brief", SecuredNode.PasswordOf("brief"));
        await tab.FollowAsync("Watch");
        await tab.ShowsAsync("#watch-state", "Watching the key calm");
        await tab.FollowAsync("flood/");
        await tab.ShowsAsync("#watch-state", "Watching keys that begin with flood/");
        await Store.DeleteRangeAsync(KeyRange.Prefix("flood/"));
        await tab.ShowsAsync("#watch-state", "too fast");
        await Store.Auth.DeleteUserAsync("brief");
        await tab.ShowsAsync("#login", "has ended");
        Assert.DoesNotContain("flood/", await tab.Page.InnerTextAsync("main"), StringComparison.Ordinal);
    }

    [BrowserFact]
    [Trait("Size", "Long")]
    public async Task A_follower_shows_a_killed_leader_its_successor_and_its_own_outage_and_recovery()
    {
        using RealCluster cluster = await RealCluster.StartAsync(3, RealCluster.DefaultTimeouts + "[raft.snapshot]\nmax_log_entries_before_snapshot = 20");
        int leader = await cluster.LeaderAsync(), own = (leader % 3) + 1;
        await using BrowserTab tab = await BrowserTab.OpenAsync($"http://{cluster.Addresses[own - 1]}");
        await tab.ShowsAsync($"[aria-label='Node {own}']", "Round trip");
        for (int i = 0; i < 25; i++) await cluster.PutAsync("k", "v");
        await tab.ShowsAsync("#events", "Snapshot up to");

        await cluster[leader].KillAsync();
        int successor = await cluster.LeaderAsync(other: leader);
        await tab.ShowsAsync("#verdict", $"Node {leader} is not responding");
        await tab.ShowsAsync(".member.leader", $"Node {successor}");
        await tab.ShowsAsync("#events", $"Node {successor} was elected");

        await tab.FollowAsync("Watch");
        await tab.ShowsAsync("#watch-state", "Watching all keys");
        cluster.Start(leader);
        await cluster[own].KillAsync();
        await tab.ShowsAsync("#verdict", $"Node {own} is down or unreachable");
        await cluster.PutAsync("meanwhile", "v");
        cluster.Start(own);
        await tab.ShowsAsync("#changes", "meanwhile");
        await tab.FollowAsync("Cluster");
        await tab.ShowsAsync("#verdict", "healthy");
    }

    [BrowserFact]
    [Trait("Size", "Long")]
    public async Task A_follower_serves_the_page_over_TLS()
    {
        await using TlsCluster cluster = new() { Configure = (_, tls) => tls.EnableMtls = false };
        await cluster.StartAsync(2);
        int follower = (int)(await cluster.Nodes.WaitForLeaderAsync()).NodeId % 2;
        await using BrowserTab tab = await BrowserTab.OpenAsync($"https://{cluster.Nodes.Endpoints[follower]}");
        await tab.ShowsAsync("#members", "Round trip");
        Assert.Equal(2, await tab.Page.Locator("#members a[href^='https://']").CountAsync());
    }
}
