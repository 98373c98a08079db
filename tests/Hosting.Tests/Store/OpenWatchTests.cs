using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>A caller can open a watch and then act, without missing the resulting events.</summary>
public sealed class OpenWatchTests
{
    [Fact]
    public async Task An_open_watch_receives_the_next_write_and_not_the_previous_one()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await using DEngineClient remote = RemoteStoreTests.Connect(cluster.EndpointOf(1));
        foreach (IKeyValueClient store in cluster.Running.Select(engine => engine.Client).Append(remote))
        {
            for (int i = 0; i < 20; i++)
            {
                long before = await cluster.Any.Client.PutAsync("reply", "before");
                await using KeyWatch watch = await store.OpenWatchAsync("reply");
                long after = await store.PutAsync("reply", "after");

                Assert.Equal(after, (await NextAsync(watch)).Revision);
                Assert.InRange(watch.StartRevision, before, after - 1);
                Assert.Equal("before", (await store.GetAtAsync("reply", watch.StartRevision))?.ValueText);
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cancelled_wait_loses_no_event_and_a_disposal_ends_the_wait_and_frees_the_watch_slot(bool isRemote)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Watch.MaxWatcherCount = 1);
        await using DEngineClient remote = RemoteStoreTests.Connect(cluster.EndpointOf(1));
        IKeyValueClient store = isRemote ? remote : cluster.Any.Client;
        using var cancelling = new CancellationTokenSource();
        await using KeyWatch watch = await store.OpenWatchAsync("key", cancellationToken: cancelling.Token);
        await Assert.ThrowsAsync<OverloadedException>(() => store.OpenWatchAsync("key").AsTask());

        Task cancelled = watch.FirstAsync(cancelling.Token).AsTask();
        await Assert.ThrowsAsync<InvalidOperationException>(() => NextAsync(watch));
        await cancelling.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        long[] written = [await store.PutAsync("key", "1"), await store.PutAsync("key", "2")];
        foreach (long revision in written) Assert.Equal(revision, (await NextAsync(watch)).Revision);

        Task waiting = NextAsync(watch);
        await watch.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(async () => await (await store.OpenWatchAsync("key")).DisposeAsync()) is null);
    }

    [Fact]
    public async Task A_watch_from_a_revision_starts_just_before_it_or_is_rejected_immediately()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        (long first, long second) = (await store.PutAsync("key", "1"), await store.PutAsync("key", "2"));
        await store.CompactAsync(second);

        await Assert.ThrowsAsync<RevisionCompactedException>(() => store.OpenWatchAsync("key", new() { FromRevision = first }).AsTask());
        await using KeyWatch watch = await store.OpenWatchAsync("key", new() { FromRevision = second, WithProgress = true });
        Assert.Equal(second - 1, watch.StartRevision);
        Assert.Empty((await NextAsync(watch)).Events);
        Assert.Equal("Put key=2", Watcher.Describe(await NextAsync(watch)));
    }

    internal static Task<WatchBatch> NextAsync(KeyWatch watch) => watch.FirstAsync().AsTask().WaitAsync(EngineCluster.WaitLimit);
}
