using System.Net;
using DEngine.Server.Tests.Processes;

namespace DEngine.EndToEnd.Tests;

/// <summary>Nodes restart like a StatefulSet's pods, with the same file and address and sometimes an empty volume. No operator intervenes.</summary>
public sealed class LostVolumeTests
{
    [Fact]
    public async Task Lost_volumes_are_replaced_in_turn_and_a_node_is_ready_only_when_it_votes()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 3, $"replace_empty_after_secs = 1\n{RealCluster.Quick}");
        using HttpClient http = new();
        int[] losses = [3, 1, 3];
        for (int i = 0; i < losses.Length; i++)
        {
            await cluster.PutAsync($"key{i}", "kept");
            await cluster[losses[i]].KillAsync();
            Directory.Delete(cluster.DataOf(losses[i]), recursive: true);
            cluster.Start(losses[i]);

            // The next loss follows immediately, and would break the majority if this node did not vote yet.
            await UntilReadyAsync(losses[i]);
        }

        await cluster[2].KillAsync();
        await cluster.PutAsync("last", "by the two that were replaced");
        cluster.Start(2);
        await UntilReadyAsync(2);
        for (int i = 0; i < losses.Length; i++) Assert.Equal("kept\n", (await cluster.Run("get", $"key{i}")).Out);

        Task UntilReadyAsync(int node) => Waiting.UntilAsync(() => IsReadyAsync(http, cluster.Addresses[node - 1]), () => cluster[node].Output);
    }

    [Fact]
    [Trait("Size", "Medium")]
    public async Task The_metrics_count_no_member_that_has_been_removed()
    {
        const string OfThird = "etcd_network_peer_sent_failures_total{To=\"3\"}";
        using RealCluster cluster = await RealCluster.StartSteadyAsync(nodes: 3, leader: 1);
        using HttpClient http = new();
        await cluster[3].KillAsync();
        await UntilMetricsAsync(1, page => page.Contains(OfThird, StringComparison.Ordinal));

        Assert.Equal(0, (await cluster.Run("remove", "3")).ExitCode);

        foreach (int node in (int[])[1, 2])
            await UntilMetricsAsync(
                node, page => !page.Contains("To=\"3\"", StringComparison.Ordinal) && !page.Contains("member=\"3\"", StringComparison.Ordinal));

        Task UntilMetricsAsync(int node, Func<string, bool> isSo) =>
            RealCluster.UntilAsync(async () => isSo(await http.GetStringAsync(new Uri($"http://{cluster.Addresses[node - 1]}/metrics"))));
    }

    private static async Task<bool> IsReadyAsync(HttpClient http, string address)
    {
        try
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{address}/readyz"));
            return response.StatusCode == HttpStatusCode.OK;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
