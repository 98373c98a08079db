using System.Runtime.CompilerServices;
using System.Text.Json;
using DEngine.Core.Output;
using DEngine.Core.Recovery;
using DEngine.DependencyInjection;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;
using DEngine.Network.Requests;
using DEngine.Protocol.Messages;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Page;
using DEngine.Server.Tests.Processes;
using DEngine.Server.Tests.Processes.CorruptedValues;
using DEngine.Server.Tests.Tls;
using DEngine.Simulation.Tests.Reporting;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace DEngine.Server.Tests.Metrics;

/// <summary>No overview reports a healthy node while the condition of a critical alert holds on it. Each test is named after its alert.</summary>
public sealed class CriticalAlertTests
{
    private const string Suffix = "_is_shown_in_every_overview";

    /// <summary>Critical alerts whose conditions only Prometheus can observe.</summary>
    private static readonly string[] UnknownToNodes = ["DEngineClusterVanished"];

    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    [Fact]
    public void Every_critical_alert_has_a_test_here_or_is_listed_as_unknown_to_nodes()
    {
        IEnumerable<string> critical = File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "monitoring", "alerts.yml")).Split("- alert: ").Skip(1)
            .Where(rule => rule.Contains("severity: critical", StringComparison.Ordinal)).Select(rule => rule.Split('\n')[0].Trim());
        IEnumerable<string> tested = typeof(CriticalAlertTests).GetMethods().Where(test => test.Name.EndsWith(Suffix, StringComparison.Ordinal))
            .Select(test => test.Name[..^Suffix.Length]);

        Assert.Equal(critical.Order(StringComparer.Ordinal), tested.Concat(UnknownToNodes).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task DEngineNoLeader_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(2, new EngineServices().WithHttpApi());
        await cluster.StopNodeAsync(2);
        await AssertShownAsync(cluster.Endpoints[0], cluster[1]);
    }

    [Fact]
    public async Task DEngineRequestsFail_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await StartHealthyAsync();
        for (int minute = 1; minute <= 10; minute++) RecordRequests(cluster[1], minute, failures: minute == 2 ? 100 : 4, RequestOutcome.Overloaded);
        for (int minute = 11; minute <= 20; minute++) RecordRequests(cluster[1], minute, failures: 50, RequestOutcome.PermissionDenied);
        Assert.Empty(await AlertsOfAsync(cluster.Endpoints[0]));

        for (int minute = 21; minute <= 25; minute++) RecordRequests(cluster[1], minute, failures: 20, RequestOutcome.Overloaded);
        await AssertShownAsync(cluster.Endpoints[0], cluster[1]);

        for (int minute = 26; minute <= 28; minute++) RecordRequests(cluster[1], minute, failures: 0, RequestOutcome.Overloaded);
        Assert.Empty(await AlertsOfAsync(cluster.Endpoints[0]));
    }

    [Fact]
    public async Task DEngineDiskFull_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await StartHealthyAsync();
        cluster[1].Metrics.OnEvent(new LogSpaceChange(IsFull: true));
        await AssertShownAsync(cluster.Endpoints[0], cluster[1]);
    }

    [Fact]
    public async Task DEnginePagesDamaged_is_shown_in_every_overview()
    {
        using RealCluster cluster = await CorruptedValue.StartAsync();
        await CorruptedValue.KillAndCorruptAsync(cluster);
        cluster.Start(1);
        await cluster.PutAsync("again", "1");
        using HttpResponseMessage read = await Http.GetAsync(new Uri($"http://{cluster.Addresses[0]}/get?key={CorruptedValue.Key}"));
        await AssertShownAsync(cluster.Addresses[0], engine: null);
    }

    [Fact]
    public async Task DEngineRecovering_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await StartHealthyAsync();
        cluster[1].Metrics.OnEvent(new RecoveryEvent(RecoveryStage.Began, RecoveryReason.Damaged, default, default));
        await AssertShownAsync(cluster.Endpoints[0], cluster[1]);
    }

    [Fact]
    public async Task DEngineLossAccepted_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await StartHealthyAsync();
        foreach (RecoveryStage stage in (RecoveryStage[])[RecoveryStage.LossOrdered, RecoveryStage.Ended])
            cluster[1].Metrics.OnEvent(new RecoveryEvent(stage, RecoveryReason.Damaged, default, default));
        await AssertShownAsync(cluster.Endpoints[0], cluster[1]);

        cluster[1].Parts.Alerts.Sample(TimeSpan.FromHours(2));
        Assert.Empty(await AlertsOfAsync(cluster.Endpoints[0]));
    }

    [Fact]
    public async Task DEngineStatesDiffer_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, new EngineServices().WithHttpApi());
        IKeyValueClient store = cluster[1].Client;
        await store.PutAsync("key", "first");
        await cluster[2].Client.GetAsync("key", ReadConsistency.Linearizable);
        FaultyMemory.FlipBit(cluster[2], "key");

        // Compaction adds the values that it removes to the digest.
        await store.PutAsync("key", "second");
        await store.CompactAsync(await store.PutAsync("other", ""));
        await AssertShownAsync(cluster.Endpoints[0], cluster[1]);
    }

    [Fact]
    public async Task DEngineStateMachineHalted_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await StartHealthyAsync();
        await cluster[1].Service(Till.Name).SendAsync(new Till.Halt());
        await AssertShownAsync(cluster.Endpoints[0], cluster[1]);
    }

    [Fact]
    public async Task DEngineCallResultFailed_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(2, new Till().Services.WithHttpApi());
        await cluster[1].Service(Till.Name).SendAsync(new Till.Pay("invoice", Till.Bank.Answers));
        foreach (EmbeddedEngine node in cluster.Running) await AssertShownAsync(cluster.Endpoints[(int)node.NodeId - 1], node);
    }

    [Fact]
    public async Task DEngineTimersDropped_is_shown_in_every_overview()
    {
        await using EmbeddedTestCluster cluster = await StartHealthyAsync();
        cluster[1].Parts.Handlers.Machines[0].Service.FailedTimerBytesMax = 800;
        for (int timer = 0; timer < 5; timer++) await cluster[1].Service(Till.Name).SendAsync(new Till.RemindAt($"{timer}", DateTimeOffset.UnixEpoch));
        await AssertShownAsync(cluster.Endpoints[0], cluster[1]);
    }

    [Fact]
    public async Task DEngineArchiveLeftBehind_is_shown_in_every_overview()
    {
        using ScratchDirectory archive = new();
        string settings = $"{RealCluster.Quick}\n[backup]\nto = '{archive.Path}'\ninterval_secs = 1";
        using (RealCluster first = await RealCluster.StartAsync(1, settings)) Assert.Equal(0, (await first.Run("backup", "now")).ExitCode);

        using RealCluster rebuilt = new(settings);
        rebuilt.Start(1);
        await rebuilt[1].UntilOutputContainsAsync("The new cluster will not start");
        await AssertShownAsync(rebuilt.Addresses[0], engine: null);
    }

    [Fact]
    public async Task DEngineCertificateExpiryImminent_is_shown_in_every_overview()
    {
        await using TlsCluster cluster = await StartWithCertificateAsync(age: TimeSpan.FromDays(100), left: TimeSpan.FromDays(1));
        await AssertShownAsync(cluster.Nodes.Endpoints[0], cluster.Nodes[1]);
    }

    [Fact]
    public async Task A_short_lived_certificate_that_is_due_for_renewal_is_not_critical()
    {
        await using TlsCluster cluster = await StartWithCertificateAsync(age: TimeSpan.FromHours(16), left: TimeSpan.FromHours(8));
        Assert.Empty(await AlertsOfAsync(cluster.Nodes.Endpoints[0]));
    }

    [BrowserFact]
    public async Task The_web_UI_shows_a_critical_alert_as_its_headline()
    {
        await using TlsCluster cluster = await StartWithCertificateAsync(age: TimeSpan.FromDays(100), left: TimeSpan.FromHours(-1));
        await using BrowserTab tab = await BrowserTab.OpenAsync($"http://{cluster.Nodes.Endpoints[0]}");
        await tab.ShowsAsync("#verdict .bad h2", "TLS certificate expired");
    }

    [SmallDiskFact]
    [Trait("Size", "Long")]
    public async Task A_follower_with_a_full_disk_is_shown_as_full_until_it_has_space_again()
    {
        using RealCluster cluster = new(RealCluster.DefaultTimeouts);
        SmallDisk disk = new(cluster.MakeDataOf(3), megabytes: 96);
        cluster.Start(1);
        cluster.Start(2);
        cluster.Start(3, disk.Around());
        await cluster.LeaderAsync();
        disk.Fill(cluster[3], leftBytes: 0);
        await UntilStatusAsync("storage_full");
        if (Browser.Path is not null)
        {
            await using BrowserTab tab = await BrowserTab.OpenAsync($"http://{cluster.Addresses[0]}");
            await tab.ShowsAsync("#verdict", "Only 2 of 3 voters are working, and writes will stop if one of them fails");
        }

        disk.FreeUpSpace(cluster[3]);
        await UntilStatusAsync("active");

        Task UntilStatusAsync(string status) => Waiting.UntilAsync(async () =>
        {
            await Session.Run("put", "key", new string('v', 20_000), "--endpoints", cluster.Addresses[0]);
            string[] lines = (await Session.Run("cluster", "--endpoints", cluster.Addresses[0])).Out.Split('\n');
            return lines.Any(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is ["3", _, "follower", var shown, ..] && shown == status);
        });
    }

    private static async Task<EmbeddedTestCluster> StartHealthyAsync()
    {
        EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(1, new Till().Services.WithHttpApi());
        await Waiting.UntilAsync(async () => await HealthOfAsync(cluster[1]) == HealthStatus.Healthy);
        return cluster;
    }

    private static async Task<TlsCluster> StartWithCertificateAsync(TimeSpan age, TimeSpan left)
    {
        TlsCluster cluster = new() { Configure = (_, tls) => tls.AllowClearText = true };
        cluster.Trust(cluster.Authority);
        cluster.Write("n1", cluster.Authority.Issue("node", TlsCluster.Loopback, TlsCluster.Now - age, TlsCluster.Now + left));
        await cluster.StartOnFilesAsync(1);
        return cluster;
    }

    /// <summary>Records 100 requests, of which the given number fail, and has the node sample its alerts at the given minute.</summary>
    private static void RecordRequests(EmbeddedEngine engine, int minute, int failures, RequestOutcome failure)
    {
        for (int request = 0; request < 100; request++)
        {
            RequestOutcome outcome = request < failures ? failure : RequestOutcome.Ok;
            engine.Metrics.Requests.Record(StoreMethods.Embedded.Put, outcome, TimeSpan.Zero, bytes: 0, new KnownSubject(Caller.Trusted));
        }

        engine.Parts.Alerts.Sample(TimeSpan.FromMinutes(minute));
    }

    private static async Task AssertShownAsync(string address, EmbeddedEngine? engine, [CallerMemberName] string test = "")
    {
        string alert = test[..^Suffix.Length];
        await Waiting.UntilAsync(async () => (await AlertsOfAsync(address)).Contains(alert));

        Session overview = await Session.Run("cluster", "--endpoints", address, "--timeout", "60");
        Assert.Matches($"(?m)^CRITICAL .*{alert}", overview.Out + overview.Error);
        Assert.Equal(0, overview.ExitCode);
        if (engine is not null) Assert.NotEqual(HealthStatus.Healthy, await HealthOfAsync(engine));
    }

    /// <summary>Returns the names of the alerts that the node gives its web UI.</summary>
    private static async Task<string?[]> AlertsOfAsync(string address)
    {
        JsonElement state = JsonElement.Parse(await Http.GetStringAsync(new Uri($"http://{address}/ui/state")));
        return [.. state.GetProperty("critical_alerts").EnumerateArray().Select(alert => alert.GetProperty("name").GetString())];
    }

    private static async Task<HealthStatus> HealthOfAsync(EmbeddedEngine engine) =>
        (await EngineHealthCheck.CheckAsync(engine, HealthStatus.Unhealthy, CancellationToken.None)).Status;
}
