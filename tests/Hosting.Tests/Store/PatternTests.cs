using System.Runtime.CompilerServices;
using System.Text.Json;
using DEngine.Hosting.Tests.Access;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Updates, views and registrations across failovers, compactions and restores.</summary>
public sealed class PatternTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task Updates_of_many_writers_all_count_once_across_a_failover()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await using DEngineClient client = Connect(cluster);
        Task<int[]>[] writers = [.. Enumerable.Range(0, 4).Select(_ => AsyncEnumerable.Range(0, 25)
            .Select(async (_, token) => await client.UpdateJsonAsync<int>("count", count => count + 1, token)).ToArrayAsync().AsTask())];
        await EngineCluster.UntilAsync(async () => (await client.GetJsonAsync<int>("count"))?.Value >= 10);
        await cluster.StopNodeAsync((int)(await cluster.LeaderAsync()).NodeId);

        Assert.Equal(Enumerable.Range(1, 100), (await Task.WhenAll(writers)).SelectMany(counts => counts).Order());
    }

    [Fact]
    public async Task An_update_keeps_the_keys_expiry_and_writes_nothing_if_it_throws()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        await store.PutAsync("key", "1", Hour);
        long lease = (await store.GetAsync("key"))!.Value.Lease;
        long revision = await store.UpdateAsync("key", entry => entry?.ValueText + "x");
        await Assert.ThrowsAsync<JsonException>(() => store.UpdateJsonAsync<int>("key", count => count + 1).AsTask());
        await Assert.ThrowsAsync<InvalidOperationException>(() => store.UpdateJsonAsync<string?>("absent", _ => null).AsTask());

        Assert.True(await store.GetAsync("key") is { ValueText: "1x" } kept && (kept.Lease, kept.Revision) == (lease, revision));
    }

    [Fact]
    public async Task A_view_has_only_states_that_the_store_has_had_across_a_failover()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await using DEngineClient client = Connect(cluster);
        await client.CommitAsync(Txn.Do(Txn.PutJson("bank/a", 100), Txn.PutJson("bank/b", 0), Txn.Put("banks", "no JSON")));
        await using KeyView<int> view = await client.OpenJsonViewAsync<int>("bank/");
        Task<KeyViewState<int>[]> seen = view.ChangesAsync().TakeWhile(state => state["b"] < 100).ToArrayAsync().AsTask();
        for (int moved = 1; moved <= 100; moved++)
        {
            if (moved == 50) await cluster.StopNodeAsync((int)client.ConnectedNode!.Value);
            TxnResult result = await client.CommitAsync(Txn.Do(Txn.PutJson("bank/a", 100 - moved), Txn.PutJson("bank/b", moved)));
            if (moved % 10 == 0) Assert.Equal(moved, (await view.WaitForAsync(result.Revision).AsTask().WaitAsync(EngineCluster.WaitLimit))["b"]);
        }

        KeyViewState<int>[] states = await seen.WaitAsync(EngineCluster.WaitLimit);
        Assert.All(states, state => Assert.Equal((2, 100), (state.Count, state.Values.Sum())));
        Assert.Equal(states.Select(state => state.Revision).Distinct().Order(), states.Select(state => state.Revision));
    }

    [Fact]
    public async Task A_value_that_cannot_be_read_is_reported_and_affects_no_other()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        await store.CommitAsync(Txn.Do(Txn.PutJson("n/1", 1), Txn.PutJson("n/2", 2), Txn.PutJson((byte[])[.. "n/"u8, 0xFF], 3)));
        await using KeyView<int> view = await store.OpenJsonViewAsync<int>("n/");

        KeyViewState<int> spoilt = await view.WaitForAsync(await store.PutAsync("n/2", "two"));
        Assert.Equal(["1"], spoilt.Keys);
        Assert.Equal(["2", "\\xFF"], spoilt.Unreadable.Keys);
        Assert.Contains("n/2", spoilt.Unreadable["2"].Message, StringComparison.Ordinal);
        await using KeyView<Uri> links = await store.OpenJsonViewAsync<Uri>("links/", JsonSerializerOptions.Web);
        Assert.Equal(["none"], (await links.WaitForAsync(await store.PutAsync("links/none", "null"))).Unreadable.Keys);
        KeyViewState<int> repaired = await view.WaitForAsync(await store.PutJsonAsync("n/2", 22));
        Assert.Equal((22, 1), (repaired["2"], repaired.Unreadable.Count));
    }

    [Fact]
    public async Task WaitForAsync_needs_no_event_for_a_write_outside_the_prefix_but_waits_for_the_event_of_a_deletion()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        await store.PutAsync("n/a", "1");
        var received = new TaskCompletionSource();
        var deaf = new MeddlingClient(store);
        deaf.Watch = (keys, options, token) => store.WatchAsync(keys, options, token).Where(async (batch, _) =>
        {
            if (batch.Events.Any(change => change.Type == KeyEventType.Delete)) await received.Task.WaitAsync(token);
            return true;
        });
        await using KeyView<int> view = await deaf.OpenJsonViewAsync<int>("n/");

        Assert.Equal(1, (await view.WaitForAsync(await store.PutAsync("other", "1")).AsTask().WaitAsync(EngineCluster.WaitLimit))["a"]);
        Task<KeyViewState<int>> deleted = view.WaitForAsync((await store.DeleteAsync("n/a")).Revision).AsTask();
        await store.PutAsync("hourglass", "", TimeSpan.FromMilliseconds(200));
        await EngineCluster.UntilAsync(async () => await store.GetAsync("hourglass") is null);
        received.SetResult();
        Assert.Empty(await deleted.WaitAsync(EngineCluster.WaitLimit));
    }

    [Fact]
    public async Task A_view_that_falls_behind_a_compaction_reads_all_pages_again()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        await store.PutAsync("n/gone", "x");
        var compacted = new TaskCompletionSource();
        var slow = new MeddlingClient(store);
        slow.Watch = (keys, options, token) => compacted.Task.IsCompleted ? store.WatchAsync(keys, options, token) : FallBehindAsync(keys, options, token);
        await using KeyView<string> view = await slow.OpenViewAsync("n/", entry => entry.ValueText);

        await store.DeleteAsync("n/gone");
        foreach (int[] numbers in Enumerable.Range(0, 2100).Chunk(100)) await store.CommitAsync(Txn.Do(numbers.Select(number => Txn.Put($"n/{number}", "x"))));
        long last = await store.PutAsync("n/last", "x");
        await store.CompactAsync(last);
        compacted.SetResult();

        KeyViewState<string> state = await view.WaitForAsync(last).AsTask().WaitAsync(EngineCluster.WaitLimit);
        Assert.Equal((2101, false), (state.Count, state.ContainsKey("gone")));

        async IAsyncEnumerable<WatchBatch> FallBehindAsync(KeyRange keys, KeyWatchOptions? options, [EnumeratorCancellation] CancellationToken token)
        {
            WatchBatch start = await store.WatchAsync(keys, options, token).FirstAsync(token);
            yield return start;
            await compacted.Task.WaitAsync(token);
            await foreach (WatchBatch batch in store.WatchAsync(keys, options! with { FromRevision = start.Revision + 1 }, token)) yield return batch;
        }
    }

    [Fact]
    public async Task After_a_restore_a_view_shows_the_restored_store_and_a_registration_is_back()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient client = Connect(cluster);
        await client.PutAsync("web/old", "saved");
        using var backup = new MemoryStream();
        await cluster.Any.WriteSnapshotAsync(backup);
        await using KeyView<string> view = await client.OpenViewAsync("web/", entry => entry.ValueText);
        await using KeyRegistration own = await client.RegisterAsync("web/own", "here", Hour);
        await client.PutAsync("web/new", "lost");
        await view.WaitForAsync((await client.DeleteAsync("web/old")).Revision);

        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await cluster.StartNodeAsync(1);

        await EngineCluster.UntilAsync(() => view.Current.Keys.SequenceEqual(["old", "own"]));
        Assert.Null(view.Error);
    }

    [Fact]
    public async Task A_registration_returns_after_a_deletion_and_a_revocation_and_yields_to_a_later_one()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        KeyRegistration first = await store.RegisterAsync("own", "starting", Hour);
        await first.SetValueAsync("first");
        Assert.Equal("first", (await store.GetAsync("own"))?.ValueText);
        await store.DeleteAsync("own");
        await store.RevokeLeaseAsync((await UntilAsync("first")).Lease);
        await UntilAsync("first");

        await using (await store.RegisterAsync("own", "second", Hour)) Assert.Equal("second", (await store.GetAsync("own"))?.ValueText);
        await UntilAsync("first");
        await first.DisposeAsync();
        Assert.Null(await store.GetAsync("own"));
        Assert.Empty(await store.ListLeasesAsync().ToArrayAsync());

        async Task<KeyValueEntry> UntilAsync(string value)
        {
            KeyValueEntry? entry = null;
            await EngineCluster.UntilAsync(async () => (entry = await store.GetAsync("own"))?.ValueText == value);
            return entry!.Value;
        }
    }

    [Fact]
    public async Task A_view_or_registration_that_cannot_start_reports_the_cause_and_leaves_no_lease()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await using DEngineClient client = cluster.Connect("app");
        await Assert.ThrowsAsync<PermissionDeniedException>(() => client.OpenJsonViewAsync<int>("write/").AsTask());
        await Assert.ThrowsAsync<PermissionDeniedException>(() => client.RegisterAsync("read/a", "x").AsTask());
        Assert.Empty(await cluster.Any.Client.ListLeasesAsync().ToArrayAsync());
        await using (await client.RegisterAsync("write/a", "x")) Assert.NotNull(await cluster.Any.Client.GetAsync("write/a"));

        await using var lonely = DEngineClient.Connect($"{cluster.EndpointOf(1)},requestTimeout=100");
        await cluster.StopNodeAsync(1);
        await Assert.ThrowsAsync<NoLeaderException>(() => lonely.OpenJsonViewAsync<int>("own/").AsTask());
    }

    [Theory]
    [InlineData("view")]
    [InlineData("client")]
    [InlineData("node")]
    public async Task The_readers_of_a_view_end_with_it(string ended)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using DEngineClient client = Connect(cluster);
        await using KeyView<int> view = await (ended == "node" ? cluster.Any.Client : client).OpenJsonViewAsync<int>("n/");
        (Task<int> changes, Task waiting) = (view.ChangesAsync().CountAsync().AsTask(), view.WaitForAsync(long.MaxValue).AsTask());

        await (ended == "view" ? view.DisposeAsync().AsTask() : ended == "client" ? client.DisposeAsync().AsTask() : cluster.StopNodeAsync(1));

        Assert.Equal(1, await changes.WaitAsync(EngineCluster.WaitLimit));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting.WaitAsync(EngineCluster.WaitLimit));
    }

    private static DEngineClient Connect(EngineCluster cluster) =>
        DEngineClient.Connect([.. cluster.Running.Select(engine => cluster.EndpointOf((int)engine.NodeId)), "requestTimeout=60s"]);
}
