using DEngine.Server.Tests.Processes;
using static DEngine.Server.Tests.Limits.BeyondHeap.LargeStore;

namespace DEngine.Server.Tests.Limits.BeyondHeap;

[Collection(nameof(Flood))]
[Trait("Size", "Long")]
public sealed class LargeLogTests
{
    [Fact]
    public async Task A_log_is_inspected_in_a_heap_that_is_smaller_than_it()
    {
        using RealCluster cluster = await RealCluster.StartAsync(nodes: 1);
        await using (DEngineClient client = new(new DEngineClientOptions { Endpoints = cluster.Addresses, RequestTimeout = RealCluster.Patience }))
        {
            for (int number = 0; number < 80; number++) await client.PutAsync(KeyOf(number), ValueOf(number));
        }

        await cluster[1].KillAsync();

        string said = await RunAsync([.. WithHeapOf(48), RealNode.Executable, "wal", "inspect", cluster.DataOf(1)]);

        Assert.Contains(KeyOf(79), said, StringComparison.Ordinal);
        Assert.Contains("entries 1 to ", said, StringComparison.Ordinal);
    }
}
