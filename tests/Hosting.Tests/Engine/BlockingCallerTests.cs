namespace DEngine.Hosting.Tests.Engine;

/// <summary>Callers that are answered in one pass share threads, and must not notice.</summary>
public sealed class BlockingCallerTests
{
    private static readonly AsyncLocal<int> Identity = new();

    [Fact]
    public async Task A_caller_that_blocks_after_its_answer_holds_up_no_other()
    {
        await using EmbeddedTestCluster cluster = await EmbeddedTestCluster.StartAsync(1, new EngineServices { RequestTimeout = EngineCluster.Patience });
        IKeyValueClient client = (await cluster.WaitForLeaderAsync()).Client;
        using var others = new CountdownEvent(200);
        Task<bool> first = Task.Run(async () =>
        {
            ValueTask<long> put = client.PutAsync("first"u8.ToArray(), default);
            for (int i = others.InitialCount; i > 0; i--) _ = PutAndSignalAsync();
            await put;
            return others.Wait(EngineCluster.Patience);
        });
        Assert.True(await first);

        async Task PutAndSignalAsync()
        {
            await client.PutAsync("other"u8.ToArray(), default);
            others.Signal();
        }
    }

    [Fact]
    public async Task A_caller_without_a_context_of_its_own_does_not_get_that_of_the_one_before()
    {
        await using EmbeddedTestCluster cluster = await EmbeddedTestCluster.StartAsync(1, new EngineServices { RequestTimeout = EngineCluster.Patience });
        IKeyValueClient client = (await cluster.WaitForLeaderAsync()).Client;
        int[] found = await Task.Run(() =>
        {
            using (ExecutionContext.SuppressFlow()) return Task.WhenAll(Enumerable.Range(1, 500).Select(PutAsync));
        });
        Assert.Equal([0], found.Distinct());

        async Task<int> PutAsync(int caller)
        {
            await client.PutAsync("key"u8.ToArray(), default);
            int before = Identity.Value;
            Identity.Value = caller;
            return before;
        }
    }
}
