using System.Text;

namespace DEngine.Server.Tests.Processes;

public sealed class StoppedFollowerTests
{
    private const int Writes = 50;

    [Fact]
    public async Task A_paused_follower_blocks_no_writes_and_catches_up_by_itself()
    {
        (int leader, int other) = (1, 2);
        using RealCluster cluster = await RealCluster.StartSteadyAsync(nodes: 3, leader);
        int stopped = cluster.Impatient!.Value;
        long term = await cluster.TermOfAsync(leader);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = RealCluster.WaitLimit };

        await cluster[stopped].SignalAsync("STOP");
        for (int i = 0; i < Writes; i++)
        {
            using StringContent body = new($$"""{"key":"k{{i}}","value":"v{{i}}"}""", Encoding.UTF8);
            using HttpResponseMessage put = await http.PostAsync(new Uri($"http://{cluster.Addresses[(i % 2 == 0 ? leader : other) - 1]}/put"), body);
            Assert.True(put.IsSuccessStatusCode, await put.Content.ReadAsStringAsync());
        }

        // The follower wakes up after its election timeout, and must not depose the leader.
        await RealCluster.UntilAsync(async () =>
            (await cluster.ViewOfAsync(leader)).GetProperty("members")[stopped - 1].GetProperty("last_heard_ms").GetInt64() > 1000);

        // The follower serves an eventual read itself, so the response shows what it has.
        await cluster[stopped].SignalAsync("CONT");
        for (int i = 0; i < Writes; i++)
        {
            Uri get = new($"http://{cluster.Addresses[stopped - 1]}/get?consistency=eventual&key=k{i}");
            Assert.Equal($"v{i}", await ValueAsync(http, get));
        }
        Assert.Equal((leader, term), (await cluster.LeaderAsync(), await cluster.TermOfAsync(leader)));
    }

    /// <summary>Polls until the key has a value, and returns it, or null after the timeout.</summary>
    private static async Task<string?> ValueAsync(HttpClient http, Uri get)
    {
        DateTime deadline = DateTime.UtcNow + RealCluster.WaitLimit;
        while (true)
        {
            Http.CallResponse reply;
            using (HttpResponseMessage response = await http.GetAsync(get)) reply = await Http.CallResponse.Of(response);
            if (reply.Code == 200) return reply.Field("value").GetString();
            if (DateTime.UtcNow > deadline) return null;
            await Task.Delay(20);
        }
    }
}
