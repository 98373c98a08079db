using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using static DEngine.Txn;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Watches at a single node.</summary>
public sealed class WatchTests
{
    public static TheoryData<StateMachineKind> Stores => [StateMachineKind.Memory, StateMachineKind.Faster];

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task Each_revision_is_one_batch_in_order_with_the_previous_values_and_filters_asked_for(StateMachineKind kind)
    {
        await using EngineCluster cluster = await StartAsync(kind);
        IKeyValueClient store = cluster.Any.Client;
        long before = await store.PutAsync("app/a", "0");
        await using Watcher all = await Watcher.BeginAsync(store, KeyRange.Prefix("app/"), new() { WithPrevious = true });
        await using Watcher puts = await Watcher.BeginAsync(store, "app/a", new() { SkipDeletes = true });
        await using Watcher deletes = await Watcher.BeginAsync(store, KeyRange.Between("app/b", "app/c"), new() { SkipPuts = true });

        await store.CommitAsync(Do(Put("app/b", "1"), Put("other", "x"), Put("app/a", "1"), Put("app/c", "1")));
        await store.DeleteRangeAsync(KeyRange.Prefix("app/"));
        await store.PutAsync("app/a", "2");
        await using Watcher past = await Watcher.BeginAsync(store, "app/a", new() { FromRevision = before });

        await all.ExpectAsync("Put app/b=1, Put app/a=1 (was 0), Put app/c=1",
            "Delete app/a (was 1), Delete app/b (was 1), Delete app/c (was 1)", "Put app/a=2");
        await puts.ExpectAsync("Put app/a=1", "Put app/a=2");
        await deletes.ExpectAsync("Delete app/b");
        await past.ExpectAsync("Put app/a=0", "Put app/a=1", "Delete app/a", "Put app/a=2");
        Assert.Equal(before - 1, past.BegunAt);
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task A_revision_larger_than_a_page_arrives_completely_in_batches_marked_More(StateMachineKind kind)
    {
        await using EngineCluster cluster = await StartAsync(kind);
        IKeyValueClient store = cluster.Any.Client;
        string[] keys = [.. Enumerable.Range(0, 12).Select(i => $"large/{i:00}")];
        foreach (string key in keys) await store.PutAsync(key, new string('x', 500_000));
        await using Watcher watcher = await Watcher.BeginAsync(store, KeyRange.All, new() { WithPrevious = true });

        DeleteResult deleted = await store.DeleteRangeAsync(KeyRange.All);

        WatchBatch[] batches = [await watcher.NextChangeAsync(), await watcher.NextAsync()];
        Assert.Equal([(deleted.Revision, true), (deleted.Revision, false)], batches.Select(batch => (batch.Revision, batch.More)));
        Assert.Equal(keys, batches.SelectMany(batch => batch.Events).Select(change => change.Entry.KeyText));
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task A_compaction_ends_a_reader_that_is_too_slow_but_not_a_watch_that_has_missed_nothing(StateMachineKind kind)
    {
        await using EngineCluster cluster = await StartAsync(kind);
        IKeyValueClient store = cluster.Any.Client;
        await using Watcher slow = await Watcher.BeginAsync(store, "busy");
        await using Watcher quick = await Watcher.BeginAsync(store, "busy");
        await using Watcher idle = await Watcher.BeginAsync(store, KeyRange.Prefix("quiet"));
        await using Watcher filtered = await Watcher.BeginAsync(store, "busy", new() { SkipPuts = true });

        long compacted = 0;
        for (int i = 0; i < 20; i++)
        {
            await store.PutAsync("busy", $"{i}");
            await quick.ExpectAsync($"Put busy={i}");
            await store.PutAsync("other", "1");
            compacted = await store.CompactAsync(await store.PutAsync("other", "2"));
        }

        await store.CommitAsync(Do(Put("quiet", "1"), Delete("busy")));

        Assert.Equal(compacted, (await Assert.ThrowsAsync<RevisionCompactedException>(slow.NextChangeAsync)).CompactRevision);
        await idle.ExpectAsync("Put quiet=1");
        await filtered.ExpectAsync("Delete busy");
        await Assert.ThrowsAsync<RevisionCompactedException>(() => Watcher.BeginAsync(store, "busy", new() { FromRevision = compacted - 1 }));
        await using Watcher oldest = await Watcher.BeginAsync(store, "other", new() { FromRevision = compacted });
        await oldest.ExpectAsync("Put other=2");
    }

    [Fact]
    public async Task The_default_limit_allows_ten_thousand_watches_and_a_cancelled_one_frees_its_slot()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        var options = new KeyWatchOptions { FromRevision = await store.PutAsync("first", "1") };
        List<Watcher> watchers = [];
        for (int i = 0; i < 10_000; i++) watchers.Add(await Watcher.BeginAsync(store, KeyRange.Prefix($"{i:0000}/"), options));

        OverloadedException rejected = await Assert.ThrowsAsync<OverloadedException>(() => Watcher.BeginAsync(store, "one more"));
        await watchers[0].CancelAsync();
        watchers.Add(await Watcher.BeginAsync(store, "one more"));
        await store.PutAsync("7777/a", "1");

        Assert.Contains("raft.watch.max_watcher_count", rejected.Message, StringComparison.Ordinal);
        await watchers[7777].ExpectAsync("Put 7777/a=1");
        await Assert.ThrowsAnyAsync<OperationCanceledException>(watchers[0].NextAsync);
        foreach (Watcher watcher in watchers) await watcher.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(Stores))]
    public async Task An_idle_watch_resumes_from_its_progress_across_a_compaction_and_a_restart(StateMachineKind kind)
    {
        await using EngineCluster cluster = await StartAsync(kind);
        IKeyValueClient store = cluster.Any.Client;
        await using Watcher idle = await Watcher.BeginAsync(store, "quiet");
        await store.PutAsync("other", "1");
        long compacted = await store.CompactAsync(await store.PutAsync("other", "2"));
        long progress = idle.BegunAt;
        while (progress < compacted) progress = (await idle.NextAsync()).Revision;

        Task<WatchBatch> waiting = idle.NextChangeAsync();
        await cluster.StopNodeAsync(1);
        await Assert.ThrowsAsync<NotReadyException>(() => waiting);
        await Assert.ThrowsAsync<NotReadyException>(() => Watcher.BeginAsync(store, "quiet", new() { FromRevision = compacted }));
        store = (await cluster.StartNodeAsync(1)).Client;
        await using Watcher resumed = await Watcher.BeginAsync(store, "quiet", new() { FromRevision = progress + 1 });
        await store.PutAsync("quiet", "1");

        await resumed.ExpectAsync("Put quiet=1");
    }

    [Fact]
    public async Task Progress_of_a_watch_from_a_future_revision_never_leads_back_before_it()
    {
        await using EngineCluster cluster = await StartAsync(StateMachineKind.Memory);
        long future = await cluster.Any.Client.PutAsync("key", "1") + 1000;
        await using Watcher watcher = await Watcher.BeginAsync(cluster.Any.Client, "key", new() { FromRevision = future });
        await cluster.Any.Client.PutAsync("key", "2");

        WatchBatch[] idle = [await watcher.NextAsync(), await watcher.NextAsync()];

        Assert.Equal(future - 1, watcher.BegunAt);
        Assert.All(idle, batch => Assert.Equal((future - 1, 0), (batch.Revision, batch.Events.Count)));
    }

    [Fact]
    public async Task A_watch_without_progress_gets_only_events()
    {
        await using EngineCluster cluster = await StartAsync(StateMachineKind.Memory);
        IKeyValueClient store = cluster.Any.Client;
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        var options = new KeyWatchOptions { FromRevision = await store.PutAsync("other", "1") };
        Task<WatchBatch> first = store.WatchAsync("key", options, timeout.Token).FirstAsync().AsTask();
        await using Watcher clock = await Watcher.BeginAsync(store, "key");
        await clock.NextAsync();

        await store.PutAsync("key", "1");

        Assert.Equal("Put key=1", Watcher.Describe(await first));
    }

    private static Task<EngineCluster> StartAsync(StateMachineKind kind) =>
        EngineCluster.StartAsync(1, options => (options.Storage.StateMachine, options.Watch.HeartbeatIntervalMs) = (kind, 100));
}
