using System.Collections.Concurrent;
using System.Text;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

public sealed class KeyLockTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    /// <summary>Longer than any test waits, so a key that disappears was deleted and did not expire.</summary>
    private static readonly TimeSpan TimeToLive = TimeSpan.FromHours(1);

    private readonly IKeyValueClient _store = node.Store;

    [Theory]
    [InlineData("users", false)]
    [InlineData("sessions", true)]
    public async Task An_ordinary_key_under_the_lock_name_is_reported_and_not_mistaken_for_a_holder(string name, bool expires)
    {
        await _store.PutAsync($"{name}/1", "ada", new PutOptions { TimeToLive = expires ? TimeToLive : null });

        Func<Task>[] uses =
        [
            () => LockAsync(_store, name), () => _store.CampaignAsync(name, "me").AsTask(), () => _store.GetElectionLeaderAsync(name).AsTask(),
        ];

        foreach (Func<Task> use in uses)
        {
            var error = await Assert.ThrowsAsync<InvalidRequestException>(() => use().WaitAsync(EngineCluster.WaitLimit));
            Assert.Contains($"{name}/1", error.Message, StringComparison.Ordinal);
        }

        Assert.Equal([$"{name}/1"], await node.QueueOfAsync(name));
    }

    [Fact]
    public async Task A_caller_that_cancels_while_its_lease_is_being_granted_leaves_no_lease()
    {
        using var leaving = new CancellationTokenSource();
        TaskCompletionSource<long> granted = new(), hasLeft = new();
        var client = new MeddlingClient(_store);
        client.Grant = async (timeToLive, id, token) =>
        {
            LeaseInfo lease = await _store.GrantLeaseAsync(timeToLive, id, CancellationToken.None);
            granted.SetResult(lease.Id);
            await hasLeft.Task.WaitAsync(token);
            return lease;
        };
        Task locking = client.LockAsync("left", new KeyLockOptions { TimeToLive = TimeToLive }, leaving.Token).AsTask();
        long lease = await granted.Task;

        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => locking);
        hasLeft.SetResult(0);

        await EngineCluster.UntilAsync(async () => await _store.GetLeaseAsync(lease) is null);
    }

    [Fact]
    public async Task A_lock_that_was_lost_can_be_taken_again_with_the_same_lease()
    {
        await using KeyLease shared = await _store.LeaseAsync(TimeToLive);
        KeyLock lost = await _store.LockAsync("again", new KeyLockOptions { Lease = shared });
        await _store.DeleteAsync(lost.Key);
        await CoordinationNode.UntilCancelledAsync(lost.Lost);

        await using KeyLock again = await _store.LockAsync("again", new KeyLockOptions { Lease = shared }).AsTask().WaitAsync(EngineCluster.WaitLimit);
        await lost.DisposeAsync();

        Assert.Equal([again.Key], await node.QueueOfAsync("again"));
    }

    [Fact]
    public async Task A_waiter_gets_an_exception_when_its_embedded_node_stops()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient store = cluster.Any.Client;
        await LockAsync(store, "stopped");
        Task<KeyLock> waiter = LockAsync(store, "stopped");
        await EngineCluster.UntilAsync(async () => (await store.ScanAsync("stopped/")).Entries.Count == 2);

        await cluster.StopNodeAsync(1);

        Assert.Contains(
            "stop", (await Assert.ThrowsAsync<NotReadyException>(() => waiter.WaitAsync(EngineCluster.WaitLimit))).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Thousands_of_waiters_that_share_a_lease_all_fail_when_it_ends()
    {
        await using KeyLock held = await LockAsync(_store, "crowded");
        KeyLease shared = await _store.LeaseAsync(TimeToLive);
        Task<KeyLock>[] waiters = [.. Enumerable.Range(0, 2000).Select(_ => _store.LockAsync("crowded", new KeyLockOptions { Lease = shared }).AsTask())];
        await EngineCluster.UntilAsync(async () => (await node.QueueOfAsync("crowded")).Length == 2);

        await shared.DisposeAsync();

        foreach (Task<KeyLock> waiter in waiters) await Assert.ThrowsAsync<KeyLockLostException>(() => waiter.WaitAsync(EngineCluster.WaitLimit));
    }

    [Fact]
    public async Task Waiters_get_the_lock_in_the_order_in_which_they_asked_and_each_watches_only_its_predecessor()
    {
        ConcurrentQueue<string> watched = [];
        var client = new MeddlingClient(_store);
        client.Watch = (keys, options, token) =>
        {
            watched.Enqueue(keys.IsSingleKey ? Encoding.UTF8.GetString(keys.Start.Span) : "a range");
            return _store.WatchAsync(keys, options, token);
        };
        KeyLock held = await LockAsync(_store, "fair");
        List<Task<KeyLock>> waiters = [];
        while (waiters.Count < 4)
        {
            waiters.Add(LockAsync(client, "fair"));
            await EngineCluster.UntilAsync(() => watched.Count == waiters.Count);
        }

        Assert.Equal((await node.QueueOfAsync("fair"))[..^1], watched);
        for (int next = 0; next < waiters.Count; next++)
        {
            Assert.DoesNotContain(waiters[next..], waiter => waiter.IsCompleted);
            await held.DisposeAsync();
            long before = held.FencingNumber;
            held = await waiters[next];
            Assert.True(held.FencingNumber > before);
        }

        await held.DisposeAsync();
        Assert.Empty(await node.QueueOfAsync("fair"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_cancelled_wait_and_a_failed_try_leave_no_key_and_let_no_waiter_pass(bool withOwnLease)
    {
        string name = $"cancel-{withOwnLease}";
        await using KeyLease? lease = withOwnLease ? await _store.LeaseAsync(TimeToLive) : null;
        await using KeyLock held = await LockAsync(_store, name);
        using var leaving = new CancellationTokenSource();
        Assert.Null(await _store.TryLockAsync(name, OptionsOf(lease)));
        Task<KeyLock> cancelled = _store.LockAsync(name, OptionsOf(lease), leaving.Token).AsTask();
        await node.UntilQueuedAsync(name, 2);
        Task<KeyLock> last = LockAsync(_store, name);
        await node.UntilQueuedAsync(name, 3);

        await leaving.CancelAsync();

        Assert.Equal(leaving.Token, (await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled)).CancellationToken);
        await node.UntilQueuedAsync(name, 2);
        Assert.False(last.IsCompleted);
        await held.DisposeAsync();
        await (await last).DisposeAsync();
        await using KeyLock? free = await _store.TryLockAsync(name, OptionsOf(lease));
        Assert.NotNull(free);
    }

    [Fact]
    public async Task Two_callers_with_one_lease_exclude_each_other()
    {
        await using KeyLease lease = await _store.LeaseAsync(TimeToLive);
        KeyLock first = await LockAsync(_store, "shared", lease);
        Task<KeyLock> second = LockAsync(_store, "shared", lease);
        await using KeyLock other = await LockAsync(_store, "unrelated", lease);

        Assert.Null(await _store.TryLockAsync("shared", OptionsOf(lease)));
        Assert.False(second.IsCompleted);
        await first.DisposeAsync();

        await using KeyLock held = await second;
        Assert.Equal((false, true), (await MayWriteAsync(first), await MayWriteAsync(held)));
        Assert.False(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_holder_whose_key_is_deleted_is_notified_and_its_guarded_writes_fail()
    {
        await using KeyLock held = await LockAsync(_store, "deleted");
        Assert.True(await MayWriteAsync(held));

        await _store.DeleteAsync(held.Key);

        await CoordinationNode.UntilCancelledAsync(held.Lost);
        Assert.False(await MayWriteAsync(held));
    }

    [Fact]
    public async Task A_waiter_whose_lease_or_key_ends_gets_an_exception_and_not_the_lock()
    {
        await using KeyLock held = await LockAsync(_store, "ended");
        KeyLease lease = await _store.LeaseAsync(TimeToLive);
        Task<KeyLock> withoutLease = LockAsync(_store, "ended", lease);
        await node.UntilQueuedAsync("ended", 2);
        Task<KeyLock> withoutKey = LockAsync(_store, "ended");
        await node.UntilQueuedAsync("ended", 3);

        await _store.DeleteAsync((await node.QueueOfAsync("ended"))[2]);
        await lease.DisposeAsync();
        await Assert.ThrowsAsync<KeyLockLostException>(() => withoutLease);
        await held.DisposeAsync();

        await Assert.ThrowsAsync<KeyLockLostException>(() => withoutKey);
        await Assert.ThrowsAsync<KeyLockLostException>(() => LockAsync(_store, "ended", lease));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Writes_of_unknown_outcome_neither_fail_a_lock_nor_leave_its_key(bool areApplied)
    {
        string name = $"unknown-{areApplied}";
        int writes = 0;
        var client = new MeddlingClient(_store);
        client.Commit = async (transaction, consistency, token) =>
        {
            if (transaction.IsReadOnly || Interlocked.Increment(ref writes) % 2 == 0) return await _store.CommitAsync(transaction, consistency, token);
            if (areApplied) await _store.CommitAsync(transaction, consistency, token);
            throw new UnknownOutcomeException("No answer came.");
        };
        await using KeyLease lease = await _store.LeaseAsync(TimeToLive);

        await using (KeyLock held = await LockAsync(client, name, lease)) Assert.Equal((await _store.GetAsync(held.Key))?.CreateRevision, held.FencingNumber);

        await node.UntilQueuedAsync(name, 0);
    }

    [Fact]
    public async Task A_put_that_arrives_after_the_wait_was_cancelled_leaves_no_key()
    {
        TaskCompletionSource mayArrive = new(), arrived = new();
        var client = new MeddlingClient(_store);
        client.Commit = async (transaction, consistency, _) =>
        {
            await mayArrive.Task;
            TxnResult result = await _store.CommitAsync(transaction, consistency, CancellationToken.None);
            arrived.TrySetResult();
            return result;
        };
        var time = new SteppedTime();
        await using KeyLease lease = await KeyLease.GrantAsync(_store, TimeToLive, time, CancellationToken.None);
        using var leaving = new CancellationTokenSource();
        Task<KeyLock> cancelled = client.LockAsync("late", OptionsOf(lease), leaving.Token).AsTask();
        await leaving.CancelAsync();
        await time.MoveToTimerAsync(KeyLease.DisposalTimeMax);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);

        mayArrive.SetResult();

        await arrived.Task.WaitAsync(EngineCluster.WaitLimit);
        await node.UntilQueuedAsync("late", 0);
    }

    [Fact]
    public async Task A_holder_and_a_waiter_keep_working_when_their_watches_are_compacted()
    {
        var compacted = new TaskCompletionSource();
        int watches = 0;
        var client = new MeddlingClient(_store) { Watch = (keys, options, token) => LateAsync(_store.WatchAsync(keys, options, token)) };
        await using KeyLock held = await LockAsync(client, "compacted");
        Task<KeyLock> waiter = LockAsync(client, "compacted");
        await node.UntilQueuedAsync("compacted", 2);
        await EngineCluster.UntilAsync(() => Volatile.Read(ref watches) > 0);

        await _store.DeleteAsync(held.Key);
        await node.CompactAsync();
        compacted.SetResult();

        await using KeyLock next = await waiter;
        await CoordinationNode.UntilCancelledAsync(held.Lost);
        Assert.True(await MayWriteAsync(next));

        async IAsyncEnumerable<WatchBatch> LateAsync(IAsyncEnumerable<WatchBatch> watch)
        {
            Interlocked.Increment(ref watches);
            await compacted.Task;
            await foreach (WatchBatch batch in watch) yield return batch;
        }
    }

    [Fact]
    public async Task A_lock_respects_a_key_that_another_client_has_put_using_etcds_lock_recipe()
    {
        await _store.GrantLeaseAsync(TimeToLive, id: 0xfedc);
        await _store.PutAsync("recipe/fedc", "", new PutOptions { Lease = 0xfedc });
        Assert.Null(await _store.TryLockAsync("recipe"));

        await _store.RevokeLeaseAsync(0xfedc);

        await using KeyLock held = await LockAsync(_store, "recipe");
        KeyValueEntry key = Assert.Single((await _store.GetRangeAsync(KeyRange.Prefix("recipe/"))).Entries);
        Assert.Equal(($"recipe/{Convert.ToString(held.LeaseId, 16)}", "", held.LeaseId), (key.KeyText, key.ValueText, key.Lease));
    }

    [Fact]
    public async Task Bad_input_is_rejected_and_leaves_no_lease()
    {
        await using KeyLease lease = await _store.LeaseAsync(TimeToLive);
        long[] before = await LeasesAsync();

        await Assert.ThrowsAsync<InvalidRequestException>(() => LockAsync(_store, ""));
        await Assert.ThrowsAsync<InvalidRequestException>(() => LockAsync(_store, new string('n', 5000)));
        await Assert.ThrowsAsync<InvalidRequestException>(() => LockAsync(_store, new string('n', 5000), lease));
        await Assert.ThrowsAsync<InvalidRequestException>(() => _store.LockAsync("bad", new KeyLockOptions { TimeToLive = TimeSpan.Zero }).AsTask());
        await Assert.ThrowsAsync<InvalidRequestException>(
            () => _store.LockAsync("bad", new KeyLockOptions { TimeToLive = TimeToLive, Lease = lease }).AsTask());

        Assert.Empty((await LeasesAsync()).Except(before));

        async Task<long[]> LeasesAsync() => await _store.ListLeasesAsync().Select(listed => listed.Id).ToArrayAsync();
    }

    private static KeyLockOptions OptionsOf(KeyLease? lease) => lease is null ? new() { TimeToLive = TimeToLive } : new() { Lease = lease };

    private static Task<KeyLock> LockAsync(IKeyValueClient client, string name, KeyLease? lease = null) =>
        client.LockAsync(name, OptionsOf(lease)).AsTask().WaitAsync(EngineCluster.WaitLimit);

    private async Task<bool> MayWriteAsync(KeyLock held) => (await _store.CommitAsync(Txn.If(held.IsHeld).Then(Txn.Put("guarded", "x")))).Succeeded;
}
