using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Engine;
using DEngine.Hosting.Tests.Access;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Tests the memory budget. Most tests use a budget of 16 MiB, of which 6 MiB is available for data.</summary>
public sealed class MemoryBudgetTests
{
    private const long Small = 16 << 20;

    private static readonly string Value = new('x', 100_000);

    [Fact]
    public async Task A_full_store_rejects_new_data_and_nothing_else()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, InMemory);
        IKeyValueClient store = cluster.Any.Client;
        long lease = (await store.GrantLeaseAsync(TimeSpan.FromHours(1))).Id;

        Assert.Equal(62, await FillAsync(store));

        await cluster.UntilLoggedAsync("exceed the memory budget of node 1");
        await Assert.ThrowsAsync<StorageFullException>(() => store.PutAsync("k0", Value + Value).AsTask());
        await Assert.ThrowsAsync<StorageFullException>(() => store.CommitAsync(Txn.If(Txn.Absent("k0")).Else(Txn.Put("new", Value))).AsTask());
        Assert.Equal(Value, (await store.GetAsync("k0"))?.ValueText);
        Assert.NotNull(await store.RenewLeaseAsync(lease));
        await store.PutAsync("k0", Value.ToUpperInvariant());
        await store.DeleteAsync("k1");
        await store.PutAsync("new", Value);
    }

    [Fact]
    public async Task Keys_without_values_and_their_leases_count_toward_the_budget()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, InMemory);
        var expiring = new PutOptions { TimeToLive = TimeSpan.FromHours(1) };

        await FillAsync(batch =>
            cluster.Any.Client.CommitAsync(Txn.Do([.. Enumerable.Range(0, 100).Select(key => Txn.Put($"{batch:000}/{key:00}", "", expiring))])).AsTask());

        Assert.Equal(9_100, (await cluster.Any.GetStatusAsync()).Store.Keys);
    }

    [Fact]
    public async Task The_smallest_voter_limits_the_cluster_for_as_long_as_it_runs()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        int small = (int)cluster.Running.First(engine => engine != leader).NodeId;
        await cluster.StopNodeAsync(small);
        await using DEngineClient remote = cluster.Connect(user: null, node: 6 - small - (int)leader.NodeId);
        for (int key = 0; key < 70; key++) await remote.PutAsync($"k{key}", Value);

        await cluster.StartNodeAsync(small, InMemory);

        await FillAsync(key => remote.PutAsync($"more{key}", "1").AsTask());
        await cluster.UntilLoggedAsync($"exceed the memory budget of node {small}");
        await cluster.StopNodeAsync(small);
        await EngineCluster.UntilAsync(async () => await Record.ExceptionAsync(() => remote.PutAsync("again", Value).AsTask()) is null);
    }

    [Fact]
    public async Task A_store_above_a_lowered_budget_opens_and_can_be_emptied_in_one_request()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        for (int key = 0; key < 100; key++) await cluster.Any.Client.PutAsync($"k{key}", Value);
        await cluster.StopNodeAsync(1);
        IKeyValueClient store = (await cluster.StartNodeAsync(1, InMemory)).Client;

        await Assert.ThrowsAsync<StorageFullException>(() => store.PutAsync("new", "1").AsTask());
        Assert.Equal(100, (await store.DeleteRangeAsync(KeyRange.All)).Deleted);

        Assert.Equal(62, await FillAsync(store));
    }

    [Fact]
    public async Task Every_leader_shows_the_limit_of_the_voter_with_the_smallest_budget()
    {
        await using EmbeddedTestCluster cluster =
            await SteadyCluster.StartAsync(3, configure: options => options.Memory.MaxBytes = options.Cluster.NodeId * Small);
        await cluster[1].Client.PutAsync("k", "v");
        await cluster[1].TransferLeadershipAsync(3);

        await EngineCluster.UntilAsync(async () => (await cluster[3].GetStatusAsync()).GrowthNumbers.Contains(("memory_data_limit_bytes", 6L << 20)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task History_outgrows_its_share_only_while_a_client_compacts_for_itself(bool compacts)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Memory.MaxBytes = Small);
        IKeyValueClient store = cluster.Any.Client;
        long first = await store.PutAsync("counted on", "v");
        if (compacts) await store.CompactAsync(first);

        for (int write = 0; write < 120; write++) await store.CommitAsync(Txn.Do(Enumerable.Range(0, 100).Select(static key => Txn.Put($"busy/{key}", "v"))));

        if (!compacts)
        {
            await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStatusAsync()).Store.CompactRevision > first);
            return;
        }

        // By the end of this lease, all that history is old enough to be compacted.
        await store.PutAsync("brief", "v", TimeSpan.FromSeconds(2));
        await EngineCluster.UntilAsync(async () => await store.GetAsync("brief") is null);
        Assert.NotNull(await store.GetAtAsync("counted on", first));
    }

    /// <summary>The keys take 1.3 MB of history, whose share is 1 MiB.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_largest_deletion_from_a_full_store_can_be_reverted(bool byLease)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2, options => options.Memory.MaxBytes = Small);
        IKeyValueClient store = cluster.Any.Client;
        var options = new PutOptions { Lease = byLease ? (await store.GrantLeaseAsync(TimeSpan.FromHours(1))).Id : 0 };
        for (int batch = 0; batch < 93; batch++) await UntilAcceptedAsync(() => PutHundredAsync("orders", batch, options));
        await FillAsync(batch => PutHundredAsync("others", batch, new PutOptions()));
        long before = (await store.GetRangeAsync(KeyRange.Key("none"))).Revision;

        if (byLease) await store.RevokeLeaseAsync(options.Lease);
        else await store.DeleteRangeAsync(KeyRange.Prefix("orders/"));

        // By the end of this lease, the deletion is old enough to be compacted.
        await UntilAcceptedAsync(() => store.PutAsync("brief", "v", TimeSpan.FromSeconds(3)).AsTask());
        await EngineCluster.UntilAsync(async () => await store.GetAsync("brief") is null);
        using RevertPlan plan = await store.PlanRevertAsync(KeyRange.Prefix("orders/"), before);
        Assert.Equal(9300, plan.ReadChanges().Count());

        Task PutHundredAsync(string prefix, int batch, PutOptions put) =>
            store.CommitAsync(Txn.Do(Enumerable.Range(100 * batch, 100).Select(key => Txn.Put($"{prefix}/{key:000000000}", "paid", put)))).AsTask();
    }

    [Fact]
    public async Task Deleted_keys_release_their_memory_when_the_data_needs_it()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, InMemory);
        IKeyValueClient store = cluster.Any.Client;
        Assert.Equal(62, await FillAsync(store));
        await store.DeleteRangeAsync(KeyRange.All);

        Assert.Equal(62, await FillAsync(store));

        await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStatusAsync()).Store.HistoryBytes < 2 << 20);
    }

    [Fact]
    public async Task Unbounded_history_uses_the_part_of_the_budget_that_data_leaves_free()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(
            1, options => (options.Memory.MaxBytes, options.Store.KeepBytes, options.Storage.StateMachine) = (Small, 0, StateMachineKind.Memory));
        IKeyValueClient store = cluster.Any.Client;
        long first = await store.PutAsync("k0", Value);
        for (int write = 0; write < 50; write++) await store.PutAsync("k0", Value);
        Assert.NotNull(await store.GetAtAsync("k0", first));

        Assert.Equal(62, await FillAsync(store));

        await EngineCluster.UntilAsync(async () => (await cluster.Any.GetStatusAsync()).Store.HistoryBytes < 2 << 20);
        await store.PutAsync("k0", Value);
    }

    [Fact]
    public async Task Puts_that_keep_a_large_value_cost_its_size_in_history_and_are_paced()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, InMemory);
        IKeyValueClient store = cluster.Any.Client;
        await store.PutAsync("key", Value);
        long most = 0;

        await Task.WhenAll(Enumerable.Range(0, 100).Select(async _ =>
        {
            await store.CommitAsync(Txn.Do(Txn.Put("key", "", new PutOptions { KeepValue = true })));
            long history = (await cluster.Any.GetStatusAsync()).Store.HistoryBytes;
            lock (store) most = Math.Max(most, history);
        }));

        Assert.InRange(most, 1, 4 << 20);
        Assert.Equal(Value, (await store.GetAsync("key"))?.ValueText);
    }

    [Theory]
    [InlineData(StateMachineKind.Paged)]
    [InlineData(StateMachineKind.Faster)]
    public async Task Values_on_disk_do_not_count(StateMachineKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(
            1, options => (options.Memory.MaxBytes, options.Storage.StateMachine) = (Small, kind));

        for (int key = 0; key < 200; key++) await UntilAcceptedAsync(() => cluster.Any.Client.PutAsync($"k{key}", Value).AsTask());

        Assert.Equal(200, (await cluster.Any.GetStatusAsync()).Store.Keys);
    }

    [Fact]
    public async Task The_state_that_a_node_started_with_is_freed_when_a_snapshot_replaces_it()
    {
        static void Short(DEngineOptions options) => (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries) = (10, 1);
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, Short);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        EmbeddedEngine follower = cluster.Running.First(engine => engine != leader);
        int id = (int)follower.NodeId;
        await WriteUntilSavedAsync(follower, await leader.Client.PutAsync("old", Value));
        await cluster.StopNodeAsync(id);
        await WriteUntilSavedAsync(leader, await leader.Client.PutAsync("old", "replaced") + 20);
        int[] others = [.. cluster.Running.Select(engine => (int)engine.NodeId)];
        foreach (int other in others) await cluster.StopNodeAsync(other);
        follower = await cluster.StartNodeAsync(id);
        WeakReference value = await ValueAtAsync(follower);

        foreach (int other in others) await cluster.StartNodeAsync(other);

        await EngineCluster.UntilAsync(async () => (await follower.Client.GetAsync("old", ReadConsistency.Eventual))?.ValueText == "replaced");
        await EngineCluster.UntilAsync(async () =>
        {
            // Collect rarely, because each collection pauses the tests that run in parallel.
            await Task.Delay(500);
            GC.Collect();
            return !value.IsAlive;
        });

        Task WriteUntilSavedAsync(EmbeddedEngine engine, long index) => EngineCluster.UntilAsync(async () =>
            await leader.Client.PutAsync("other", "1") > 0 && (await engine.GetStatusAsync()).SnapshotIndex >= index);
    }

    [Theory]
    [InlineData(false, null, 2304)]
    [InlineData(true, null, 1152)]
    [InlineData(true, 10_000, 10_000)]
    public void The_default_for_connections_follows_the_budget_and_a_setting_wins(bool hasTls, int? setting, int connections)
    {
        DEngineOptions options = new() { Memory = { MaxBytes = 288 << 20 }, Tls = { EnableTls = hasTls } };
        if (setting is { } given) options.Limits.MaxConnections = given;

        Assert.Equal(connections, MemoryPlan.ConnectionsOf(options));
    }

    [Fact]
    public void A_budget_given_in_megabytes_instead_of_bytes_is_a_configuration_error()
    {
        var options = new DEngineOptions { Memory = { MaxBytes = 512 } };

        Assert.Contains(ConfigurationLoader.Check(options).Mistakes, error => error.ToString().Contains("the value is in bytes", StringComparison.Ordinal));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void InMemory(DEngineOptions options) => (options.Memory.MaxBytes, options.Storage.StateMachine) = (Small, StateMachineKind.Memory);

    private static async Task<WeakReference> ValueAtAsync(EmbeddedEngine engine)
    {
        KeyValueEntry? entry = await engine.Client.GetAsync("old", ReadConsistency.Eventual);
        Assert.True(MemoryMarshal.TryGetArray(entry!.Value.Value, out ArraySegment<byte> stored));
        return new WeakReference(stored.Array);
    }

    private static Task<int> FillAsync(IKeyValueClient store) => FillAsync(key => store.PutAsync($"k{key}", Value).AsTask());

    /// <returns>The number of accepted writes.</returns>
    private static async Task<int> FillAsync(Func<int, Task> write)
    {
        int taken = 0;
        StorageFullException full = await Assert.ThrowsAsync<StorageFullException>(async () =>
        {
            for (; taken < 20_000; taken++) await UntilAcceptedAsync(() => write(taken));
        });
        Assert.Contains("memory budget", full.Message, StringComparison.Ordinal);
        return taken;
    }

    private static Task UntilAcceptedAsync(Func<Task> write) => EngineCluster.UntilAsync(async () =>
    {
        try
        {
            await write();
            return true;
        }
        catch (OverloadedException)
        {
            return false;
        }
    });
}
