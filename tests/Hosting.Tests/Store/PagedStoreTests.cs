using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Store;

/// <summary>The default store on real files. A budget of 16 MiB has a cache of 1 MiB, and a checkpoint after each MiB of log.</summary>
public sealed class PagedStoreTests
{
    private const int Keys = 300, ValueBytes = 50_000;

    [Theory]
    [InlineData(StateMachineKind.Paged)]
    [InlineData(StateMachineKind.Memory)]
    [InlineData(StateMachineKind.Faster)]
    public async Task Values_and_history_in_pages_open_with_every_setting(StateMachineKind next)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, Small);
        long first = await cluster.Any.Client.PutAsync("k0", ValueOf(0, round: 7));
        await FillAsync(cluster.Any.Client, round: 0);
        await cluster.StopNodeAsync(1);
        Assert.NotEmpty(PagesOf(cluster, 1));

        IKeyValueClient store = (await cluster.StartNodeAsync(1, options => (options.Storage.StateMachine, options.Memory.MaxBytes) = (next, 0))).Client;

        await VerifyAsync(store, round: 0);
        Assert.Equal(ValueOf(0, round: 7), (await store.GetAtAsync("k0", first))?.ValueText);
    }

    [Fact]
    public async Task Writes_compare_and_keep_values_that_are_on_disk()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, Small);
        IKeyValueClient store = cluster.Any.Client;
        await FillAsync(store, round: 0);

        await store.CommitAsync(Txn.Do(Txn.Put("k1", "", new PutOptions { KeepValue = true })));
        TxnResult same = await store.CommitAsync(Txn.If(Txn.Value("k2").Is(ValueOf(2, 0))).Then(Txn.Put("k2", "new")));
        TxnResult other = await store.CommitAsync(Txn.If(Txn.Value("k3").Is(ValueOf(3, 1))).Then(Txn.Put("k3", "new")));

        Assert.Equal((true, false), (same.Succeeded, other.Succeeded));
        Assert.Equal((ValueOf(1, 0), 2L), await store.GetAsync("k1") is { } kept ? (kept.ValueText, kept.Version) : default);
    }

    [Fact]
    public async Task Readers_get_intact_values_while_pages_are_cleaned_and_the_disk_space_is_reclaimed()
    {
        await using EngineCluster cluster =
            await EngineCluster.StartAsync(1, options => (options.Memory.MaxBytes, options.Store.KeepBytes) = (16 << 20, 1 << 20));
        IKeyValueClient store = cluster.Any.Client;
        await FillAsync(store, round: 0);
        using var done = new CancellationTokenSource();
        Task reading = Task.Run(async () =>
        {
            for (int key = 0; !done.IsCancellationRequested; key = (key + 10) % Keys)
                Assert.Equal(ValueOf(key, 0), (await store.GetAsync($"k{key}"))?.ValueText);
        });

        // Every page keeps a tenth of its values, so only cleaning frees it.
        for (int round = 1; round <= 4; round++) await FillAsync(store, round, key => key % 10 != 0);
        await done.CancelAsync();
        await reading;

        // Up to 16 MiB of dead values are not cleaned. The amount of history depends on the writer's speed, so the history is compacted first,
        // and then more than 16 MiB is deleted.
        for (int key = Keys; key < 400; key++) await store.PutAsync($"k{key}", ValueOf(key, round: 0));
        await store.CompactAsync(await store.PutAsync("last", "0"));
        await store.DeleteRangeAsync(KeyRange.All);
        await store.CompactAsync(await store.PutAsync("last", "1"));

        await EngineCluster.UntilAsync(() => PagesOf(cluster, 1).Sum(page => new FileInfo(page) is { Exists: true } file ? file.Length : 0) < 20 << 20);
    }

    [Fact]
    public async Task Nodes_that_have_lost_different_values_repair_each_other()
    {
        await using EngineCluster cluster =
            await EngineCluster.StartAsync(2, options => (options.Memory.MaxBytes, options.Storage.ScrubIntervalSecs) = (16 << 20, 1));
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await FillAsync(leader.Client, round: 0);
        string first = PagesOf(cluster, 1)[0], second = PagesOf(cluster, 2)[0];

        // Corrupts the first ten values on one node, and the eleventh on the other.
        Corrupt(first, position: 0, bytes: 10 * ValueBytes);
        Corrupt(second, position: (10 * ValueBytes) + 1000, bytes: 7);

        // A node keeps the pages of its older checkpoint too.
        await EngineCluster.UntilAsync(async () =>
        {
            await FillAsync((await cluster.LeaderAsync()).Client, round: 0, key => key >= Keys - 20);
            return !File.Exists(first) && !File.Exists(second);
        });
        foreach (EmbeddedEngine node in cluster.Running) await VerifyAsync(node.Client, round: 0);
    }

    [Fact]
    public async Task A_node_that_has_lost_a_page_serves_none_of_it_and_gets_it_back_from_a_peer()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, Small);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await FillAsync(leader.Client, round: 0);

        Corrupt(PagesOf(cluster, (int)leader.NodeId)[0]);

        await Assert.ThrowsAnyAsync<IOException>(() => VerifyAsync(leader.Client, round: 0));
        await cluster.UntilLoggedAsync("pages no longer contain any corrupted values");
        await VerifyAsync(leader.Client, round: 0);
    }

    [Fact]
    public async Task The_scrub_finds_corruption_in_unread_values_and_a_single_node_suggests_restoring_a_backup()
    {
        await using EngineCluster cluster =
            await EngineCluster.StartAsync(1, options => (options.Memory.MaxBytes, options.Storage.ScrubIntervalSecs) = (16 << 20, 1));
        await FillAsync(cluster.Any.Client, round: 0);

        Corrupt(PagesOf(cluster, 1)[0]);

        await cluster.UntilLoggedAsync("dengine snapshot restore");
        Assert.Equal(ValueOf(100, 0), (await cluster.Any.Client.GetAsync("k100"))?.ValueText);
    }

    [Fact]
    public async Task A_follower_that_was_down_gets_entries_and_no_snapshot()
    {
        // Keep the leader stable, because a new leader would have no backlog of entries for the follower.
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, (Action<DEngineOptions>)Small + EngineCluster.Steady);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        int downNode = (int)cluster.Running.First(engine => engine != leader).NodeId;
        await FillAsync(leader.Client, round: 0);
        await cluster.Engines[downNode - 1]!.Client.GetAsync("k0");
        await cluster.StopNodeAsync(downNode);
        await FillAsync(leader.Client, round: 1);

        EmbeddedEngine returned = await cluster.StartNodeAsync(downNode);

        await VerifyAsync(returned.Client, round: 1);
        Assert.DoesNotContain(cluster.Loggers.LinesOf(DEngine.Engine.EngineLog.EngineCategory),
            line => line.Contains("Received a snapshot", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Before_the_upgrade_a_stopped_node_leaves_full_snapshots_and_no_pages()
    {
        await using var cluster = new EngineCluster(1, options => options.Memory.MaxBytes = 64 << 20) { KnownLevel = FeatureLevel.Second };
        await FillAsync((await cluster.StartNodeAsync(1)).Client, round: 0);
        Assert.NotEmpty(PagesOf(cluster, 1));

        await cluster.StopNodeAsync(1);

        Assert.Empty(PagesOf(cluster, 1));
        await VerifyAsync((await cluster.StartNodeAsync(1)).Client, round: 0);
    }

    [Fact]
    public async Task A_single_node_that_cannot_read_a_value_accepts_the_writes_that_do_not_need_it()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, Small);
        IKeyValueClient store = cluster.Any.Client;
        await FillAsync(store, round: 0);
        _ = MakeUnreadable(PagesOf(cluster, 1)[0]);

        await Assert.ThrowsAnyAsync<IOException>(async () => await store.GetAsync("k0"));
        await cluster.UntilLoggedAsync("Reads of that value fail on this node; its key is");

        await store.PutAsync("k0", "new");
        await store.DeleteAsync("k1");
        Assert.True((await store.CommitAsync(Txn.If(Txn.Value("k0").Is("new"), Txn.Value("k200").Is(ValueOf(200, 0))).Then(Txn.Put("seen", "1")))).Succeeded);
    }

    [Fact]
    public async Task The_first_write_to_need_an_unreadable_value_is_rejected_naming_its_key_and_succeeds_when_the_file_is_back()
    {
        await using var cluster = new EngineCluster(1, Small) { RequestTimeout = TimeSpan.FromSeconds(3) };
        IKeyValueClient store = (await cluster.StartNodeAsync(1)).Client;
        await FillAsync(store, round: 0);
        Action putBack = MakeUnreadable(PagesOf(cluster, 1)[0]);
        Txn comparing = Txn.If(Txn.Value("k0").Is(ValueOf(0, 0))).Then(Txn.Put("seen", "1"));

        var rejection = await Assert.ThrowsAsync<NoLeaderException>(() => store.CommitAsync(comparing).AsTask());

        Assert.Contains("the key k0 is", rejection.Message, StringComparison.Ordinal);
        Assert.Null(await store.GetAsync("seen"));
        Assert.False((await store.CommitAsync(Txn.If(Txn.Value("k100").Is("other")).Then(Txn.Put("k0", "", new PutOptions { KeepValue = true })))).Succeeded);
        putBack();
        await store.GetAsync("k0");
        Assert.True((await store.CommitAsync(comparing)).Succeeded);
    }

    [Fact]
    public async Task Writes_to_a_single_node_keep_their_order_while_values_are_read_for_them()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, Small);
        IKeyValueClient store = cluster.Any.Client;
        await FillAsync(store, round: 0);

        List<Task<TxnResult>> writes = [];
        for (int key = 0; key < 100; key++)
        {
            writes.Add(store.CommitAsync(Txn.If(Txn.Value($"k{key}").IsNot("new")).Then(Txn.Put("last", $"{key}"))).AsTask());
            writes.Add(store.CommitAsync(Txn.Do(Txn.Put($"k{key}", "new"))).AsTask());
        }

        TxnResult[] results = await Task.WhenAll(writes);
        Assert.All(results, result => Assert.True(result.Succeeded));
        Assert.Equal(results.Select(result => result.Revision).Order(), results.Select(result => result.Revision));
    }

    [Fact]
    public async Task A_node_resumes_applying_when_its_page_becomes_readable_again()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2, Small);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await FillAsync(leader.Client, round: 0);
        (string Path, byte[] Sound)[] pages =
            [.. cluster.Running.Select(node => PagesOf(cluster, (int)node.NodeId)[0]).Select(page => (page, File.ReadAllBytes(page)))];
        foreach ((string page, _) in pages) Corrupt(page);
        Task<TxnResult> comparing = leader.Client.CommitAsync(Txn.If(Txn.Value("k0").Is(ValueOf(0, 0))).Then(Txn.Put("seen", "1"))).AsTask();
        await cluster.UntilLoggedAsync("Reads of that value fail on this node");

        foreach ((string page, byte[] sound) in pages) await File.WriteAllBytesAsync(page, sound);
        foreach (EmbeddedEngine node in cluster.Running) await node.Client.GetAsync("k0", ReadConsistency.Eventual);

        Assert.True((await comparing).Succeeded);
    }

    [Fact]
    public async Task A_single_node_rejects_transactions_that_may_compare_a_lost_value_and_keeps_running()
    {
        await using var cluster = new EngineCluster(1, Small) { RequestTimeout = TimeSpan.FromSeconds(3) };
        IKeyValueClient store = (await cluster.StartNodeAsync(1)).Client;
        await FillAsync(store, round: 0);
        Corrupt(PagesOf(cluster, 1)[0]);
        await Assert.ThrowsAnyAsync<IOException>(() => store.GetAsync("k0").AsTask());
        await cluster.UntilLoggedAsync("Reads of that value fail on this node");

        var rejection = await Assert.ThrowsAsync<NoLeaderException>(
            () => store.CommitAsync(Txn.If(Txn.Value("k50").Is(ValueOf(50, 0)), Txn.Value("k0").Is("x")).Then(Txn.Put("k", "1"))).AsTask());

        Assert.Contains("corrupted", rejection.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<NotReadyException>(() => cluster.Any.WriteSnapshotAsync(Stream.Null));
        await cluster.UntilLoggedAsync("its key is k0.");
        await cluster.StopNodeAsync(1);
        store = (await cluster.StartNodeAsync(1)).Client;
        await Assert.ThrowsAsync<NoLeaderException>(() => store.CommitAsync(Txn.If(Txn.Value("k0").Is("x")).Then(Txn.Put("k", "1"))).AsTask());
        await store.PutAsync("k0", "new");
    }

    [Fact]
    public async Task A_single_node_that_cannot_replay_its_log_suggests_the_archive_first_and_salvage_last()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, Small);
        await FillAsync(cluster.Any.Client, round: 0);
        await cluster.StopNodeAsync(1);
        IKeyValueClient store = (await cluster.StartNodeAsync(1, options => options.Memory.MaxBytes = 0)).Client;
        await store.CommitAsync(Txn.If(Txn.Value("k0").Is(ValueOf(0, 0))).Then(Txn.Put("k0", "new")));
        await cluster.StopNodeAsync(1);
        Corrupt(PagesOf(cluster, 1)[0]);

        Exception rejection = await Record.ExceptionAsync(() => cluster.StartNodeAsync(1)) ?? await NodeWatch.TakeAsync(cluster.Fatal);

        Assert.Matches("intact copy.*restore --from ARCHIVE.*restore FILE.*--salvage", rejection.Message);
    }

    [Fact]
    public async Task A_page_that_is_deleted_while_it_is_open_is_written_again()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, Small);
        await FillAsync(cluster.Any.Client, round: 0);
        await cluster.Any.Client.GetAsync("k0");

        File.Delete(PagesOf(cluster, 1)[0]);
        await FillAsync(cluster.Any.Client, round: 0, key => key >= 200);
        await cluster.StopNodeAsync(1);

        await VerifyAsync((await cluster.StartNodeAsync(1)).Client, round: 0);
    }

    /// <summary>Replaces the page with a directory. No operating system opens one as a file, and the error differs from a missing file's.</summary>
    /// <returns>An action that restores the page.</returns>
    private static Action MakeUnreadable(string page)
    {
        byte[] sound = File.ReadAllBytes(page);
        File.Delete(page);
        Directory.CreateDirectory(page);
        return () =>
        {
            File.WriteAllBytes(page + ".copy", sound);
            Directory.Delete(page);
            File.Move(page + ".copy", page);
        };
    }

    private static void Small(DEngineOptions options) => options.Memory.MaxBytes = 16 << 20;

    private static string ValueOf(int key, int round) => $"{key}/{round}".PadRight(ValueBytes, (char)('a' + (key % 26)));

    private static string[] PagesOf(EngineCluster cluster, int node) =>
        [.. Directory.GetFiles(cluster.DirectoryOf(node), "*.page").Order(StringComparer.Ordinal)];

    private static async Task FillAsync(IKeyValueClient store, int round, Func<int, bool>? which = null)
    {
        foreach (int key in Enumerable.Range(0, Keys).Where(which ?? (_ => true))) await store.PutAsync($"k{key}", ValueOf(key, round));
    }

    private static async Task VerifyAsync(IKeyValueClient store, int round)
    {
        for (int key = 0; key < Keys; key++) Assert.Equal(ValueOf(key, round), (await store.GetAsync($"k{key}", ReadConsistency.Linearizable))?.ValueText);
    }

    private static void Corrupt(string page, int position = 100, int bytes = 7)
    {
        using FileStream file = new(page, FileMode.Open, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
        file.Position = position;
        file.Write(new byte[bytes]);
    }
}
