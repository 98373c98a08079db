using System.Text.Json.Nodes;
using DEngine.Server.Tests.Access;
using DEngine.Server.Tests.FrontEnds;
using static DEngine.Server.Tests.FrontEnds.Cases;

namespace DEngine.Server.Tests.CommandLine;

/// <summary><c>dengine top</c>. It covers only the last ten seconds, so each test repeats its requests until they show up.</summary>
public sealed class TopCommandTests
{
    [Theory]
    [EachFrontEnd]
    public Task The_prefixes_with_the_most_requests_bytes_and_errors_are_shown_for_every_API(FrontEnd frontEnd) =>
        FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        IKeyValueClient client = cluster.Connect(frontEnd);
        for (int i = 0; i < 2; i++) await cluster.Trusted.PutAsync($"blobs/{i}", new byte[25_000]);
        JsonNode top = null!;
        await Waiting.UntilAsync(async () =>
        {
            for (int i = 0; i < 30; i++) await client.CommitAsync(Txn.If(Txn.Absent($"users:{i}")).Then(Txn.Put($"users:{i}", "v")));
            for (int i = 0; i < 4; i++) await client.GetRangeAsync(KeyRange.Prefix("blobs/"));
            for (int i = 0; i < 2; i++) await client.PutAsync($"leased/{i}", "v", new PutOptions { Lease = 77 }).OutcomeAsync();
            top = JsonNode.Parse((await TopAsync(cluster.Nodes.Endpoints[0], "--json")).Out)!;
            return (Most("requests"), Most("bytes"), Most("errors")) == ("users:", "blobs/", "leased/")
                && Rate(top["total"]!, "bytes") > 199_000 / ((double)top["seconds"]! + 0.5);
        }, () => top.ToJsonString());

        Assert.Equal(frontEnd == FrontEnd.Embedded ? "application" : "127.0.0.1", (string?)top["callers"]![0]!["address"]);
        Assert.Equal(("blobs/", 50_014), ((string?)top["data"]!["prefixes"]![0]!["keys"]!["prefix"], (long)top["data"]!["prefixes"]![0]!["bytes"]!));

        string? Most(string measure) =>
            (string?)top["prefixes"]!.AsArray().Where(row => row!["keys"]!["prefix"] is not null)
                .MaxBy(row => Rate(row!["per_second"]!, measure))?["keys"]!["prefix"];
    });

    [Fact]
    public Task An_administrator_sees_the_users_of_all_nodes_as_escaped_text_and_a_missing_node_is_reported() =>
        FrontEndCluster.RunAsync(3, configure: null, async cluster =>
    {
        await SecuredNode.SecureAsync(cluster.Trusted.Auth);
        (string leader, uint follower) = (cluster.Nodes.Endpoints[(int)cluster.Leader.NodeId - 1], cluster.Follower.NodeId);
        IKeyValueClient app = cluster.Connect(FrontEnd.Native, cluster.Follower, "app");
        for (int i = 0; i < 2; i++) await app.GrantLeaseAsync(TimeSpan.FromHours(1));
        await cluster.Trusted.GrantLeaseAsync(TimeSpan.FromHours(1));
        Session shown = null!;
        await Waiting.UntilAsync(async () =>
        {
            for (int i = 0; i < 20; i++) await app.PutAsync((byte[])[.. "own/\e[2J\n"u8, 0xff, (byte)'/', (byte)i], "v");
            shown = await TopAsync(leader, "--user", $"root:{SecuredNode.PasswordOf("root")}");
            return shown.Out.Contains("user app", StringComparison.Ordinal);
        }, () => shown.ToString());
        Assert.Contains(@"$'own/\x1b[2J\n\xff/'*", shown.Out, StringComparison.Ordinal);
        Assert.Matches(@"owner[\s\S]* 1 +- +- +2 +-  user app at 127\.0\.0\.1", shown.Out);
        Assert.Matches("3 leases[\\s\\S]* 1 +-  no owner", shown.Out);
        Assert.DoesNotMatch("\e|NOT COUNTED", shown.Out);

        foreach (string[] login in (string[][])[[], ["--user", $"app:{SecuredNode.PasswordOf("app")}"]])
            Assert.Equal((2, ""), await TopAsync(leader, login) is var rejected ? (rejected.ExitCode, rejected.Out) : default);

        await cluster.Nodes.StopNodeAsync(follower);
        shown = await TopAsync(leader, "--user", $"root:{SecuredNode.PasswordOf("root")}");
        Assert.Contains($"NOT COUNTED: node {follower} at {cluster.Nodes.Endpoints[(int)follower - 1]} cannot be reached", shown.Out, StringComparison.Ordinal);
    });

    [Fact]
    public Task The_events_of_a_watch_count_as_its_callers_bytes() => FrontEndCluster.RunAsync(1, configure: null, async cluster =>
    {
        await using KeyWatch watch = await cluster.Connect(FrontEnd.Native).OpenWatchAsync(KeyRange.Prefix("feed/"));
        await cluster.Trusted.PutAsync("feed/1", new byte[100_000]);
        await Waiting.UntilAsync(async () => JsonNode.Parse((await TopAsync(cluster.Nodes.Endpoints[0], "--json")).Out)!["callers"]!.AsArray()
            .Any(caller => (string?)caller!["address"] == "127.0.0.1" && Rate(caller["per_second"]!, "bytes") > 5000));
    });

    private static double Rate(JsonNode rates, string measure) => (double)rates[measure]!;

    private static Task<Session> TopAsync(string endpoint, params string[] more) => Session.Run(["top", "--once", "--endpoints", endpoint, .. more]);
}
