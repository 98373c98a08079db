using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.CommandLine;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class AdviceTests
{
    [Fact]
    public async Task A_command_does_not_wait_for_a_wiped_endpoint()
    {
        using RealCluster cluster = await StartAsync();
        await WipeAsync(cluster, 3);
        Session put = await Session.Run("put", "a", "1", "--endpoints", cluster.Addresses[2], "--timeout", "30", "--json");
        Assert.Matches("(?s)counts as a cluster member.*Nothing was changed.*dengine replace 3", put.Error);
        Assert.Equal((3, "not_ready"), (put.ExitCode, CodeOf(put)));
    }

    [Fact]
    public async Task An_eventual_read_at_a_wiped_node_fails_and_names_the_remedy()
    {
        using RealCluster cluster = await StartAsync();
        await WipeAsync(cluster, 3);
        foreach (string verb in (string[])["get first", "scan --json", $"snapshot save {cluster.DataOf(9)} --force"])
        {
            Task<Session> ReadAsync(int node) => Session.Run([.. verb.Split(' '), "--consistency", "eventual", "-e", cluster.Addresses[node - 1]]);
            Session wiped = await ReadAsync(3);
            Assert.Equal(3, wiped.ExitCode);
            Assert.Contains("dengine replace 3", wiped.Error, StringComparison.Ordinal);
            Assert.Equal("", (await ReadAsync(1)).Error);
        }
    }

    [Fact]
    public async Task A_transfer_to_a_wiped_node_advises_its_replacement()
    {
        using RealCluster cluster = await StartAsync();
        await WipeAsync(cluster, 3);
        Session transfer = await cluster.Run("transfer", "3");
        Assert.Contains("`dengine replace 3`", transfer.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("start it", transfer.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_two_of_three_wiped_the_advice_is_to_recover_the_third()
    {
        using RealCluster cluster = await StartAsync();
        await WipeAsync(cluster, 2);
        await WipeAsync(cluster, 3);
        Assert.Contains("dengine recover", await ReadinessAsync(cluster, 3), StringComparison.Ordinal);
        await UntilPrintsAsync(cluster, 1, "No leader is known", "does not recognize the data directories of nodes 2 and 3");
        foreach (string endpoints in (string[])[cluster.Endpoints, cluster.Addresses[0]])
        {
            Session put = await Session.Run("put", "a", "1", "--endpoints", endpoints, "--timeout", "60");
            string advice = put.Error.Split('\n').First(line => line.Contains("the cluster has no quorum", StringComparison.Ordinal));
            Assert.Matches("the cluster has no quorum.*Restore their original data directories.*dengine recover", advice);
            Assert.DoesNotContain("Start", advice, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task A_node_without_a_majority_names_the_frozen_voters()
    {
        using RealCluster cluster = await StartAsync();
        await cluster[2].SignalAsync("STOP");
        await cluster[3].SignalAsync("STOP");
        await UntilPrintsAsync(cluster, 1, "No leader is known", "no response from nodes 2 and 3");
    }

    [Fact]
    public async Task A_command_line_failure_is_printed_as_JSON_if_requested()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 2);
        Assert.Equal("failed", CodeOf(await cluster.Run("put", "a", "--file", cluster.DataOf(9), "--json")));
        await cluster[2].KillAsync();
        await UntilPrintsAsync(cluster, 1, "no connection");
        Assert.Equal("no_leader", CodeOf(await Session.Run("put", "a", "1", "--endpoints", cluster.Endpoints, "--json", "--timeout", "60")));
        Assert.Equal("unreachable", CodeOf(await Session.Run("put", "a", "1", "--endpoints", cluster.Addresses[1], "--json")));
    }

    [Fact]
    public async Task A_command_reports_once_that_it_is_waiting_for_a_frozen_endpoint()
    {
        using TcpListener frozen = new(IPAddress.Loopback, 0);
        frozen.Start();
        Session put = await Session.Run("put", "a", "1", "--endpoints", $"{frozen.LocalEndpoint}", "--timeout", "6");
        Assert.Matches(
            $"^dengine: no endpoint is responding; retrying for up to 6 s in total\n  {frozen.LocalEndpoint} did not respond in time\n"
            + "dengine: the request timed out",
            put.Error);
    }

    private static string? CodeOf(Session session) => JsonElement.Parse(session.Out).GetProperty("error").GetString();

    private static async Task<RealCluster> StartAsync()
    {
        RealCluster cluster = await RealCluster.StartAsync(nodes: 3, RealCluster.DefaultTimeouts);
        await cluster.Run("transfer", "1");
        return cluster;
    }

    private static async Task WipeAsync(RealCluster cluster, int node)
    {
        await cluster[node].KillAsync();
        Directory.Delete(cluster.DataOf(node), recursive: true);
        cluster.Start(node);
        await cluster.UntilLoggedAsync(node, $"dengine replace {node}");
        await UntilPrintsAsync(cluster, node, "is not the one that the cluster knows");
    }

    private static Task UntilPrintsAsync(RealCluster cluster, int node, params string[] texts) => RealCluster.UntilAsync(async () =>
        await ReadinessAsync(cluster, node) is var reported && texts.All(text => reported.Contains(text, StringComparison.Ordinal)));

    private static async Task<string> ReadinessAsync(RealCluster cluster, int node)
    {
        using HttpClient http = new();
        using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{cluster.Addresses[node - 1]}/readyz"));
        return await response.Content.ReadAsStringAsync();
    }
}
