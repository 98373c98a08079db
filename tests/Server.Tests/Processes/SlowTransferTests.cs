using DEngine.Server.Tests.CommandLine;

namespace DEngine.Server.Tests.Processes;

public sealed class SlowTransferTests
{
    /// <summary>At this bandwidth the snapshot takes 20 s to transfer, twice the default timeout of a command.</summary>
    [Fact]
    [Trait("Size", "Long")]
    public async Task Replace_waits_for_as_long_as_the_transfer_makes_progress_and_cluster_shows_it()
    {
        using RealCluster cluster = await RealCluster.StartAsync(3, """
            [raft.snapshot]
            max_log_entries_before_snapshot = 5
            retained_log_entries = 0
            max_bandwidth_mbps = 1
            chunk_size = 32768
            """);
        for (int key = 0; key < 25; key++) await cluster.PutAsync($"key{key}", new string('v', 100_000));
        int lost = (await cluster.LeaderAsync() % 3) + 1;
        await cluster[lost].TerminateAsync();
        Directory.Delete(cluster.DataOf(lost), recursive: true);
        cluster.Start(lost);
        await cluster[lost].UntilOutputContainsAsync("does not match the one recorded in the cluster membership");

        Task<Session> replacing = Session.Run("replace", $"{lost}", "--endpoints", cluster.Endpoints);
        string stage = $"node {lost} is catching up: it is receiving the leader's snapshot";
        await RealCluster.UntilAsync(async () => (await cluster.Run("cluster")).Out.Contains(stage, StringComparison.Ordinal));
        Session replaced = await replacing;

        Assert.Equal((0, ""), (replaced.ExitCode, replaced.Error));
    }
}
