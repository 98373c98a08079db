using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Store;

/// <summary>The test controls the client's clock. The store's clock is real, and expires no lease unless a test intends it.</summary>
public sealed class KeyLeaseTests(CoordinationNode node) : IClassFixture<CoordinationNode>
{
    private static readonly TimeSpan TimeToLive = Seconds(300);

    private readonly SteppedTime _time = new();
    private readonly MeddlingClient _client = new(node.Store);

    [Fact]
    public async Task Disposing_of_a_lease_deletes_its_keys_and_cancels_its_token()
    {
        KeyLease lease = await node.Store.LeaseAsync(TimeSpan.FromDays(365));
        await node.Store.PutAsync("disposed", "x", new PutOptions { Lease = lease.Id });
        Assert.False(lease.Lost.IsCancellationRequested);

        await lease.DisposeAsync();
        await lease.DisposeAsync();

        Assert.True(lease.Lost.IsCancellationRequested);
        Assert.Null(await node.Store.GetAsync("disposed"));
    }

    [Fact]
    public async Task A_lease_outlives_many_times_to_live_though_renewals_fail_and_hang()
    {
        int calls = 0;
        _client.Renew = (id, _) => (Interlocked.Increment(ref calls) % 3) switch
        {
            1 => throw new NoLeaderException("An election is under way."),
            2 => MeddlingClient.Hang<LeaseInfo?>(),
            _ => ValueTask.FromResult<LeaseInfo?>(new(id, TimeToLive, TimeToLive)),
        };
        await using KeyLease lease = await GrantAsync();

        while (_time.Now < TimeToLive * 10)
        {
            await _time.MoveToTimerAsync(_time.Now + Seconds(100));
            await _time.MoveToTimerAsync(_time.Now + Seconds(0.25));
            await _time.MoveToTimerAsync(_time.Now + Seconds(50));
        }

        Assert.False(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_lease_is_lost_as_soon_as_a_renewal_finds_it_revoked()
    {
        await using KeyLease lease = await GrantAsync();
        await node.Store.RevokeLeaseAsync(lease.Id);

        await _time.MoveToTimerAsync(Seconds(100));

        await CoordinationNode.UntilCancelledAsync(lease.Lost);
    }

    [Fact]
    public async Task Callbacks_that_block_or_throw_delay_neither_the_disposal_of_a_lease_nor_the_loss_of_its_locks()
    {
        var mayReturn = new TaskCompletionSource();
        KeyLease lease = await GrantAsync();
        await using KeyLock held = await node.Store.LockAsync("callbacks", new KeyLockOptions { Lease = lease });
        lease.Lost.Register(() => throw new InvalidOperationException("A mistake of the application."));
        lease.Lost.Register(() => mayReturn.Task.Wait(EngineCluster.WaitLimit * 2));

        await Task.Run(async () => await lease.DisposeAsync()).WaitAsync(EngineCluster.WaitLimit);

        Assert.True(held.Lost.IsCancellationRequested);
        mayReturn.SetResult();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_disposal_ends_quietly_when_the_revocation_hangs_or_fails(bool hangs)
    {
        _client.Revoke = (_, _) => hangs ? MeddlingClient.Hang<bool>() : throw new ObjectDisposedException("client");
        KeyLease lease = await GrantAsync();

        Task disposal = lease.DisposeAsync().AsTask();
        _time.MoveTo(Seconds(5));

        await disposal.WaitAsync(EngineCluster.WaitLimit);
        Assert.True(lease.Lost.IsCancellationRequested);
    }

    [Fact]
    public async Task A_revocation_that_fails_in_an_outage_is_retried_after_the_disposal()
    {
        bool isDown = true;
        _client.Revoke = (id, token) => Volatile.Read(ref isDown)
            ? throw new NoLeaderException("The cluster is down.")
            : node.Store.RevokeLeaseAsync(id, token);
        KeyLease lease = await GrantAsync();
        await lease.DisposeAsync();
        Assert.NotNull(await node.Store.GetLeaseAsync(lease.Id));

        Volatile.Write(ref isDown, false);
        _time.MoveTo(Seconds(10));

        await EngineCluster.UntilAsync(async () => await node.Store.GetLeaseAsync(lease.Id) is null);
    }

    [Fact]
    public async Task A_callback_that_blocks_delays_the_loss_of_no_other_lease()
    {
        var mayReturn = new TaskCompletionSource();
        _client.Renew = (_, _) => MeddlingClient.Hang<LeaseInfo?>();
        await using KeyLease first = await GrantAsync(), second = await GrantAsync();
        first.Lost.Register(() => mayReturn.Task.Wait(EngineCluster.WaitLimit * 2));
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(second.Lost);

        await Task.Run(() => _time.MoveTo(Seconds(270))).WaitAsync(EngineCluster.WaitLimit);

        await CoordinationNode.UntilCancelledAsync(linked.Token);
        mayReturn.SetResult();
    }

    [Fact]
    public async Task A_client_that_cannot_renew_knows_of_the_loss_before_the_store_deletes_its_keys()
    {
        _client.Renew = (_, _) => MeddlingClient.Hang<LeaseInfo?>();
        long began = TimeProvider.System.GetTimestamp();
        await using KeyLease lease = await KeyLease.GrantAsync(_client, Seconds(0.5), _time, CancellationToken.None);

        await EngineCluster.UntilAsync(async () => await node.Store.GetLeaseAsync(lease.Id) is null);

        // Advances the client's clock by the real elapsed time. This avoids the delay that a busy machine adds to real timers.
        _time.MoveTo(TimeProvider.System.GetElapsedTime(began));
        Assert.True(lease.Lost.IsCancellationRequested);
    }

    private static TimeSpan Seconds(double count) => TimeSpan.FromSeconds(count);

    private Task<KeyLease> GrantAsync() => KeyLease.GrantAsync(_client, TimeToLive, _time, CancellationToken.None).AsTask();
}
