using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>The threads that cancel tokens are shared by the process, so no other test runs in parallel with these.</summary>
[Collection(nameof(LostTokenTests))]
[CollectionDefinition(nameof(LostTokenTests), DisableParallelization = true)]
public sealed class LostTokenTests
{
    [Fact]
    public async Task Ten_thousand_tokens_do_not_take_a_thread_each()
    {
        var lease = new Loss();
        ConcurrentBag<Thread> threads = [];
        for (int i = 0; i < 10_000; i++) new Loss(lease).Token.Register(() => threads.Add(Thread.CurrentThread));

        lease.Announce();

        await EngineCluster.UntilAsync(() => threads.Count == 10_000);
        Assert.InRange(threads.Distinct().Count(), 1, 200);
    }

    [Fact]
    public async Task Any_number_of_blocking_callbacks_delay_no_other_token()
    {
        var mayReturn = new TaskCompletionSource();
        Loss[] losses = [.. Enumerable.Range(0, 100).Select(_ => new Loss())];
        CancellationToken[] tokens = [.. losses.Select(loss => loss.Token)];
        int calls = 0;
        foreach (CancellationToken token in tokens)
        {
            token.Register(() =>
            {
                // Never block a thread pool thread, because the test itself needs the pool.
                if (!Thread.CurrentThread.IsThreadPoolThread) mayReturn.Task.Wait(EngineCluster.WaitLimit * 2);
                Interlocked.Increment(ref calls);
            });
        }

        foreach (Loss loss in losses) loss.Announce();

        await EngineCluster.UntilAsync(() => tokens.All(token => token.IsCancellationRequested));
        mayReturn.SetResult();
        await EngineCluster.UntilAsync(() => Volatile.Read(ref calls) == tokens.Length);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_lock_that_is_disposed_of_after_its_embedded_node_does_not_keep_the_node_in_memory(bool sharesLease)
    {
        WeakReference client = await UseNodeAsync(sharesLease);

        await EngineCluster.UntilAsync(() =>
        {
            GC.Collect();
            return !client.IsAlive;
        });
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task<WeakReference> UseNodeAsync(bool sharesLease)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient client = cluster.Any.Client;
        await using KeyLease? lease = sharesLease ? await client.LeaseAsync(TimeSpan.FromHours(1)) : null;
        await using KeyLock held = await client.LockAsync("report", new KeyLockOptions { Lease = lease });
        await cluster.StopNodeAsync(1);
        return new WeakReference(client);
    }
}
