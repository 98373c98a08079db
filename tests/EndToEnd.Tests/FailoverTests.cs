using System.Diagnostics;
using DEngine.Server.Tests.CommandLine;
using DEngine.Server.Tests.Processes;
using Xunit.Abstractions;

namespace DEngine.EndToEnd.Tests;

public sealed class FailoverTests(ITestOutputHelper output)
{
    private const int Writes = 20;

    [Fact]
    public async Task Acknowledged_writes_survive_killing_and_restarting_the_leader()
    {
        using RealCluster cluster = new(RealCluster.DefaultTimeouts);
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        int leader = await cluster.LeaderAsync();
        await WriteAsync(cluster, "before");

        long start = Stopwatch.GetTimestamp();
        await cluster[leader].KillAsync();
        await cluster.PutAsync("between", "v");
        output.WriteLine($"first write {Stopwatch.GetElapsedTime(start).TotalMilliseconds:0} ms after kill -9 of the leader");
        int second = await cluster.LeaderAsync(other: leader);
        await WriteAsync(cluster, "after");

        cluster.Start(leader);
        await ReadBackAsync(cluster, "before");
        await ReadBackAsync(cluster, "after");
        await cluster.UntilLoggedAsync(second, $"[Node {second}] Became leader (term");

        // The restarted node is now needed for the quorum, so it must have caught up.
        await cluster[second].KillAsync();
        await ReadBackAsync(cluster, "before");
        await ReadBackAsync(cluster, "after");
    }

    [Fact]
    [Trait("Size", "Medium")]
    public async Task An_admin_request_waits_until_there_is_a_leader()
    {
        using RealCluster cluster = new(RealCluster.DefaultTimeouts);
        cluster.Start(1);
        Assert.Equal(0, (await Session.Run("cluster", "--endpoints", cluster.Addresses[0], "--wait", "--timeout", "60")).ExitCode);
        Session alone = await Session.Run("replace", "2", "--endpoints", cluster.Addresses[0], "--timeout", "5");
        Assert.Equal(3, alone.ExitCode);
        Assert.Contains("the cluster has no quorum", alone.Error, StringComparison.Ordinal);

        Task<Session> early = cluster.Run("replace", "9");
        cluster.Start(2);
        cluster.Start(3);
        Assert.Contains("There is no node 9", (await early).Error, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Size", "Medium")]
    public async Task A_node_that_is_asked_to_stop_hands_over_and_ends_with_exit_code_0()
    {
        using RealCluster cluster = new();
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        int leader = await cluster.LeaderAsync();
        await WriteAsync(cluster, "before");

        Assert.Equal(0, await cluster[leader].TerminateAsync());
        long start = Stopwatch.GetTimestamp();
        await cluster.PutAsync("between", "v");
        output.WriteLine($"first write {Stopwatch.GetElapsedTime(start).TotalMilliseconds:0} ms after the leader had stopped");
        await ReadBackAsync(cluster, "before");
        Assert.DoesNotContain("   at ", cluster[leader].Output, StringComparison.Ordinal);
        Assert.Contains($"node {leader} listens on", cluster[leader].Output, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Size", "Medium")]
    public async Task While_the_leader_is_asked_to_stop_every_write_at_the_others_succeeds()
    {
        using RealCluster cluster = new();
        for (int node = 1; node <= 3; node++) cluster.Start(node);
        int leader = await cluster.LeaderAsync();
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = RealCluster.WaitLimit };
        using CancellationTokenSource stop = new();
        foreach (string address in cluster.Addresses)
            Assert.Equal(0, (await Session.Run("put", "ready", "1", "-e", address, "--wait", "--timeout", "60")).ExitCode);
        Task<TimeSpan>[] writers = [.. cluster.Addresses.Where((_, i) => i != leader - 1).Select(address => PutUntilStoppedAsync(http, address, stop.Token))];
        await UntilWrittenAsync();
        Assert.Equal(0, await cluster[leader].TerminateAsync());
        await UntilWrittenAsync();
        await stop.CancelAsync();
        foreach (Task<TimeSpan> writer in writers) output.WriteLine($"the longest write took {(await writer).TotalMilliseconds:0} ms");

        async Task UntilWrittenAsync()
        {
            int follower = (leader % 3) + 1;
            long before = await AppliedAsync();
            await Waiting.UntilAsync(async () => writers.Any(writer => writer.IsCompleted) || await AppliedAsync() >= before + 50);

            async Task<long> AppliedAsync() => (await cluster.ViewOfAsync(follower)).GetProperty("applied_index").GetInt64();
        }
    }

    /// <summary>Writes sequentially until stopped, and returns the duration of the slowest write.</summary>
    private static async Task<TimeSpan> PutUntilStoppedAsync(HttpClient http, string address, CancellationToken stop)
    {
        TimeSpan longest = TimeSpan.Zero;
        while (!stop.IsCancellationRequested)
        {
            long start = Stopwatch.GetTimestamp();
            using StringContent body = new($$"""{"key":"{{address}}","value":"v"}""");
            using HttpResponseMessage put = await http.PostAsync(new Uri($"http://{address}/put"), body, CancellationToken.None);
            Assert.True(put.IsSuccessStatusCode, await put.Content.ReadAsStringAsync(CancellationToken.None));
            if (Stopwatch.GetElapsedTime(start) > longest) longest = Stopwatch.GetElapsedTime(start);
        }
        return longest;
    }

    private static async Task WriteAsync(RealCluster cluster, string prefix)
    {
        for (int i = 0; i < Writes; i++) await cluster.PutAsync($"{prefix}/{i}", $"value {i}");
    }

    private static async Task ReadBackAsync(RealCluster cluster, string prefix)
    {
        for (int i = 0; i < Writes; i++)
        {
            Session get = await cluster.Run("get", $"{prefix}/{i}", "--consistency", "linearizable");
            Assert.True(get.Out == $"value {i}{Environment.NewLine}", $"{prefix}/{i}: {get.Out}{get.Error}");
        }
    }
}
