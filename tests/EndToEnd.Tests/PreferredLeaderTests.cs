using DEngine.Server.Tests.Processes;

namespace DEngine.EndToEnd.Tests;

public sealed class PreferredLeaderTests
{
    [Fact]
    [Trait("Size", "Medium")]
    public async Task A_preferred_node_that_is_restarted_gets_leadership_back_and_no_write_fails()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 3, $"preferred_leaders = [1, 7]\n{RealCluster.Quick}");
        await UntilFirstLeadsAsync();
        await cluster.UntilLoggedAsync(2, "Node 7 is in cluster.preferred_leaders");
        using var stop = new CancellationTokenSource();
        await using var client = new DEngineClient(new DEngineClientOptions { Endpoints = [.. cluster.Addresses], RequestTimeout = RealCluster.WaitLimit });
        Task<int> writes = Task.Run(async () =>
        {
            int count = 0;
            for (; !stop.IsCancellationRequested; await Task.Delay(5)) await client.PutAsync("count", $"{++count}");
            return count;
        });

        Assert.Equal(0, await cluster[1].TerminateAsync());
        await cluster.LeaderAsync(other: 1);
        cluster.Start(1);
        await UntilFirstLeadsAsync();
        await stop.CancelAsync();

        Assert.Equal($"{await writes}\n", (await cluster.Run("get", "count")).Out);
        await RealCluster.UntilAsync(async () => (await cluster.Run("transfer", "2")).ExitCode == 0
            && (await cluster.Run("cluster")).Out.Contains("a transfer has suspended the preference for another 60 min", StringComparison.Ordinal));

        Task UntilFirstLeadsAsync() => RealCluster.UntilAsync(async () => await cluster.LeaderAsync() == 1);
    }
}
