namespace DEngine.Hosting.Tests.Engine;

public sealed class NativeClientTests
{
    [Fact]
    public async Task A_result_does_not_alias_the_buffer_of_its_caller()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient client = DEngineClient.Connect(cluster.EndpointOf(1));
        await client.PutAsync("key1", "1");
        byte[] buffer = "key1"u8.ToArray();
        ValueTask<KeyValueEntry?> reading = client.GetAsync(buffer);
        buffer.AsSpan().Fill((byte)'X');
        Assert.Equal("key1", (await reading)!.Value.KeyText);
    }

    [Fact]
    public async Task Increments_are_applied_once_while_the_connected_node_is_stopped_and_comes_back()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        var options = new DEngineClientOptions
        {
            Endpoints = [cluster.EndpointOf(1), cluster.EndpointOf(2), cluster.EndpointOf(3)],
            RequestTimeout = TimeSpan.FromSeconds(30),
        };
        await using var client = new DEngineClient(options);
        await client.PutAsync("counter", "0");
        int acknowledged = 0;
        using var done = new CancellationTokenSource();
        Task counting = Task.Run(async () =>
        {
            // With one writer, each compare-and-swap must succeed, unless a retry was applied a second time.
            while (!done.IsCancellationRequested)
            {
                Assert.True((await client.CompareAndSwapAsync("counter", $"{acknowledged}", $"{acknowledged + 1}")).Succeeded);
                acknowledged++;
            }
        });

        for (int round = 0; round < 3; round++)
        {
            int node = 0;
            await Waiting.UntilAsync(() => (node = (int)(client.ConnectedNode ?? 0)) != 0 && cluster.Engines[node - 1] is not null);
            int before = Volatile.Read(ref acknowledged);
            await cluster.StopNodeAsync(node);
            await Waiting.UntilAsync(() => Volatile.Read(ref acknowledged) >= before + 20 || counting.IsCompleted);
            await cluster.StartNodeAsync(node);
            await cluster.Engines[node - 1]!.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        }

        await done.CancelAsync();
        await counting.WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal($"{acknowledged}", (await client.GetAsync("counter"))!.Value.ValueText);
    }

    [Fact]
    public async Task Many_requests_share_a_connection()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient client = DEngineClient.Connect(cluster.EndpointOf(1));
        await Task.WhenAll(Enumerable.Range(0, 3000).Select(i => client.PutAsync($"k{i}", $"{i}").AsTask())).WaitAsync(EngineCluster.WaitLimit);
        KeyValueEntry?[] read = await Task.WhenAll(Enumerable.Range(0, 3000).Select(i => client.GetAsync($"k{i}").AsTask()))
            .WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal(Enumerable.Range(0, 3000).Select(i => $"{i}"), read.Select(entry => entry!.Value.ValueText));
    }

    [Fact]
    public async Task Without_a_cluster_requests_fail_with_no_leader_and_limits_are_enforced_before_anything_is_sent()
    {
        var options = new DEngineClientOptions { Endpoints = ["127.0.0.1:1"], RequestTimeout = TimeSpan.FromMilliseconds(200) };
        await using var client = new DEngineClient(options);
        await Assert.ThrowsAsync<NoLeaderException>(async () => await client.PutAsync("a", "1"));
        await Assert.ThrowsAsync<NoLeaderException>(async () => await client.GetAsync("a"));
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await client.PutAsync(new byte[5000], new byte[1]));
        Assert.Throws<ArgumentException>(() => DEngineClient.Connect("nonsense"));
        Assert.Throws<ArgumentException>(() => DEngineClient.Connect());
    }
}
