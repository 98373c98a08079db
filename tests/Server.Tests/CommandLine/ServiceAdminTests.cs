using System.Net;
using System.Text.Json;
using System.Text.RegularExpressions;
using DEngine.Configuration;
using DEngine.Server.Tests.Access;
using static DEngine.Server.Tests.CommandLine.Till;

namespace DEngine.Server.Tests.CommandLine;

/// <summary>What an operator sees of calls and of failed timers and results, and <c>dengine machine give-up</c>, <c>retry</c> and <c>drop</c>.</summary>
public sealed class ServiceAdminTests
{
    private readonly Till _till = new();

    [Fact]
    public async Task A_follower_shows_the_leaders_failures_of_a_call_and_gives_it_up()
    {
        _till.Fix();
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, _till.Services.WithHttpApi());
        string follower = cluster.Endpoints[(int)(await cluster.WaitForLeaderAsync()).NodeId % 3];
        for (int order = 1; order <= 12; order++) await cluster[1].Service(Name).SendAsync(new Pay($"invoice/{order}", Bank.IsAway));

        string shown = await UntilShownAsync(
            follower, """(?s)invoice/1  for \S+  Charge {"Bank":\S+}\s+attempt \d+ failed: IOException: No bank for invoice/1\b.*stuck: """);
        Assert.Contains("calls: 12 pending; showing the oldest 10", shown, StringComparison.Ordinal);
        Assert.Contains("dengine machine give-up till 'invoice/1'", shown, StringComparison.Ordinal);
        JsonElement calls = JsonElement.Parse(await RunAsync(follower, 0, "show", Name, "--json", "--timers", "11")).GetProperty("calls");
        Assert.Equal((11, true), (calls.GetArrayLength(), calls[0].GetProperty("failures").GetInt32() > 0));

        Assert.Contains("may still have taken effect", await RunAsync(follower, 0, "give-up", Name, "invoice/1"), StringComparison.Ordinal);
        Assert.Contains("no pending external call 'invoice/1'", await RunAsync(follower, 1, "give-up", Name, "invoice/1"), StringComparison.Ordinal);
        Assert.EndsWith("(result of call invoice/1)  Charge given up  -> done", await RunAsync(follower, 0, "log", Name), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Failed_timers_and_results_are_listed_by_index_and_are_retried_or_dropped()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, _till.Services.WithHttpApi());
        (string node, IServiceClient till) = (cluster.Endpoints[0], cluster[1].Service(Name));
        await till.SendAsync(new RemindAt("later", new DateTimeOffset(2999, 1, 2, 3, 4, 5, TimeSpan.Zero)));
        await till.SendAsync(new RemindAt("now", DateTimeOffset.UnixEpoch));
        await till.SendAsync(new Pay("good", Bank.Answers));
        await till.SendAsync(new Pay("bad", Bank.Declines));
        await UntilShownAsync(node, "failed: 3 kept");
        Assert.Contains(
            "applied 0 of its failed timers and call results, and 3 failed again", await RunAsync(node, 1, "retry", Name, "--all"), StringComparison.Ordinal);

        string shown = await UntilShownAsync(node, @"size: \d+ bytes");
        Assert.Matches(@"later  in \d+d \d+h, at 2999-01-02T03:04:05.000Z  Remind {}", shown);
        Assert.Matches("""\(result of call bad\)  Charge \S+  failed "bad"  -> KeyNotFoundException""", shown);
        string timer = IndexOf(@"\(timer now\)  Remind {}"), result = IndexOf("""\(result of call good\)  Charge \S+  answered "paid" """);

        _till.Fix();
        Assert.Equal("till applied 1 of its failed timers and call results", await RunAsync(node, 0, "retry", Name, result));
        Assert.EndsWith("""(result of call good)  Charge "paid"  -> done""", await RunAsync(node, 0, "log", Name), StringComparison.Ordinal);
        Assert.Contains($"with index {result}", await RunAsync(node, 1, "retry", Name, result), StringComparison.Ordinal);
        Assert.Equal("till dropped 1 of its failed timers and call results", await RunAsync(node, 0, "drop", Name, timer));
        Assert.Equal("""{"succeeded":1,"failed_again":0}""", await RunAsync(node, 0, "retry", Name, "--all", "--json"));
        await RunAsync(node, 1, "drop", Name, "--all");
        Assert.Equal("2", await RunAsync(node, 0, "show", Name, "--state"));

        string IndexOf(string row) => Assert.Single(Regex.Matches(shown, $@"(\d+)  \S+Z  {row}")).Groups[1].Value;
    }

    [Fact]
    public async Task An_admin_request_that_does_not_specify_which_failures_it_targets_is_rejected()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, _till.Services.WithHttpApi());
        string node = cluster.Endpoints[0];
        await cluster[1].Service(Name).SendAsync(new Pay("good", Bank.Answers));
        await UntilShownAsync(node, "failed: 1 kept");

        foreach (string[] rest in (string[][])[[], ["7", "--all"], ["0"], ["soon"], ["--all", "false"]]) await RunAsync(node, 2, ["drop", Name, .. rest]);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        foreach (string rest in (string[])["", ",'all':false", ",'index':null", ",'index':0", ",'index':7,'all':true"])
        {
            using StringContent body = new($"{{'name':'till'{rest}}}".Replace('\'', '"'));
            using HttpResponseMessage response = await http.PostAsync(new Uri($"http://{node}/machines/drop"), body);
            Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        }

        Assert.Equal(1, (await cluster[1].GetStateMachineAsync(Name)).FailedCount);
    }

    [Fact]
    public async Task Control_characters_in_the_keys_and_errors_of_calls_and_timers_are_escaped()
    {
        const string Text = "\u009b2J\u202e", Lines = "\u001b[2J\nforged";
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, _till.Services.WithHttpApi());
        (string node, IServiceClient till) = (cluster.Endpoints[0], cluster[1].Service(Name));
        await till.SendAsync(new Pay(Lines, Bank.IsAway));
        await till.SendAsync(new Pay(Text, Bank.Declines));
        await till.SendAsync(new RemindAt(Lines, DateTimeOffset.UnixEpoch));

        string printed = await UntilShownAsync(node, "(?s)stuck: .*failed: 2 kept")
            + await RunAsync(node, 0, "give-up", Name, Lines) + await RunAsync(node, 0, "log", Name);
        Assert.Contains(@"dengine machine give-up till $'\x1b[2J\nforged'", printed, StringComparison.Ordinal);
        Assert.DoesNotMatch("[\u001b\u009b\u202e]|\nforged", printed);
    }

    [Fact]
    public async Task Timers_that_cannot_fire_are_shown_as_overdue()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, _till.Services.WithHttpApi());
        await cluster[1].Service(Name).SendAsync(new RemindAt("soon", DateTimeOffset.UtcNow.AddHours(1)));
        Assert.DoesNotContain("overdue", await RunAsync(cluster.Endpoints[0], 0, "show", Name), StringComparison.Ordinal);

        await cluster[1].Service(Name).SendAsync(new Halt());
        await UntilShownAsync(cluster.Endpoints[0], "(?s)second  overdue by .*timers are overdue");
    }

    [Fact]
    public async Task The_permission_to_inspect_allows_no_admin_request()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, _till.Services.WithHttpApi());
        (string node, StoreAuth auth) = (cluster.Endpoints[0], cluster[1].Client.Auth);
        await SecuredNode.AddUserAsync(auth, "auditor");
        await auth.GrantServicePermissionAsync("auditor", Name, ServiceAccess.Inspect);
        await SecuredNode.SecureAsync(auth);
        foreach (string[] words in (string[][])[["give-up", Name, "key"], ["retry", Name, "--all"], ["drop", Name, "--all"]])
        {
            await RunAsync(node, 2, [.. words, "--user", $"auditor:{SecuredNode.PasswordOf("auditor")}"]);
            await RunAsync(node, 1, [.. words, "--user", $"root:{SecuredNode.PasswordOf("root")}"]);
        }
    }

    [Fact]
    public async Task An_endpoint_that_lacks_an_admin_request_is_reported_as_an_older_release_or_a_monitoring_port()
    {
        int port = FreePorts.Take(1)[0];
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(
            1, _till.Services.WithHttpApi(), options => options.Monitoring = new MonitoringOptions { PrometheusEnabled = true, PrometheusPort = port });
        Assert.Contains("an older release, or a monitoring port", await RunAsync($"127.0.0.1:{port}", 2, "retry", Name, "--all"), StringComparison.Ordinal);
    }

    /// <returns>The command's standard output, followed by its standard error.</returns>
    private static async Task<string> RunAsync(string endpoints, int exitCode, params string[] words)
    {
        Session session = await Session.RunWith(["machine", .. words, "--timeout", "60"], endpoints);
        Assert.True(session.ExitCode == exitCode, session.ToString());
        return (session.Out + session.Error).Trim();
    }

    private static async Task<string> UntilShownAsync(string node, string pattern)
    {
        string shown = "";
        await Waiting.UntilAsync(async () => Regex.IsMatch(shown = (await Session.RunWith(["machine", "show", Name], node)).Out, pattern), () => shown);
        return shown;
    }
}
