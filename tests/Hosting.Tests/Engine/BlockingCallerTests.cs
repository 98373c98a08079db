namespace DEngine.Hosting.Tests.Engine;

/// <summary>Simulates a UI thread that blocks on the client.</summary>
public sealed class BlockingCallerTests
{
    [Fact]
    public async Task The_client_posts_nothing_to_its_callers_context()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient client = DEngineClient.Connect(cluster.EndpointOf(1));
        await client.PutAsync("first", "");
        var context = new CountingContext();

        await Task.Run(() =>
        {
            SynchronizationContext.SetSynchronizationContext(context);
            for (int round = 0; round < 20; round++) Task.WaitAll([.. Enumerable.Range(0, 5).Select(key => client.PutAsync($"{key}", "").AsTask())]);
            SynchronizationContext.SetSynchronizationContext(null);
        });

        Assert.Equal(0, context.Posts);
    }

    private sealed class CountingContext : SynchronizationContext
    {
        public int Posts;

        public override void Post(SendOrPostCallback d, object? state)
        {
            Interlocked.Increment(ref Posts);
            base.Post(d, state);
        }
    }
}
