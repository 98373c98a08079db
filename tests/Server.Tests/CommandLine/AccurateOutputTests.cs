using System.Net;
using System.Text.Json;
using DEngine.Server.CommandLine;
using DEngine.Server.Tests.FrontEnds;
using DEngine.Server.Tests.Limits;
using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.CommandLine;

[Collection(nameof(Flood))]
public sealed class AccurateOutputTests
{
    [Theory]
    [InlineData("KILL", true, "refused the connection")]
    [InlineData("KILL", false, "refused the connection")]
    [InlineData("STOP", true, "did not respond")]
    [InlineData("STOP", false, "did not respond")]
    [Trait("Size", "Long")]
    public async Task With_two_of_three_nodes_down_every_command_reports_what_is_missing(string signal, bool leaderIsLeft, string sign)
    {
        using RealCluster cluster = await RealCluster.StartSteadyAsync(nodes: 3, leader: leaderIsLeft ? 3 : 1);

        // Nodes 1 and 2 alone may have acknowledged the write.
        Assert.Equal("1\n", (await Session.Run("get", "first", "--consistency", "linearizable", "--wait", "--endpoints", cluster.Addresses[2])).Out);
        await cluster[1].SignalAsync(signal);
        await cluster[2].SignalAsync(signal);
        if (signal == "KILL") await Task.WhenAll(cluster[1].WaitForExitAsync(), cluster[2].WaitForExitAsync());
        string[] verbs =
        [
            "put a 1", "get a", "delete a", "cas a 1 2", "scan", "transfer", "join 4", "promote 4",
            "remove 1", "replace 1", "upgrade", $"snapshot save {cluster.DataOf(9)}", "cluster",
        ];
        await Task.WhenAll(verbs.Select(async verb =>
        {
            Session run = await Session.Run([.. verb.Split(' '), "--endpoints", cluster.Endpoints, "--timeout", "3600"]);
            string[] output = ["the cluster has no quorum: 2 of 3", $"{cluster.Addresses[0]} {sign}", $"{cluster.Addresses[1]} {sign}", "(node 3) responded"];
            Assert.All(output, text => Assert.Contains(text, run.Out + run.Error, StringComparison.Ordinal));
            Assert.Equal(verb == "cluster" ? (0, false) : (3, true), (run.ExitCode, run.Error.Contains("Nothing was changed", StringComparison.Ordinal)));
        }));
        Assert.Equal("1\n", (await Session.Run("get", "first", "--consistency", "eventual", "--endpoints", cluster.Endpoints)).Out);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_write_that_cannot_reach_a_majority_is_rejected_with_a_definite_outcome(int leader)
    {
        using RealCluster cluster = await RealCluster.StartSteadyAsync(nodes: 2, leader);
        await using DEngineClient client =
            new(new() { Endpoints = [cluster.Addresses[0]], DiscoversMembers = false, RequestTimeout = TimeSpan.FromSeconds(2) });
        await RealCluster.UntilAsync(async () => await Record.ExceptionAsync(() => client.PutAsync("a", "1").AsTask()) is null);
        await cluster[2].KillAsync();
        using HttpClient http = new();
        await RealCluster.UntilAsync(async () =>
        {
            using HttpResponseMessage ready = await http.GetAsync(new Uri($"http://{cluster.Addresses[0]}/readyz"));
            return (await ready.Content.ReadAsStringAsync()).Contains("no connection to node 2", StringComparison.Ordinal);
        });
        Assert.Equal(ErrorCodes.NoLeader, (await Cases.WriteUntilAnsweredAsync(key => client.PutAsync(key, "2").AsTask())).Outcome);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_follower_shows_what_the_leader_knows_of_a_dead_and_of_a_wiped_member()
    {
        using RealCluster cluster = await RealCluster.StartSteadyAsync(nodes: 3, leader: 2, "env", "LOG_LEVEL=debug");
        using HttpClient http = new();
        await UntilThirdAsync(third => third.GetProperty("round_trip_us").ValueKind == JsonValueKind.Number && third.GetProperty("lag").GetInt64() == 0);
        await cluster[3].KillAsync();
        await UntilThirdAsync(third => third.GetProperty("problem").GetString() == "unreachable" && third.GetProperty("last_heard_ms").GetInt64() > 300);
        await UntilMetricAsync(2, "dengine_member_is_well{member=\"3\",node_id=\"2\"} 0");

        Directory.Delete(cluster.DataOf(3), recursive: true);
        cluster.Start(3);
        await UntilThirdAsync(third => third.GetProperty("problem").GetString() == "replaced" && third.GetProperty("digest").GetString() is null);
        await RealCluster.UntilAsync(async () => (await cluster.Run("cluster")).Out.Contains("dengine replace 3", StringComparison.Ordinal));
        await cluster[3].UntilOutputContainsAsync("dengine replace 3");
        foreach (string path in (string[])["readyz", "replica"])
            Assert.Equal(HttpStatusCode.ServiceUnavailable, (await http.GetAsync(UriOf(3, path))).StatusCode);
        await UntilMetricAsync(3, "dengine_is_ready{node_id=\"3\"} 0");
        await cluster.UntilLoggedAsync(1, "Granted node 2 a vote");
        await cluster.UntilLoggedAsync(2, "trying again: Connection refused");

        await cluster[2].KillAsync();
        string wipedFirst = string.Join(',', cluster.Addresses.Reverse());
        Assert.Equal("1\n", (await Session.Run("get", "first", "--consistency", "eventual", "--endpoints", wipedFirst)).Out);
        Assert.Contains("the cluster has no quorum", (await Session.Run("put", "a", "1", "--endpoints", wipedFirst)).Error, StringComparison.Ordinal);

        Uri UriOf(int node, string path) => new($"http://{cluster.Addresses[node - 1]}/{path}");

        Task UntilMetricAsync(int node, string line) =>
            RealCluster.UntilAsync(async () => (await http.GetStringAsync(UriOf(node, "metrics"))).Contains(line, StringComparison.Ordinal));

        Task UntilThirdAsync(Func<JsonElement, bool> isSo) => RealCluster.UntilAsync(async () =>
            JsonElement.Parse(await http.GetStringAsync(UriOf(1, "cluster"))) is var view
            && view.GetProperty("members_seen_by").GetInt32() == 2 && isSo(view.GetProperty("members")[2]));
    }

    [Fact]
    public async Task Bytes_come_back_as_they_were_put()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        byte[] value = new byte[1 << 20];
        new Random(1).NextBytes(value);
        using MemoryStream read = new();
        Terminal terminal = new(TextWriter.Null, TextWriter.Null) { In = new MemoryStream(value), RawOut = read };
        await DEngineCommandLine.RunAsync(["put", "a", "-", "--endpoints", cluster.Endpoints], terminal);
        await DEngineCommandLine.RunAsync(["get", "a", "--raw", "--endpoints", cluster.Endpoints], terminal);
        Assert.Equal(value, read.ToArray());

        string text = string.Concat(Enumerable.Repeat("ключ\"🎉€\n", 20_000));
        await File.WriteAllTextAsync(cluster.DataOf(9), text);
        await cluster.Run("put", "a", "--file", cluster.DataOf(9));
        foreach (string mistake in (string[])["--jsno", "\uFFFD"]) Assert.Equal(2, (await cluster.Run("put", "a", mistake)).ExitCode);
        foreach (string line in (string[])["put --jsno v", "cas a 1 --jsno", "get --jsno"])
            Assert.Contains("has no option --jsno", (await cluster.Run(line.Split(' '))).Error, StringComparison.Ordinal);
        await cluster.PutAsync("b", "@no-file");
        Assert.Equal(text, (await cluster.Run("get", "a", "--raw")).Out);
    }
}
