using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Tests;
using static DEngine.Hosting.Tests.Store.RemoteStoreTests;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Watches through <see cref="DEngineClient"/>.</summary>
public sealed class RemoteWatchTests
{
    [Fact]
    public async Task A_watch_resumes_after_the_leader_stops_even_in_the_middle_of_a_revision()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        IKeyValueClient store = cluster.Running.First(engine => engine != leader).Client;
        string[] keys = [.. Enumerable.Range(10, 10).Select(number => $"big/{number}")];
        foreach (string key in keys) await store.PutAsync(key, new string('v', 1 << 20));
        await using DEngineClient remote = Connect(cluster.EndpointOf((int)leader.NodeId));
        await using IAsyncEnumerator<WatchBatch> idle = await BeginAsync(remote, "late");
        await using IAsyncEnumerator<WatchBatch> split = await BeginAsync(remote, KeyRange.Prefix("big/"), withPrevious: true);

        // A node sends the third batch only when the second has been taken.
        long deleted = (await store.DeleteRangeAsync(KeyRange.Prefix("big/"))).Revision;
        List<WatchBatch> batches = [await NextEventsAsync(split)];
        await cluster.StopNodeAsync((int)remote.ConnectedNode.GetValueOrDefault(leader.NodeId));
        long late = await remote.PutAsync("late", "1");
        while (batches[^1].More) batches.Add(await NextEventsAsync(split));

        Assert.True(batches.Count > 2);
        Assert.All(batches, batch => Assert.Equal(deleted, batch.Revision));
        Assert.Equal(keys, batches.SelectMany(batch => batch.Events).Select(change => change.Previous?.KeyText));
        Assert.Equal(late, (await NextEventsAsync(idle)).Revision);
    }

    [Fact]
    public async Task An_idle_watch_is_moved_ahead_of_a_compaction_before_its_progress_is_due()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Watch.HeartbeatIntervalMs = 3_600_000);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        await using Watcher idle = await Watcher.BeginAsync(remote, "idle");
        long compacted = await remote.CompactAsync(await remote.PutAsync("busy", "1"));
        Assert.InRange((await idle.NextAsync()).Revision, compacted, long.MaxValue);
    }

    [Fact]
    public async Task A_stalled_reader_blocks_nothing_else_and_gets_the_compaction_error_after_the_events_already_sent()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        await using IAsyncEnumerator<WatchBatch> stalled = await BeginAsync(remote, "key");
        await using IAsyncEnumerator<WatchBatch> reading = await BeginAsync(remote, "key");
        List<long> written = [];
        while (written.Count < 40)
        {
            written.Add(await remote.PutAsync("key", new string('v', 100_000)));
            Assert.Equal(written[^1], (await NextEventsAsync(reading)).Revision);
        }

        await remote.CompactAsync(written[^1]);
        List<long> got = [];
        RevisionCompactedException end = await Assert.ThrowsAsync<RevisionCompactedException>(async () =>
        {
            while (got.Count < written.Count) got.Add((await NextEventsAsync(stalled)).Revision);
        });
        Assert.Equal(written[^1], end.CompactRevision);
        Assert.Equal(written[..got.Count], got);
        Assert.InRange(got.Count, 1, 8);
    }

    [Fact]
    public async Task A_watch_leaves_a_connection_that_has_fallen_silent()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        using var proxy = new LoopbackProxy(cluster.PortOf(1));
        await using var remote =
            new DEngineClient(new() { Endpoints = [proxy.Address], DiscoversMembers = false, SilenceTimeout = TimeSpan.FromMilliseconds(300) });
        await using IAsyncEnumerator<WatchBatch> watch = await BeginAsync(remote, "key");
        proxy.Pipes[^1].Stall();
        long written = await cluster.Any.Client.PutAsync("key", "1");
        Assert.Equal(written, (await NextEventsAsync(watch)).Revision);
    }

    [Fact]
    [Trait("Size", "Long")]
    public async Task A_watch_leaves_a_node_that_is_cut_off_from_its_cluster()
    {
        await using var cluster = new EngineCluster(3, EngineCluster.Quick);
        using var toThird = new LoopbackProxy(cluster.PortOf(3));
        for (int node = 1; node <= 3; node++)
            await cluster.StartNodeAsync(node, options =>
                options.Cluster.InitialCluster = [.. options.Cluster.InitialCluster.Take(2), new ClusterMember { Id = 3, Address = toThird.Address }]);
        await using DEngineClient remote = await ConnectToThirdAsync(cluster);
        await using IAsyncEnumerator<WatchBatch> watch = await BeginAsync(remote, "key");

        toThird.Dispose();
        await EngineCluster.UntilAsync(() => cluster.Engines[0]!.Leader is { NodeId: not 3 });
        long written = await cluster.Engines[0]!.Client.PutAsync("key", "1");
        Assert.Equal(written, (await NextEventsAsync(watch)).Revision);
    }

    [Fact]
    public async Task A_watch_outlasts_a_restart_and_ends_at_a_restore()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient remote = Connect(cluster.EndpointOf(1));
        using var backup = new MemoryStream();
        await cluster.Any.WriteSnapshotAsync(backup);
        await using IAsyncEnumerator<WatchBatch> watch = await BeginAsync(remote, "key");
        await cluster.StopNodeAsync(1);
        Task<WatchBatch> next = NextEventsAsync(watch);
        await (await cluster.StartNodeAsync(1)).WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal(await cluster.Any.Client.PutAsync("key", "1"), (await next).Revision);

        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await cluster.StartNodeAsync(1);
        Assert.Equal(ErrorCodes.HistoryChanged, await CodeOfAsync(NextEventsAsync(watch)));
    }

    [Fact]
    public async Task A_cancellation_a_disposal_and_a_closed_connection_each_free_the_nodes_watch()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Watch.MaxWatcherCount = 1);
        await using DEngineClient first = Connect(cluster.EndpointOf(1));
        await using DEngineClient second = Connect(cluster.EndpointOf(1));
        using var cancelling = new CancellationTokenSource();
        await using IAsyncEnumerator<WatchBatch> cancelled = await BeginAsync(first, "key", cancellationToken: cancelling.Token);
        Assert.Equal(ErrorCodes.Overloaded, await CodeOfAsync(BeginAsync(second, "key")));

        await cancelling.CancelAsync();
        await (await BeginWhenFreeAsync(first)).DisposeAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => NextEventsAsync(cancelled));
        await using IAsyncEnumerator<WatchBatch> closed = await BeginWhenFreeAsync(first);
        await first.DisposeAsync();
        await (await BeginWhenFreeAsync(second)).DisposeAsync();
        Assert.Equal(ErrorCodes.NotReady, await CodeOfAsync(NextEventsAsync(closed)));
    }

    /// <summary>Retries, because a client may connect to any of its endpoints first.</summary>
    private static async Task<DEngineClient> ConnectToThirdAsync(EngineCluster cluster)
    {
        await cluster.Engines[2]!.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        while (true)
        {
            DEngineClient client = Connect(cluster.EndpointOf(1), cluster.EndpointOf(3));
            await client.GetAsync("key");
            if (client.ConnectedNode == 3) return client;
            await client.DisposeAsync();
        }
    }

    private static async Task<IAsyncEnumerator<WatchBatch>> BeginWhenFreeAsync(DEngineClient client)
    {
        Task<IAsyncEnumerator<WatchBatch>>? begun = null;
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => begun = BeginAsync(client, "key")) is not OverloadedException);
        return await begun!;
    }

    /// <summary>Opens a watch from the current revision, and waits until it has started.</summary>
    private static async Task<IAsyncEnumerator<WatchBatch>> BeginAsync(
        DEngineClient client, KeyRange keys, bool withPrevious = false, CancellationToken cancellationToken = default)
    {
        var options = new KeyWatchOptions { WithProgress = true, WithPrevious = withPrevious };
        IAsyncEnumerator<WatchBatch> watch = client.WatchAsync(keys, options, cancellationToken).GetAsyncEnumerator(cancellationToken);
        Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(EngineCluster.WaitLimit, CancellationToken.None));
        Assert.Empty(watch.Current.Events);
        return watch;
    }

    private static async Task<WatchBatch> NextEventsAsync(IAsyncEnumerator<WatchBatch> watch)
    {
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        do Assert.True(await watch.MoveNextAsync().AsTask().WaitAsync(timeout.Token));
        while (watch.Current.Events.Count == 0);
        return watch.Current;
    }
}
