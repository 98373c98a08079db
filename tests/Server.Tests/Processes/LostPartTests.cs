using System.Net;

namespace DEngine.Server.Tests.Processes;

/// <summary>Real nodes whose newest log segment is deleted or truncated while they are down (D10).</summary>
[Trait("Size", "Long")]
public sealed class LostPartTests
{
    private const string CannotBeRead = "a snapshot that it depends on, is corrupted or missing";

    [Fact]
    public async Task A_single_node_without_its_newest_segment_logs_the_loss_and_does_not_lead()
    {
        // A checkpoint would recycle the first segment, and the test needs two.
        using RealCluster cluster = new(RealCluster.Quick + "\n[raft.snapshot]\nenable = false", nodes: 1);
        cluster.Start(1);
        await cluster.LeaderAsync();
        string value = new('v', 1_000_000);
        for (int i = 0; i < 70; i++) await cluster.PutAsync($"key{i}", value);
        await cluster.PutAsync("last", "ACKED");
        await cluster[1].KillAsync();

        string[] segments = Segments(cluster, 1);
        Assert.True(segments.Length > 1);
        File.Delete(segments[^1]);
        cluster.Start(1);
        await Waiting.UntilAsync(() => cluster.HasLogged(1, CannotBeRead));
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        await Waiting.UntilAsync(async () => await StatusAsync(http, $"http://{cluster.Addresses[0]}/healthz") == HttpStatusCode.OK);
        await cluster.OutlastElectionsAsync(1);
        Assert.NotEqual(HttpStatusCode.OK, await StatusAsync(http, $"http://{cluster.Addresses[0]}/readyz"));
        Assert.NotEqual(HttpStatusCode.OK, await StatusAsync(http, $"http://{cluster.Addresses[0]}/get?key=last&consistency=linearizable"));
    }

    [Fact]
    public async Task A_node_of_three_whose_newest_segment_is_truncated_is_repaired_by_the_others()
    {
        using RealCluster cluster = new();
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        int leader = await cluster.LeaderAsync();
        for (int i = 0; i < 30; i++) await cluster.PutAsync($"key{i}", $"value {i}");
        int victim = leader % 3 + 1;
        await cluster[victim].KillAsync();

        string newest = Segments(cluster, victim)[^1];
        byte[] bytes = File.ReadAllBytes(newest);
        using (FileStream file = File.OpenWrite(newest)) file.SetLength(Array.FindLastIndex(bytes, value => value != 0) - 600);
        cluster.Start(victim);
        await Waiting.UntilAsync(() => cluster.HasLogged(victim, CannotBeRead), () => cluster.LogOf(victim));
        await Waiting.UntilAsync(() => cluster.HasLogged(victim, "votes and counts toward a quorum again"), () => cluster.LogOf(victim));

        // The repaired node is now one of only two, so the entries that it lost must be back.
        int other = 6 - victim - leader;
        await cluster[other].KillAsync();
        await cluster.LeaderAsync();
        for (int i = 0; i < 30; i++) Assert.Equal($"value {i}{Environment.NewLine}", (await cluster.Run("get", $"key{i}")).Out);
    }

    private static string[] Segments(RealCluster cluster, int node) => [.. Directory.GetFiles(cluster.DataOf(node), "wal-*.log").Order(StringComparer.Ordinal)];

    private static async Task<HttpStatusCode> StatusAsync(HttpClient http, string url)
    {
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri(url));
            return response.StatusCode;
        }
        catch (HttpRequestException)
        {
            return HttpStatusCode.BadGateway;
        }
    }
}
