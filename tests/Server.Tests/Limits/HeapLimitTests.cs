using DEngine.Server.Tests.Processes;

namespace DEngine.Server.Tests.Limits;

public sealed class HeapLimitTests
{
    [Theory]
    [InlineData("DOTNET_GCHeapHardLimit=18000000")]
    [InlineData("DOTNET_GCHeapHardLimit=0x18000000")]
    [InlineData("COMPlus_GCHeapHardLimit=0x18000000")]
    public async Task The_budget_follows_the_heap_limit_however_that_is_written(string variable)
    {
        using RealCluster cluster = new(nodes: 1);
        cluster.Start(1, "env", variable);
        await cluster.PutAsync("ready", "1");

        Assert.Equal(288 << 20, (await cluster.ViewOfAsync(1)).GetProperty("memory_budget_bytes").GetInt64());
    }
}
