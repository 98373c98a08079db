using System.Collections.Immutable;
using DEngine.Configuration;
using DEngine.Hosting.Tests.Access;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Quotas;
using DEngine.Quotas;

namespace DEngine.Hosting.Tests.Quotas;

public sealed class QuotaTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);
    private static readonly Quota AppUserQuota = new(QuotaKind.User, "app"), OwnPrefixQuota = new(QuotaKind.Prefix, "own/");

    [Fact]
    public async Task A_user_that_leaks_leases_is_rejected_while_others_write_and_its_leases_can_be_revoked()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1, options => options.Memory.MaxBytes = 16 << 20);
        await using DEngineClient app = cluster.Connect("app"), root = cluster.Connect("root");
        StorageFullException? rejection = null;
        while (rejection is null) rejection =
            (StorageFullException?)await Record.ExceptionAsync(() => Task.WhenAll(Enumerable.Range(0, 1000).Select(_ => app.GrantLeaseAsync(Hour).AsTask())));

        Assert.Contains("the user \"app\"", rejection.Message, StringComparison.Ordinal);
        await root.PutAsync("other", new string('x', 1_000_000));
        await root.GrantLeaseAsync(Hour);
        int held = LeasesByOwner(cluster.Any)["app"];
        await root.Auth.DeleteUserAsync("app");
        for (long? from = long.MinValue; from is not null;)
        {
            (int revoked, from) = await OwnedLeases.RevokePieceAsync(cluster.Any.Parts.Store, Caller.Trusted, "app", from.Value, CancellationToken.None);
            held -= revoked;
        }

        Assert.Equal(0, held);
        Assert.Equal([new("root", 1)], LeasesByOwner(cluster.Any));
    }

    [Fact]
    public async Task Concurrent_writes_through_all_nodes_get_exactly_the_quota()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(3);
        await SetAsync(cluster.Any, OwnPrefixQuota with { Keys = 50 });
        await SetAsync(cluster.Any, AppUserQuota with { Leases = 20 });
        await using DEngineClient one = cluster.Connect("app", 1), two = cluster.Connect("app", 2), three = cluster.Connect("app", 3);
        DEngineClient[] apps = [one, two, three];

        Assert.Equal(50, await CountDoneAsync(300, i => apps[i % 3].PutAsync($"own/{i}", "v").AsTask()));
        Assert.Equal(20, await CountDoneAsync(300, i => apps[i % 3].GrantLeaseAsync(Hour).AsTask()));
    }

    [Fact]
    public async Task A_full_prefix_rejects_only_writes_that_add_to_it()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        await store.PutAsync("own/a", "12345");
        await SetAsync(cluster.Any, OwnPrefixQuota with { Bytes = 20 });
        await store.CommitAsync(Txn.If(Txn.Absent("own/b")).Then(Txn.Put("own/b", "12345")).Else(Txn.Put("own/c", "12345")));

        StorageFullException rejection = await Assert.ThrowsAsync<StorageFullException>(() => store.PutAsync("own/a", "123456").AsTask());
        Assert.Contains("the prefix \"own/\" would exceed its quota of 20 bytes, of which 20 are used", rejection.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<StorageFullException>(() => store.CommitAsync(Txn.If(Txn.Absent("none")).Else(Txn.Put("own/c", ""))).AsTask());
        await SetAsync(cluster.Any, OwnPrefixQuota with { Bytes = 10 });
        await store.PutAsync("own/a", "54321");
        await store.PutAsync("owner", "elsewhere");
        await store.DeleteAsync("own/a");
        await store.CommitAsync(Txn.Do(Txn.Delete(KeyRange.Prefix("own/"))));
        await store.PutAsync("own/c", "12345");
    }

    [Fact]
    public async Task A_native_client_backs_off_and_keeps_to_its_rate()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await SetAsync(cluster.Any, AppUserQuota with { RequestsPerSecond = 40 });
        await using DEngineClient app = cluster.Connect("app");
        long start = TimeProvider.System.GetTimestamp();

        await Task.WhenAll(Enumerable.Range(0, 40).SelectMany(i => new Task[] { app.PutAsync($"own/{i}", "v").AsTask(), app.GetAsync($"own/{i}").AsTask() }));

        Assert.True(TimeProvider.System.GetElapsedTime(start) >= TimeSpan.FromSeconds(0.9));
    }

    [Fact]
    public async Task A_user_over_its_rate_limit_can_still_delete_and_renew()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        string token = await cluster.Any.TokenOfAsync("app");
        long lease = (await cluster.Any.ClientWith(token).GrantLeaseAsync(Hour)).Id;
        await SetAsync(cluster.Any, AppUserQuota with { RequestsPerSecond = 1 });

        // Each call gets its own client, as each HTTP request does.
        Func<IKeyValueClient, Task>[] calls =
        [
            client => client.DeleteAsync("own/k").AsTask(), client => client.RenewLeaseAsync(lease).AsTask(),
            async client => Assert.False((await client.CommitAsync(Txn.Do(Txn.Delete("own/k", withPrevious: true)))).AreValuesUnavailable),
        ];
        Assert.Equal(60, await CountDoneAsync(60, i => calls[i % 3](cluster.Any.ClientWith(token))));
        Assert.InRange(await CountDoneAsync(60, _ => cluster.Any.ClientWith(token).PutAsync("own/k", "v").AsTask()), 0, 30);
    }

    [Theory]
    [InlineData(StateMachineKind.Memory)]
    [InlineData(null)]
    public async Task Quotas_and_owners_survive_a_restart_from_a_snapshot_and_a_restore(StateMachineKind? kind)
    {
        using var backup = new MemoryStream();
        await using (EngineCluster before = await SecuredCluster.StartAsync(1, Configure))
        {
            await SetAsync(before.Any, OwnPrefixQuota with { Keys = 1 });
            await SetAsync(before.Any, AppUserQuota with { Leases = 1 });
            await using DEngineClient app = before.Connect("app");
            await app.GrantLeaseAsync(Hour);
            long written = await app.PutAsync("own/k", new string('v', 1000));
            await EngineCluster.UntilAsync(async () =>
            {
                await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => before.Any.Client.PutAsync("filler", "x").AsTask()));
                return before.Any.Metrics.SnapshotIndex > written;
            });
            await before.StopNodeAsync(1);
            await AssertKeptAsync(await before.StartNodeAsync(1));
            await before.Any.WriteSnapshotAsync(backup);
        }

        await using var cluster = new EngineCluster(1, Configure);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await AssertKeptAsync(await cluster.StartNodeAsync(1));

        void Configure(DEngineOptions options) =>
            (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Storage.StateMachine) = (20, kind ?? options.Storage.StateMachine);

        static async Task AssertKeptAsync(EmbeddedEngine engine)
        {
            await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
            IKeyValueClient app = engine.ClientWith(await engine.TokenOfAsync("app"));
            await Assert.ThrowsAsync<StorageFullException>(() => app.PutAsync("own/other", "v").AsTask());
            await Assert.ThrowsAsync<StorageFullException>(() => app.GrantLeaseAsync(Hour).AsTask());
            Assert.Equal([(1L, 1L), (1L, 1L)], QuotaReport.Of(engine.Parts.Store.Service).Select(use => (use.Used, use.Limit)));
        }
    }

    private static Task SetAsync(EmbeddedEngine engine, Quota quota) => QuotaAdmin.SetAsync(engine.Parts.Store, Caller.Trusted, quota, CancellationToken.None);

    private static ImmutableSortedDictionary<string, int> LeasesByOwner(EmbeddedEngine engine) => engine.Parts.Store.Service.Store!.Newest.LeasesByOwner;

    /// <summary>Makes all calls concurrently and counts the successes. Any call that fails must have been rejected by a quota.</summary>
    private static async Task<int> CountDoneAsync(int calls, Func<int, Task> call)
    {
        Exception?[] errors = await Task.WhenAll(Enumerable.Range(0, calls).Select(i => Record.ExceptionAsync(() => call(i))));
        Assert.All(errors.OfType<Exception>(), error => Assert.Contains("quota", error.Message, StringComparison.Ordinal));
        return errors.Count(error => error is null);
    }
}
