using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Many callers of one client update one key.</summary>
public sealed class ContendedUpdateTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Each_function_runs_once_although_the_host_injects_a_client_for_each_caller(bool isEmbedded)
    {
        await using var cluster = new EngineCluster(1);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(new EngineServices { RequestTimeout = EngineCluster.WaitLimit, LoggerFactory = cluster.Loggers });
        if (isEmbedded)
        {
            builder.Services.AddDEngine(options => options.Cluster = cluster.OptionsOf(1).Cluster);
        }
        else
        {
            await cluster.StartNodeAsync(1);
            builder.Services.AddDEngineClient($"{cluster.EndpointOf(1)},requestTimeout=60s");
        }

        using IHost host = builder.Build();
        await host.StartAsync();
        int calls = 0;
        int[] counts = await Task.WhenAll(Enumerable.Range(0, 50)
            .Select(_ => host.Services.GetRequiredService<IKeyValueClient>().UpdateJsonAsync<int>("count", count =>
        {
            Interlocked.Increment(ref calls);
            return count + 1;
        }).AsTask()));
        await host.StopAsync();

        Assert.Equal(Enumerable.Range(1, 50), counts);
        Assert.Equal(50, calls);
    }

    [Fact]
    public async Task A_caller_that_cancels_or_throws_blocks_no_other_and_each_key_has_its_own_queue()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var store = new DelayedReads(cluster.Any.Client, key => key == "count" ? gate.Task : Task.CompletedTask);
        using var giveUp = new CancellationTokenSource();
        Task throwing = store.UpdateAsync("count", _ => throw new FormatException()).AsTask();
        Task leaving = store.UpdateJsonAsync<int>("count", count => count + 10, giveUp.Token).AsTask();
        Task<int> staying = store.UpdateJsonAsync<int>("count", count => count + 1).AsTask();

        await giveUp.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => leaving.WaitAsync(EngineCluster.WaitLimit));
        await store.UpdateJsonAsync<int>("other", count => count + 1).AsTask().WaitAsync(EngineCluster.WaitLimit);
        gate.SetResult();

        await Assert.ThrowsAsync<FormatException>(() => throwing);
        Assert.Equal(1, await staying.WaitAsync(EngineCluster.WaitLimit));
    }

    [Fact]
    public async Task In_an_outage_the_callers_time_out_together_and_not_one_after_another()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        TaskCompletionSource firstTimeout = new(TaskCreationOptions.RunContinuationsAsynchronously), secondTimeout =
            new(TaskCreationOptions.RunContinuationsAsynchronously);
        int reads = 0;
        var store = new DelayedReads(cluster.Any.Client, _ => Interlocked.Increment(ref reads) == 1 ? firstTimeout.Task : secondTimeout.Task);
        Task[] updates = [.. Enumerable.Range(0, 20).Select(_ => store.UpdateJsonAsync<int>("count", count => count + 1).AsTask())];

        firstTimeout.SetException(new NoLeaderException("No leader has answered."));
        await EngineCluster.UntilAsync(() => Volatile.Read(ref reads) == 20);
        secondTimeout.SetException(new NoLeaderException("No leader has answered."));

        foreach (Task update in updates) await Assert.ThrowsAsync<NoLeaderException>(() => update);
    }

    /// <summary>Each read first awaits the task that the test supplies for its key.</summary>
    private sealed class DelayedReads(IKeyValueClient inner, Func<string, Task> before) : IKeyValueClient
    {
        public async ValueTask<KeyValueEntry?> GetAsync(
            ReadOnlyMemory<byte> key, ReadConsistency? consistency = null, CancellationToken cancellationToken = default)
        {
            await before(System.Text.Encoding.UTF8.GetString(key.Span));
            return await inner.GetAsync(key, consistency, cancellationToken);
        }

        public ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
            inner.CommitAsync(transaction, consistency, cancellationToken);

        public ValueTask<long> PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            inner.PutAsync(key, value, cancellationToken);

        public ValueTask<ConditionalResult> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
            inner.DeleteAsync(key, cancellationToken);

        public ValueTask<ConditionalResult> CompareAndSwapAsync(
            ReadOnlyMemory<byte> key, ReadOnlyMemory<byte>? expected, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
            inner.CompareAndSwapAsync(key, expected, value, cancellationToken);

        public ValueTask<ScanPage> ScanAsync(
            ReadOnlyMemory<byte> prefix, ReadOnlyMemory<byte>? after = null, int limit = 1000,
            ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
            inner.ScanAsync(prefix, after, limit, consistency, cancellationToken);
    }
}
