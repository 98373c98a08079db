using Medallion.Threading;
using Handle = Medallion.Threading.IDistributedSynchronizationHandle;

namespace DEngine.Extensions.Tests;

public sealed class LockTests(SharedNode node) : StoreTest(node)
{
    private DEngineLockProvider Locks => new(Remote, Prefix, WaitLimit);

    [Fact]
    public void An_invalid_timeout_throws_synchronously() =>
        Assert.Throws<ArgumentOutOfRangeException>(
            () => { _ = new DEngineLockProvider(Remote, Prefix).CreateLock("a").TryAcquireAsync(TimeSpan.FromSeconds(-2)).AsTask(); });

    [Fact]
    public async Task Names_near_and_beyond_the_maximum_key_length_are_distinct_locks()
    {
        var provider = new DEngineLockProvider(Remote, Prefix, WaitLimit);
        foreach (int length in Enumerable.Range(4030 - Prefix.Length, 20).Append(50_000))
        {
            string name = new('n', length);
            await using IDistributedSynchronizationHandle held = await provider.CreateSemaphore(name, 10_000).AcquireAsync(WaitLimit);
            Assert.Null(await provider.CreateLock(name).TryAcquireAsync());
            await using IDistributedSynchronizationHandle other = await provider.CreateLock(name + "2").AcquireAsync(WaitLimit);
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Racing_instances_never_exceed_the_count(int count)
    {
        int inside = 0;
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async caller =>
        {
            IServiceProvider services = Application(caller % 2 == 0 ? Remote : Embedded, app => app.Services.AddDEngineLocks(Prefix)).Services;
            await using Handle held = await services.GetRequiredService<IDistributedSemaphoreProvider>().AcquireSemaphoreAsync("s", count, WaitLimit);
            Assert.InRange(Interlocked.Increment(ref inside), 1, count);
            await Embedded.PutAsync("work", "");
            Interlocked.Decrement(ref inside);
        }));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task A_release_by_any_holder_of_a_semaphore_admits_a_waiter(int leaving)
    {
        Handle[] holders = [await Locks.AcquireSemaphoreAsync("s", 2, TimeSpan.Zero), await Locks.AcquireSemaphoreAsync("s", 2, TimeSpan.Zero)];
        ValueTask<Handle> third = Locks.AcquireSemaphoreAsync("s", 2, WaitLimit);
        Assert.Null(await Locks.TryAcquireSemaphoreAsync("s", 2));
        Assert.False(third.IsCompleted);
        await holders[leaving].DisposeAsync();
        await (await third).DisposeAsync();
        await holders[1 - leaving].DisposeAsync();
    }

    [Fact]
    public async Task A_release_does_not_make_every_waiter_of_a_semaphore_read()
    {
        const int Callers = 30;
        int transactions = 0;
        var locks = new DEngineLockProvider(
            Intercepted.Before(Remote, nameof(Remote.CommitAsync), _ => Task.FromResult(Interlocked.Increment(ref transactions)), int.MaxValue),
            Prefix, WaitLimit);
        List<Task<Handle>> queue = [];
        while (queue.Count < Callers)
        {
            queue.Add(locks.AcquireSemaphoreAsync("s", 2, WaitLimit).AsTask());
            await UntilStoredAsync(queue.Count);
        }

        foreach (Task<Handle> caller in queue) await (await caller).DisposeAsync();

        // Three to enter the queue, and one for each of the two callers ahead.
        Assert.InRange(transactions, Callers, 5 * Callers);
    }

    [Fact]
    public async Task Readers_share_and_do_not_overtake_a_writer()
    {
        Handle first = await Locks.AcquireReadLockAsync("l", TimeSpan.Zero), second = await Locks.AcquireReadLockAsync("l", TimeSpan.Zero);
        ValueTask<Handle> writer = Locks.AcquireWriteLockAsync("l", WaitLimit);
        await UntilStoredAsync(3);
        await second.DisposeAsync();
        Assert.Null(await Locks.TryAcquireReadLockAsync("l"));
        Assert.False(writer.IsCompleted);
        await first.DisposeAsync();
        await using Handle writing = await writer;
        Assert.Null(Locks.TryAcquireWriteLock("l"));
    }

    [Fact]
    public async Task A_wait_that_ends_leaves_neither_key_nor_lease()
    {
        await using Handle held = await Locks.AcquireLockAsync("l");
        long[] leases = await Embedded.ListLeasesAsync().Select(lease => lease.Id).ToArrayAsync();
        Assert.Null(Locks.TryAcquireLock("l"));
        Assert.Throws<TimeoutException>(() => Locks.AcquireLock("l", TimeSpan.FromMilliseconds(50)));
        using var cancellation = new CancellationTokenSource();
        Task waiting = Locks.AcquireLockAsync("l", null, cancellation.Token).AsTask();
        await UntilStoredAsync(2);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        Assert.Single(await StoredAsync());
        Assert.All(await Embedded.ListLeasesAsync().ToArrayAsync(), lease => Assert.Contains(lease.Id, leases));
    }

    [Fact]
    public async Task The_lost_token_is_cancelled_by_a_loss_and_not_by_a_release()
    {
        Handle released = await Locks.AcquireLockAsync("l");
        CancellationToken ofReleased = released.HandleLostToken;
        await released.DisposeAsync();
        await using var held = (DEngineLockHandle)await Locks.AcquireLockAsync("l");
        Task waiting = Locks.AcquireLockAsync("l", WaitLimit).AsTask();
        await UntilStoredAsync(2);
        await Embedded.DeleteRangeAsync(KeyRange.Prefix(Prefix));
        await UntilAsync(() => held.HandleLostToken.IsCancellationRequested);
        await Assert.ThrowsAsync<KeyLockLostException>(() => waiting);
        Assert.False((await Remote.CommitAsync(Txn.If(held.IsHeld))).Succeeded);
        Assert.False(ofReleased.IsCancellationRequested);
    }

    [Fact]
    public async Task A_lost_response_does_not_make_a_caller_wait_for_itself()
    {
        await using Handle? held = await new DEngineLockProvider(Intercepted.LosingOneResponse(Remote), Prefix).TryAcquireLockAsync("l");
        Assert.NotNull(held);
    }

    [Fact]
    public void Different_names_do_not_collide()
    {
        string[] names = ["jobs/7", "jobs%2F7", "jobs", "Jobs", "/", ""];
        List<Handle?> held = [.. names.Select(name => Locks.TryAcquireLock(name))];
        Assert.DoesNotContain(null, held);
        held.ForEach(handle => handle!.Dispose());
    }

    [Fact]
    public async Task Misuse_of_a_lock_throws_descriptive_exceptions()
    {
        await Embedded.PutAsync(Prefix + "l/foreign", "");
        Assert.Contains("l/foreign", Assert.Throws<InvalidRequestException>(() => Locks.AcquireLock("l", WaitLimit)).Message);
        Assert.Throws<ArgumentOutOfRangeException>("timeout", () => Locks.AcquireLock("l", TimeSpan.FromSeconds(-1)));
        Assert.Throws<ArgumentOutOfRangeException>("maxCount", () => Locks.CreateSemaphore("s", 0));
    }
}
