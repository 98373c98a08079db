using DEngine.Server.Tests.Etcd.Admin;
using DEngine.Server.Tests.Processes;
using static DEngine.Server.Tests.Limits.BeyondHeap.LargeStore;

namespace DEngine.Server.Tests.Limits.BeyondHeap;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class LargeLogTests
{
    [Fact]
    public async Task A_log_that_is_larger_than_the_heap_can_be_inspected()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1, "[raft.snapshot]\nenable = false");
        await using (DEngineClient client = new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit }))
        {
            for (int number = 0; number < 80; number++) await client.PutAsync(KeyOf(number), ValueOf(number));
        }

        await cluster[1].KillAsync();

        string output = await RunAsync([.. WithHeapOf(48), RealNode.Executable, "wal", "inspect", cluster.DataOf(1)]);

        Assert.Contains(KeyOf(79), output, StringComparison.Ordinal);
        Assert.Contains("entries 1 to ", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("wal", false)]
    [InlineData("faster", false)]
    [InlineData("wal", true)]
    public async Task A_data_directory_that_is_larger_than_the_heap_can_be_saved_and_recovered(string log, bool hasCheckpoints)
    {
        const int Puts = 120;
        string[] command = [.. WithHeapOf(64), RealNode.Executable];
        using ScratchDirectory directory = new();
        string backup = Path.Combine(directory.Path, "backup");
        using RealCluster cluster =
            await RealCluster.StartAsync(nodes: 1, $"[storage]\nlog = '{log}'\n[raft.snapshot]\nenable = {(hasCheckpoints ? "true" : "false")}");
        await using (DEngineClient client = new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.WaitLimit }))
        {
            for (int number = 0; number < Puts; number++) await client.PutAsync(KeyOf(number), ValueOf(number));
        }

        await cluster[1].KillAsync();

        await RunAsync([.. command, "snapshot", "save", backup, "--data-dir", cluster.DataOf(1)]);
        await RunAsync([.. command, "recover", "--config", cluster.Configure(1), "--yes"]);

        Assert.Contains($"{Puts + 1} keys", await RunAsync([.. command, "snapshot", "inspect", backup]), StringComparison.Ordinal);
        cluster.Start(1);
        Assert.Equal(ValueOf(Puts - 1), (await cluster.Run("get", KeyOf(Puts - 1))).Out.TrimEnd());
    }
}
