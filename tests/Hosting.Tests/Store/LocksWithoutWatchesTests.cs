using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using System.Text;
using DEngine.Hosting.Tests.Access;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>Locks, waiters and observers stay current or report that they cannot, whatever happens to their watches.</summary>
public sealed class LocksWithoutWatchesTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    /// <summary>Longer than any test waits, so no lease ends by itself.</summary>
    private static readonly KeyLockOptions Lasting = new() { TimeToLive = TimeSpan.FromHours(1) };

    private readonly IKeyValueClient _store = node.Store;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_holder_a_waiter_and_an_observer_stay_current_when_watches_are_rejected_or_silent(bool areRejected)
    {
        string name = $"unwatched-{areRejected}";
        var client = new MeddlingClient(_store) { Watch = (_, _, token) => UnservedAsync(areRejected, token) };
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        await using KeyLeadership first = await client.CampaignAsync(name, "first", Lasting);
        Task<KeyLeadership> second = client.CampaignAsync(name, "second", Lasting, timeout.Token).AsTask();
        await using IAsyncEnumerator<KeyValueEntry?> leaders = client.ObserveElectionAsync(name, timeout.Token).GetAsyncEnumerator();
        Assert.True(await leaders.MoveNextAsync());
        await node.UntilQueuedAsync(name, 2);

        await _store.DeleteAsync(first.Key);

        Assert.True(await leaders.MoveNextAsync());
        Assert.Equal("second", leaders.Current?.ValueText);
        await CoordinationNode.UntilCancelledAsync(first.Lost);
        await (await second).DisposeAsync();
    }

    [Fact]
    public async Task A_waiter_whose_key_is_deleted_fails_while_the_lock_is_still_held()
    {
        await using KeyLock held = await _store.LockAsync("queue", Lasting);
        Task<KeyLock> waiter = _store.LockAsync("queue", Lasting).AsTask();
        await node.UntilQueuedAsync("queue", 2);

        await _store.DeleteAsync((await node.QueueOfAsync("queue"))[1]);

        await Assert.ThrowsAsync<KeyLockLostException>(() => waiter.WaitAsync(EngineCluster.WaitLimit));
    }

    [Fact]
    public async Task A_holder_and_a_waiter_that_cannot_read_report_the_loss_and_remove_their_keys_although_their_lease_is_valid()
    {
        bool isOverloaded = false;
        var client = new MeddlingClient(_store)
        {
            // The client believes that the lease is short, and the clock of its renewals is stopped, so only the reads can time out.
            Grant = async (timeToLive, id, token) => await _store.GrantLeaseAsync(timeToLive, id, token) with { TimeToLive = TimeSpan.FromSeconds(5) },
            Commit = (transaction, consistency, token) => transaction.IsReadOnly && Volatile.Read(ref isOverloaded)
                ? throw new OverloadedException("Too many reads are waiting.")
                : _store.CommitAsync(transaction, consistency, token),
        };
        var time = new SteppedTime();
        await using KeyLease lease = await KeyLease.GrantAsync(client, TimeSpan.FromHours(1), time, CancellationToken.None);
        await using KeyLock others = await _store.LockAsync("blind-waiter", Lasting);
        await using KeyLock held = await client.LockAsync("blind-holder", new KeyLockOptions { Lease = lease });
        Volatile.Write(ref isOverloaded, true);

        Task<KeyLock> waiter = client.LockAsync("blind-waiter", new KeyLockOptions { Lease = lease }).AsTask();

        Assert.Contains("Too many reads",
            (await Assert.ThrowsAsync<KeyLockLostException>(() => waiter.WaitAsync(EngineCluster.WaitLimit))).Message, StringComparison.Ordinal);
        await CoordinationNode.UntilCancelledAsync(held.Lost);
        Assert.Equal([held.Key], await node.QueueOfAsync("blind-holder"));
        await time.MoveToTimerAsync(lease.TimeToLive / 10);
        await node.UntilQueuedAsync("blind-holder", 0);
        await node.UntilQueuedAsync("blind-waiter", 1);
        Assert.False(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_waiter_that_cannot_enter_the_queue_fails_although_its_lease_is_valid()
    {
        var client = new MeddlingClient(_store) { Commit = (_, _, _) => throw new OverloadedException("Too many writes are waiting.") };

        Task<KeyLock> waiter = client.LockAsync("shut-out", new KeyLockOptions { TimeToLive = TimeSpan.FromSeconds(3) }).AsTask();

        await Assert.ThrowsAsync<KeyLockLostException>(() => waiter.WaitAsync(EngineCluster.WaitLimit));
    }

    [Fact]
    public async Task An_observer_that_can_read_nothing_throws()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using var client = DEngineClient.Connect($"{cluster.EndpointOf(1)},requestTimeout=2s");
        await EngineCluster.UntilAsync(async () => await SecuredCluster.OutcomeOfAsync(() => client.GetAsync("ready").AsTask()) == "ok");
        var observer = new ElectionObserver(client, new LockQueue("chair")) { OutageMax = TimeSpan.FromMilliseconds(100) };
        await using IAsyncEnumerator<KeyValueEntry?> leaders = observer.ObserveAsync().GetAsyncEnumerator();
        Assert.True(await leaders.MoveNextAsync());

        await cluster.StopNodeAsync(1);

        await Assert.ThrowsAsync<NoLeaderException>(() => leaders.MoveNextAsync().AsTask().WaitAsync(EngineCluster.WaitLimit));
    }

    [Fact]
    public async Task Many_locks_share_a_few_watches_which_report_every_deletion()
    {
        int open = 0;
        var client = new MeddlingClient(_store) { Watch = CountedAsync };
        await using KeyLease lease = await _store.LeaseAsync(TimeSpan.FromHours(1));
        KeyLock[] locks =
            await Task.WhenAll(Enumerable.Range(0, 200).Select(n => client.LockAsync($"many/{n}", new KeyLockOptions { Lease = lease }).AsTask()));
        client.Commit = (transaction, consistency, token) =>
            transaction.IsReadOnly ? throw new OverloadedException("Only a watch can tell now.") : _store.CommitAsync(transaction, consistency, token);
        await EngineCluster.UntilAsync(() => Volatile.Read(ref open) == DeletionWatches.SingleWatchesMax + 1);

        await _store.DeleteRangeAsync(KeyRange.Prefix("many/"));

        await EngineCluster.UntilAsync(() => locks.All(held => held.Lost.IsCancellationRequested) && Volatile.Read(ref open) == 0);

        async IAsyncEnumerable<WatchBatch> CountedAsync(KeyRange keys, KeyWatchOptions? options, [EnumeratorCancellation] CancellationToken token)
        {
            Interlocked.Increment(ref open);
            try
            {
                await foreach (WatchBatch batch in _store.WatchAsync(keys, options, token)) yield return batch;
            }
            finally
            {
                Interlocked.Decrement(ref open);
            }
        }
    }

    [Fact]
    public async Task Locks_with_unrelated_names_do_not_make_a_client_watch_the_entire_store()
    {
        ConcurrentQueue<KeyRange> watched = [];
        var client = new MeddlingClient(_store)
        {
            Watch = (keys, options, token) =>
            {
                watched.Enqueue(keys);
                return _store.WatchAsync(keys, options, token);
            },
        };
        await using KeyLease lease = await _store.LeaseAsync(TimeSpan.FromHours(1));
        for (int n = 0; n < DeletionWatches.SingleWatchesMax + 2; n++) await client.LockAsync($"orders/{n}", new KeyLockOptions { Lease = lease });

        KeyLock billing = await client.LockAsync("billing", new KeyLockOptions { Lease = lease });

        await EngineCluster.UntilAsync(() => watched.Any(keys => keys.Contains(Encoding.UTF8.GetBytes(billing.Key))));
        Assert.DoesNotContain(watched, keys => keys.Contains("cache/1"u8));
    }

    [Fact]
    public async Task A_decorator_is_called_for_each_lock_in_the_execution_context_of_its_holder()
    {
        AsyncLocal<string> tenant = new();
        ConcurrentQueue<string?> askedFor = [];
        var client = new MeddlingClient(_store)
        {
            Commit = (transaction, consistency, token) =>
            {
                askedFor.Enqueue(tenant.Value);
                return _store.CommitAsync(transaction, consistency, token);
            },
        };
        tenant.Value = "first";
        await using KeyLock first = await client.LockAsync("of-first", Lasting);
        tenant.Value = "second";
        await using KeyLock second = await client.LockAsync("of-second", Lasting);
        askedFor.Clear();

        await EngineCluster.UntilAsync(() => askedFor.Contains(null) || (askedFor.Contains("first") && askedFor.Contains("second")));

        Assert.DoesNotContain(null, askedFor);
    }

    [Fact]
    public async Task An_idle_election_observer_does_not_scan_the_queue_of_candidates_again()
    {
        await using KeyLeadership leader = await _store.CampaignAsync("idle", "first", Lasting);
        ConcurrentQueue<bool> walks = [];
        var client = new MeddlingClient(_store)
        {
            GetRange = (keys, options, token) =>
            {
                // A read of an earlier revision belongs to the start of the watch.
                if (options?.Revision is null or 0) walks.Enqueue(!keys.IsSingleKey);
                return _store.GetRangeAsync(keys, options, token);
            },
        };
        using var stop = new CancellationTokenSource();
        Task observing = client.ObserveElectionAsync("idle", stop.Token).LastAsync().AsTask();

        await EngineCluster.UntilAsync(() => walks.Count >= 2);
        await stop.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => observing);
        Assert.Single(walks, isWalk => isWalk);
    }

    [Fact]
    public async Task Locks_stay_current_when_the_user_may_not_read_their_common_prefix_or_another_key_of_the_client()
    {
        await using EngineCluster cluster = await SecuredCluster.StartAsync(1);
        await cluster.Any.Client.Auth.GrantPermissionAsync("narrow", KeyRange.Prefix("second/"), KeyAccess.ReadWrite);
        await using DEngineClient client = cluster.Connect("app");
        await using KeyLease lease = await client.LeaseAsync(TimeSpan.FromHours(1));
        List<KeyLock> locks = [];
        while (locks.Count < DeletionWatches.SingleWatchesMax + 4)
            locks.Add(await client.LockAsync($"{(locks.Count % 2 == 0 ? "own" : "second")}/{locks.Count}", new KeyLockOptions { Lease = lease }));
        await using KeyRegistration unreadable = await client.RegisterAsync("write/a", "x", TimeSpan.FromHours(1));

        await cluster.Any.Client.DeleteAsync(locks[^1].Key);

        await CoordinationNode.UntilCancelledAsync(locks[^1].Lost);
        Assert.DoesNotContain(locks[..^1], held => held.Lost.IsCancellationRequested);
        await EngineCluster.UntilAsync(() => unreadable.Error is PermissionDeniedException);
    }

    [Fact]
    public async Task A_lock_without_a_watch_is_lost_in_a_restored_cluster_that_has_its_key()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await using var remote = DEngineClient.Connect($"{cluster.EndpointOf(1)},requestTimeout=60s");
        var client = new MeddlingClient(remote) { Watch = (_, _, token) => UnservedAsync(isRejected: false, token) };
        await using KeyLock held = await client.LockAsync("job", Lasting);
        using var backup = new MemoryStream();
        await cluster.Any.WriteSnapshotAsync(backup);

        await cluster.StopNodeAsync(1);
        Directory.Delete(cluster.DirectoryOf(1), recursive: true);
        backup.Position = 0;
        await EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        await cluster.StartNodeAsync(1);

        await CoordinationNode.UntilCancelledAsync(held.Lost);
    }

    private static async IAsyncEnumerable<WatchBatch> UnservedAsync(bool isRejected, [EnumeratorCancellation] CancellationToken token)
    {
        if (isRejected) throw new OverloadedException("The node has no free watch.");
        await Task.Delay(Timeout.Infinite, token);
        yield break;
    }
}
