using System.Diagnostics;
using System.Text.Json;
using DEngine.Server.Tests.CommandLine;
using Xunit.Abstractions;

namespace DEngine.Server.Tests.Processes;

/// <summary>Real nodes join and leave under a writer.</summary>
[Trait("Size", "Long")]
public sealed class GrowthTests(ITestOutputHelper output)
{
    [Fact]
    public async Task One_node_grows_to_five_and_leaves_and_no_write_fails_or_is_lost()
    {
        using RealCluster cluster = new("[raft.snapshot]\nmax_log_entries_before_snapshot = 100\nretained_log_entries = 10", nodes: 5) { Founder = 1 };
        cluster.Start(1);
        await cluster.PutAsync("first", "1");
        await using DEngineClient client = new(new DEngineClientOptions { Endpoints = [cluster.Addresses[0]], RequestTimeout = RealCluster.WaitLimit });
        using CancellationTokenSource enough = new();
        Task<int> writing = WriteAsync(client, enough.Token);

        await JoinAsync(cluster, 2, 3);
        Assert.Equal("1 active, 2 active, 3 active", await MembersAsync(cluster, 1));

        // Members show as active before the change is committed, and until then node 1 is needed. This waits for it.
        Assert.Equal(0, (await cluster.Run("promote", "2", "3")).ExitCode);
        await cluster[1].KillAsync();
        await client.PutAsync("without", "node 1");
        cluster.Start(1);
        await JoinAsync(cluster, 4, 5);
        Assert.Equal(0, (await cluster.Run("promote", "4", "5")).ExitCode);
        Assert.Equal(0, (await cluster.Run("transfer", "1")).ExitCode);
        Session removed = await cluster.Run("remove", "1");
        Assert.Equal((0, ""), (removed.ExitCode, removed.Error));
        await cluster.UntilLoggedAsync(1, "it was removed");
        Assert.Equal("2 active, 3 active, 4 active, 5 active", await MembersAsync(cluster, 5));

        await enough.CancelAsync();
        int written = await writing;
        for (int i = 0; i < written; i++) Assert.Equal($"{i}", (await client.GetAsync($"key{i}"))?.ValueText);
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        using HttpResponseMessage old = await http.GetAsync(new Uri($"http://{cluster.Addresses[0]}/get?key=first&consistency=eventual"));
        Assert.Equal("removed", old.Headers.GetValues("DEngine-Standing").Single());
    }

    private async Task<int> WriteAsync(DEngineClient client, CancellationToken enough)
    {
        int written = 0;
        List<Task<TimeSpan>> writes = [];
        for (var clock = Stopwatch.StartNew(); !enough.IsCancellationRequested; await Task.Delay(5, CancellationToken.None))
        {
            for (; written < clock.Elapsed.TotalSeconds * 200; written++) writes.Add(PutAsync(client, written));
        }

        output.WriteLine($"{written} writes, 200 a second; the longest took {(await Task.WhenAll(writes)).Max().TotalMilliseconds:F0} ms");
        return written;
    }

    private static async Task<TimeSpan> PutAsync(DEngineClient client, int number)
    {
        long begun = Stopwatch.GetTimestamp();
        await client.PutAsync($"key{number}", $"{number}");
        return Stopwatch.GetElapsedTime(begun);
    }

    private static async Task JoinAsync(RealCluster cluster, params int[] nodes)
    {
        foreach (int node in nodes) cluster.Start(node);
        foreach (int node in nodes)
        {
            await cluster.UntilLoggedAsync(node, $"🎊 NODE {node} PROMOTED TO VOTER!");
            await cluster.UntilLoggedAsync(node, $"[Node {node}] Learner → Follower (term ");
        }
    }

    /// <summary>Returns the members as a node sees them, once a read has shown that it is up to date.</summary>
    private static async Task<string> MembersAsync(RealCluster cluster, int node)
    {
        Assert.Equal(0, (await Session.Run("get", "first", "--endpoints", cluster.Addresses[node - 1], "--wait", "--timeout", "60")).ExitCode);
        using JsonDocument shown = JsonDocument.Parse((await Session.Run("cluster", "--json", "--endpoints", cluster.Addresses[node - 1])).Out);
        return string.Join(", ", shown.RootElement.GetProperty("members").EnumerateArray().Select(m => $"{m.GetProperty("id")} {m.GetProperty("status")}"));
    }
}
