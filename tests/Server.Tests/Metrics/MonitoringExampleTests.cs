using System.Text.Json;
using System.Text.RegularExpressions;
using DEngine.Network.Access;
using DEngine.Protocol.Quotas;
using DEngine.Quotas;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Tls;

namespace DEngine.Server.Tests.Metrics;

/// <summary>The dashboard and the alert rules of examples/monitoring.</summary>
public sealed class MonitoringExampleTests
{
    [Fact]
    public async Task A_leader_has_every_metric_and_label_that_the_dashboard_and_the_rules_use()
    {
        EngineServices application = new Till().Services;
        application.StateMachines["db"] = () => new EmptyDatabase();
        await using TlsCluster cluster = new() { Application = application, Configure = (_, tls) => tls.AllowClearText = true };
        await cluster.StartAsync(2);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        string metrics = "";
        EmbeddedEngine leader = await cluster.Nodes.WaitForLeaderAsync();
        await leader.Client.PutAsync("key", "value");
        await leader.StateMachine<EmptyDatabase>().MigrateAsync();
        await leader.Client.Auth.AddUserAsync("shop", "secret");
        foreach (Quota quota in (Quota[])[new(QuotaKind.User, "shop") { Leases = 1 }, new(QuotaKind.Prefix, "shop/") { Keys = 1 }])
            await QuotaAdmin.SetAsync(leader.Parts.Store, Caller.Trusted, quota, CancellationToken.None);
        await RealCluster.UntilAsync(async () =>
        {
            // These metrics appear with their first measurement.
            metrics =
                await http.GetStringAsync(new Uri($"http://{cluster.Nodes.Endpoints[(int)(await cluster.Nodes.WaitForLeaderAsync()).NodeId - 1]}/metrics"));
            return metrics.Contains("round_trip_seconds{", StringComparison.Ordinal) && metrics.Contains("_bucket{", StringComparison.Ordinal)
                && metrics.Contains("schema_version{", StringComparison.Ordinal);
        });

        string[] rules = File.ReadAllText(PathOf("alerts.yml")).Split("- alert:")[1..];
        foreach (string use in DashboardQueries().Select(query => query.GetRawText()).Concat(rules))
        {
            string[] names = FindMatches(use, @"\b((?:dengine|process|dotnet)_\w+)");
            Assert.True(names.Length > 0 || use.Contains("up{", StringComparison.Ordinal), $"no metric in {use}");
            foreach (string name in names)
            {
                string series = string.Concat(FindMatches(metrics, $"(?m)^({name}[{{ ].*)"));
                Assert.True(series.Length > 0, $"the node has no {name}");

                // This metric only filters nodes out of a result, and adds no label to it.
                if (name == "dengine_is_removed") continue;
                foreach (string label in FindMatches(use, @"(?:\{\{|\$labels\.|by \((?:job, )?)(\w+)").Except(["job", "instance"]))
                    Assert.Contains($"{label}=", series, StringComparison.Ordinal);
            }

            foreach (string name in FindMatches(use, @"(?:rate|increase)\((\w+?)(?:_bucket)?\b")) Assert.Matches($"# TYPE {name} (counter|histogram)", metrics);
        }
    }

    [Theory]
    [InlineData("dengine_backup_age_seconds")]
    [InlineData("dengine_halted_state_machines")]
    [InlineData("dengine_stuck_call_handlers")]
    [InlineData("dengine_quota_used")]
    [InlineData("dengine_disk_free_bytes")]
    public void The_dashboard_shows_the_archive_services_tenants_and_free_disk(string metric) =>
        Assert.Contains(DashboardQueries(), query => query.GetRawText().Contains(metric, StringComparison.Ordinal));

    [PromtoolFact]
    public async Task Each_alert_fires_when_it_should()
    {
        await PromtoolAsync("check", "config", PathOf("prometheus.yml"));
        await PromtoolAsync("test", "rules", PathOf("alerts.test.yml"));
        Assert.Empty(
            FindMatches(File.ReadAllText(PathOf("alerts.yml")), @"alert: (\w+)")
                .Except(FindMatches(File.ReadAllText(PathOf("alerts.test.yml")), @"(DEngine\w+)")));
    }

    [PromtoolFact]
    public async Task Each_query_of_the_dashboard_is_PromQL()
    {
        var rules = DashboardQueries().Select((query, at) => new
        {
            record = $"query{at}",
            expr = query.GetProperty("expr").GetString()!.Replace("$__rate_interval", "1m", StringComparison.Ordinal),
        });
        string file = Path.GetTempFileName();
        try
        {
            await File.WriteAllTextAsync(file, JsonSerializer.Serialize(new { groups = new[] { new { name = "dashboard", rules } } }));
            await PromtoolAsync("check", "rules", file);
        }
        finally
        {
            File.Delete(file);
        }
    }

    private static string PathOf(string name) => Path.Combine(AppContext.BaseDirectory, "monitoring", name);

    private static string[] FindMatches(string text, string pattern) => [.. Regex.Matches(text, pattern).Select(match => match.Groups[1].Value)];

    private static IEnumerable<JsonElement> DashboardQueries()
    {
        JsonElement dashboard = JsonElement.Parse(File.ReadAllText(PathOf("dashboard.json")));
        return dashboard.GetProperty("panels").EnumerateArray().SelectMany(panel => panel.GetProperty("targets").EnumerateArray())
            .Concat(dashboard.GetProperty("annotations").GetProperty("list").EnumerateArray());
    }

    private static async Task PromtoolAsync(params string[] arguments)
    {
        using RealNode promtool = RealNode.Run(["promtool", .. arguments]);

        // Evaluating the rules takes about 15 seconds of CPU, which promtool has to share with the tests that run concurrently.
        Assert.True(await promtool.WaitForExitAsync(TimeSpan.FromMinutes(5)) == 0, promtool.Output);
    }

    private sealed class EmptyDatabase : ReplicatedDatabase
    {
        public EmptyDatabase() => AddMigration(1, "");
    }
}
