using System.Diagnostics;
using DEngine.Protocol.Client;
using DEngine.Protocol.Identity;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine;

/// <summary>
/// A lease that is renewed automatically until it is disposed, created by <see cref="StoreCoordinationExtensions.LeaseAsync"/>. A key that you put with this
/// lease's <see cref="Id"/> in the <see cref="PutOptions.Lease"/> option is deleted when the lease is disposed. If this process crashes, the key
/// remains until the lease's time to live ends. This type is thread-safe.
/// </summary>
public sealed class KeyLease : IAsyncDisposable
{
    /// <summary>How long a disposal waits for the cluster.</summary>
    internal static readonly TimeSpan DisposalTimeMax = TimeSpan.FromSeconds(5);

    private const int GrantsMax = 3;

    private readonly StoreCaller _store;
    private readonly IStoreChannel? _channel;
    private readonly LeaseRenewalScheduler _renewalScheduler;
    private readonly long _start;
    private readonly ITimer _timer;
    private readonly Lock _gate = new();
    private readonly TaskCompletionSource _revoked = new();
    private readonly Lazy<Task> _disposal;

    /// <summary>The lineage that was last reported to the renewal scheduler.</summary>
    private HistoryId _history;

    private KeyLease(StoreCaller store, LeaseInfo granted, long sentAt, TimeProvider time)
    {
        (_store, _channel, _start, Id, TimeToLive, Time) = (store, granted.Origin.Channel as IStoreChannel, sentAt, granted.Id, granted.TimeToLive, time);
        _renewalScheduler = new LeaseRenewalScheduler(TimeToLive, TimeSpan.Zero, _channel?.History ?? default, time.GetElapsedTime(sentAt));
        _timer = time.CreateTimer(_ => Step(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _disposal = new Lazy<Task>(() =>
        {
            Task waiting = Call.After(_revoked.Task, DisposalTimeMax, Time).AsTask();
            Step(_renewalScheduler.Release);
            return waiting;
        });
    }

    /// <summary>Gets the lease ID. To attach a key to this lease, put the key with this ID in the <see cref="PutOptions.Lease"/> option.</summary>
    public long Id { get; }

    /// <summary>Gets the time to live (TTL): how long the store keeps the lease after each renewal.</summary>
    public TimeSpan TimeToLive { get; }

    /// <summary>
    /// Gets a token that is canceled when the lease can no longer be relied on, after which it is not renewed. This happens when the lease is disposed or found
    /// to be gone, or when 90% of the TTL has passed since the last successful renewal was sent. It also happens when the cluster is restored from a backup, or
    /// drops log entries to continue after a majority of the voters has lost data.
    /// </summary>
    /// <remarks>
    /// Callbacks run on a few dedicated threads, so they do not depend on the thread pool unless many of them block. A callback that blocks does not delay
    /// other tokens.
    /// </remarks>
    public CancellationToken Lost => Loss.Token;

    internal Loss Loss { get; } = new();

    /// <summary>Raised when a renewal attempt has finished, which may have increased <see cref="TimeUntilLost"/>. A handler must not block.</summary>
    internal event Action? Renewed;

    /// <summary>The time until <see cref="Lost"/> is canceled, unless another renewal succeeds.</summary>
    internal TimeSpan TimeUntilLost
    {
        get
        {
            lock (_gate) return _renewalScheduler.TrustedUntil - Time.GetElapsedTime(_start);
        }
    }

    /// <inheritdoc cref="LeaseRenewalScheduler.History"/>
    internal HistoryId History
    {
        get
        {
            lock (_gate) return _renewalScheduler.History;
        }
    }

    internal TimeProvider Time { get; }

    internal LockTurns Turns { get; } = new();

    /// <inheritdoc cref="IStoreChannel.HasStopped"/>
    internal bool HasNodeStopped => _channel is { HasStopped: true };

    /// <summary>Converts a lease to put options that attach the key to that lease.</summary>
    public static implicit operator PutOptions(KeyLease lease) => new() { Lease = (lease ?? throw new ArgumentNullException(nameof(lease))).Id };

    /// <summary>
    /// Revokes the lease, which deletes its keys. Never throws, and waits at most 5 seconds. During an outage, the revocation continues in the background.
    /// </summary>
    public ValueTask DisposeAsync() => new(_disposal.Value);

    internal static async Call<KeyLease> GrantAsync(IKeyValueClient client, TimeSpan timeToLive, TimeProvider time, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        cancellationToken.ThrowIfCancellationRequested();

        // The grant request does not get the caller's token, because only its response identifies the lease that would have to be revoked.
        Task<KeyLease> granting = GrantWhileWantedAsync(new StoreCaller(client), timeToLive, time, cancellationToken).AsTask();
        try
        {
            return await Call.WaitAsync(granting, cancellationToken);
        }
        catch (OperationCanceledException)
        {
            _ = DisposeWhenGrantedAsync();
            throw;
        }

        async Call<bool> DisposeWhenGrantedAsync() => await Call.After(granting) && await Call.After((await Call.Of(granting)).DisposeAsync().AsTask());
    }

    private static async Call<KeyLease> GrantWhileWantedAsync(StoreCaller store, TimeSpan timeToLive, TimeProvider time, CancellationToken unwanted)
    {
        for (int grants = 1; ; grants++)
        {
            try
            {
                long sentAt = time.GetTimestamp();
                LeaseInfo granted = await store.CallAsync((calls, token) => calls.GrantLeaseAsync(timeToLive, 0, token), CancellationToken.None);

                // Renew first, because a grant that had to wait for an election would be lost as soon as it is returned.
                if (time.GetElapsedTime(sentAt) > timeToLive / 3)
                {
                    sentAt = time.GetTimestamp();
                    _ = await store.CallAsync((calls, token) => calls.RenewLeaseAsync(granted.Id, token), CancellationToken.None)
                        ?? throw new LeaseNotFoundException(granted.Id);
                }

                var lease = new KeyLease(store, granted, sentAt, time);
                lease.Step();
                return lease;
            }
            catch (DEngineException error) when (error is UnknownOutcomeException or LeaseNotFoundException)
            {
                // If the lease was granted after all, it has no keys and will expire.
                unwanted.ThrowIfCancellationRequested();
                if (grants == GrantsMax) throw;
            }
        }
    }

    /// <summary>Waits before a request that depends on this lease is retried.</summary>
    internal Call<bool> PauseAsync(CancellationToken cancellationToken) => Call.PauseAsync(_renewalScheduler.RetryPause, Time, cancellationToken);

    /// <summary>Waits for the time that the holder of a lost lease has before the store frees its locks.</summary>
    internal Call<bool> PauseForHolderAsync() => Call.PauseAsync(_renewalScheduler.Margin, Time, Loss.Ending);

    /// <summary>Marks the lease as lost now if its cluster has been restored, instead of at the next renewal.</summary>
    internal void CheckHistory()
    {
        HistoryId history = _channel?.History ?? default;
        lock (_gate)
        {
            if (history == _history) return;
        }

        Step();
    }

    /// <summary>Passes an input and the current time to the renewal scheduler, and performs the steps that it requests.</summary>
    private void Step(Action<TimeSpan>? input = null)
    {
        HistoryId history = _channel?.History ?? default;
        LeaseSteps steps;
        TimeSpan now;
        lock (_gate)
        {
            now = Time.GetElapsedTime(_start);
            _renewalScheduler.OnHistory(_history = history);
            input?.Invoke(now);
            steps = _renewalScheduler.Tick(now);
            _timer.Change(_renewalScheduler.NextDeadline - now ?? Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        // Notify the holder before a revocation frees its locks.
        if (steps.HasFlag(LeaseSteps.Revoke)) Loss.AnnounceAndWait();
        else if (steps.HasFlag(LeaseSteps.Lose)) Loss.Announce();
        if (steps.HasFlag(LeaseSteps.LeaveNode)) _channel?.LeaveSilentNode(_renewalScheduler.RenewalTimeout);
        if (steps.HasFlag(LeaseSteps.Renew)) _ = RenewAsync(now);
        if (steps.HasFlag(LeaseSteps.Revoke)) _ = RevokeAsync();
    }

    private async Call<bool> RenewAsync(TimeSpan sentAt)
    {
        // Renewals are not part of the trace of the request that happened to create the lease.
        Activity.Current = null;
        bool? exists;
        try
        {
            exists = await _store.TryRenewLeaseAsync(Id, Loss.Ending);
        }
        catch (Exception)
        {
            // The client or its decorator may throw any exception.
            exists = null;
        }

        Step(exists switch
        {
            true => now => _renewalScheduler.OnRenewed(sentAt, now),
            false => _ => _renewalScheduler.OnGone(),
            null => now => _renewalScheduler.OnRenewalFailed(sentAt, now),
        });
        Renewed?.Invoke();
        return true;
    }

    private async Call<bool> RevokeAsync()
    {
        try
        {
            using var timeoutSource = new CancellationTokenSource(DisposalTimeMax, Time);
            await _store.CallAsync((calls, token) => calls.RevokeLeaseAsync(Id, token), timeoutSource.Token);
        }
        catch (Exception error)
        {
            // The revocation is also retried after its own timeout and when a disk is full, because others are waiting for the lease's keys to be deleted.
            bool isTransient = TransientErrors.IsTransientForIdempotentWrite(error) || error is OperationCanceledException or StorageFullException;

            // A stopped node does not come back, and a retry timer would keep it in memory.
            if (isTransient && !HasNodeStopped) Step(_renewalScheduler.OnRevocationFailed);
        }

        return _revoked.TrySetResult();
    }
}
