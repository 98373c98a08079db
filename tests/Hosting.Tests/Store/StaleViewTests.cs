using System.Runtime.CompilerServices;
using DEngine.Connection;
using DEngine.Hosting.Tests.Engine;
using static DEngine.Hosting.Tests.Store.RemoteStoreTests;

namespace DEngine.Hosting.Tests.Store;

/// <summary>A key view either stays up to date or reports an error.</summary>
public sealed class StaleViewTests
{
    [Fact]
    public async Task A_client_finds_the_one_node_that_has_a_free_watch()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options => options.Watch.MaxWatcherCount = 1);
        await using DEngineClient client = Connect(cluster.EndpointOf(1), cluster.EndpointOf(2), cluster.EndpointOf(3));
        await client.GetAsync("n/a");
        EmbeddedEngine free = cluster.Running.First(engine => engine.NodeId != client.ConnectedNode);
        EmbeddedEngine[] full = [.. cluster.Running.Where(engine => engine != free)];
        await using KeyWatch one = await full[0].Client.OpenWatchAsync("other"), another = await full[1].Client.OpenWatchAsync("other");

        await using KeyView<string> view = await OpenAsync(client);

        Assert.Equal("1", (await WaitForAsync(view, await free.Client.PutAsync("n/a", "1")))["a"]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_view_that_has_lost_its_watch_to_another_client_has_an_error_until_a_watch_is_free(bool isRemote)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Watch.MaxWatcherCount = 2);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        (IKeyValueClient store, IKeyValueClient newcomer) = isRemote ? (remote, cluster.Any.Client) : (cluster.Any.Client, (IKeyValueClient)remote);
        await using KeyView<string> older = await OpenAsync(store), newer = await OpenAsync(store);

        long written;
        await using (await newcomer.OpenWatchAsync("other"))
        {
            written = await store.PutAsync("n/a", "1");
            await EngineCluster.UntilAsync(() => newer.Error is OverloadedException);
            Assert.Equal("1", (await WaitForAsync(older, written))["a"]);
            Assert.Null(older.Error);
        }

        Assert.Equal("1", (await WaitForAsync(newer, written))["a"]);
        await EngineCluster.UntilAsync(() => newer.Error is null);
    }

    [Fact]
    public async Task A_view_has_an_error_while_its_function_blocks_and_after_its_disposal()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        using var mayReturn = new ManualResetEventSlim();
        KeyView<bool> view = await cluster.Any.Client.OpenViewAsync("n/", _ => mayReturn.Wait(EngineCluster.WaitLimit));

        long written = await cluster.Any.Client.PutAsync("n/a", "1");
        await EngineCluster.UntilAsync(() => view.Error?.Message.Contains("must not block", StringComparison.Ordinal) == true);
        mayReturn.Set();
        await view.WaitForAsync(written).AsTask().WaitAsync(EngineCluster.WaitLimit);
        await EngineCluster.UntilAsync(() => view.Error is null);

        await view.DisposeAsync();
        Assert.IsType<ObjectDisposedException>(view.Error);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task In_an_outage_views_have_an_error_and_plain_watches_wait()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2, EngineCluster.Quick);
        await using var staying = DEngineClient.Connect($"{cluster.EndpointOf(1)},discoversMembers=false,requestTimeout=60s");
        await using var alone = DEngineClient.Connect($"{cluster.EndpointOf(2)},discoversMembers=false,requestTimeout=60s");
        IKeyValueClient embedded = cluster.Engines[0]!.Client;
        await using KeyView<string> inProcess = await OpenAsync(embedded), withoutLeader = await OpenAsync(staying), withoutNode = await OpenAsync(alone);
        await using KeyWatch first = await embedded.OpenWatchAsync("n/a"), second =
            await staying.OpenWatchAsync("n/a"), third = await alone.OpenWatchAsync("n/a");
        KeyView<string>[] views = [inProcess, withoutLeader, withoutNode];
        Task<WatchBatch[]> batches = Task.WhenAll(new[] { first, second, third }.Select(watch => watch.FirstAsync().AsTask()));

        await cluster.StopNodeAsync(2);
        await EngineCluster.UntilAsync(() => views.All(view => view.Error is NoLeaderException or NotReadyException));
        await cluster.StartNodeAsync(2);
        await cluster.LeaderAsync();
        long written = await embedded.PutAsync("n/a", "1");

        await EngineCluster.UntilAsync(() => views.All(view => view.Error is null && view.Current.ContainsKey("a")));
        Assert.All(await batches.WaitAsync(EngineCluster.WaitLimit), batch => Assert.Equal(written, batch.Revision));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_wait_for_a_write_outside_the_view_completes_before_the_watchs_progress_is_due(bool isRemote)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Watch.HeartbeatIntervalMs = 3_600_000);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        IKeyValueClient store = isRemote ? remote : cluster.Any.Client;
        await using KeyView<string> view = await OpenAsync(store);
        long written = await store.PutAsync("elsewhere", "1");

        KeyViewState<string>[] states = await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => WaitForAsync(view, written)));

        Assert.All(states, state => Assert.InRange(state.Revision, written, long.MaxValue));
        await EngineCluster.UntilAsync(() => view.Current.Revision >= written);
    }

    [Fact]
    public async Task A_wait_never_returns_a_state_from_the_other_side_of_a_restore()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient client = Connect(cluster.EndpointOf(1));
        using var backup = new MemoryStream();
        await cluster.Any.WriteSnapshotAsync(backup);
        for (int i = 0; i < 30; i++) await client.PutAsync("n/a", "lost");
        var mayNotice = new TaskCompletionSource();
        await using KeyView<string> view = await OpenAsync(new MeddlingClient(client) { Watch = NoticeLateAsync });
        Task<KeyViewState<string>> earlierWait = WaitForAsync(view, long.MaxValue);

        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await cluster.StartNodeAsync(1);
        long written = await client.PutAsync("n/a", "restored");
        Assert.True(written < view.Current.Revision);
        Task<KeyViewState<string>> laterWait = WaitForAsync(view, written);
        mayNotice.SetResult();

        Assert.Equal("restored", (await laterWait)["a"]);
        Assert.Equal(ErrorCodes.HistoryChanged, await CodeOfAsync(earlierWait));

        async IAsyncEnumerable<WatchBatch> NoticeLateAsync(KeyRange keys, KeyWatchOptions? options, [EnumeratorCancellation] CancellationToken token)
        {
            await foreach (WatchBatch batch in client.WatchAsync(keys, options, token))
            {
                yield return batch;
                await mayNotice.Task.WaitAsync(token);
            }
        }
    }

    [Fact]
    public void A_client_that_every_node_rejects_switches_nodes_ever_less_often_and_immediately_again_after_a_quiet_period()
    {
        var moves = new WatchMoves();
        int[] movedAt = [.. Enumerable.Range(0, 7200).Where(second => moves.OnRejected(endpoints: 3, TimeSpan.FromSeconds(second)))];

        Assert.Equal([0, 1, 2], movedAt[..3]);
        Assert.InRange(movedAt.Count(second => second >= 3600), 3, 40);
        Assert.True(moves.OnRejected(endpoints: 3, TimeSpan.FromSeconds(7260)));
    }

    private static ValueTask<KeyView<string>> OpenAsync(IKeyValueClient store) => store.OpenViewAsync("n/", entry => entry.ValueText);

    private static Task<KeyViewState<string>> WaitForAsync(KeyView<string> view, long revision) =>
        view.WaitForAsync(revision).AsTask().WaitAsync(EngineCluster.WaitLimit);
}
