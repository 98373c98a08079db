using System.Diagnostics;

namespace DEngine;

/// <summary>
/// A lease that renews itself until it is disposed of. Put keys with <see cref="PutOptions.Lease"/> set to its <see cref="Id"/>, and they live as long as this
/// process does. <see cref="StoreCoordinationExtensions.LeaseAsync"/> makes it. Any thread.
/// </summary>
public sealed class KeyLease : IAsyncDisposable
{
    /// <summary>How long a disposal waits for the cluster.</summary>
    internal static readonly TimeSpan DisposalTimeMax = TimeSpan.FromSeconds(5);

    /// <summary>The share of the time to live that the client relies on. The rest is for clocks that drift and timers that are late.</summary>
    private const double TrustedShare = 0.9;

    private const int GrantsMax = 3;

    /// <summary>A timer cannot wait for 50 days, so a longer lease is treated as one of this length.</summary>
    private static readonly TimeSpan TimerMax = TimeSpan.FromDays(30);

    private static readonly TimeSpan RetryPauseMax = TimeSpan.FromMilliseconds(250);

    private readonly IKeyValueClient _client;
    private readonly TimeSpan _trustedTime;
    private readonly TimeSpan _interval;
    private readonly ITimer _deadline;
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _ending = new();
    private readonly CancellationTokenSource _lost = new();
    private readonly Lazy<Task> _revocation;

    /// <summary>When the newest grant or renewal that succeeded was sent.</summary>
    private long _renewedAt = long.MinValue;

    private KeyLease(IKeyValueClient client, LeaseInfo granted, TimeProvider time)
    {
        (_client, Id, TimeToLive, Time) = (client, granted.Id, granted.TimeToLive, time);
        TimeSpan counted = TimeToLive < TimerMax ? TimeToLive : TimerMax;
        (_trustedTime, _interval) = (counted * TrustedShare, counted / 3);
        _deadline = time.CreateTimer(_ => End(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _revocation = new Lazy<Task>(RevokeAsync);
    }

    /// <summary>For <see cref="PutOptions.Lease"/>.</summary>
    public long Id { get; }

    /// <summary>How long the store keeps it after each renewal.</summary>
    public TimeSpan TimeToLive { get; }

    /// <summary>
    /// Cancelled when the lease can no longer be relied on: no renewal sent within the last nine tenths of its time to live has succeeded, a renewal has found
    /// it gone, or it has been disposed of. It is not renewed from then on.
    /// </summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Cancelled just before <see cref="Lost"/>. It has none of the application's callbacks, which may block.</summary>
    internal CancellationToken Ending => _ending.Token;

    internal TimeProvider Time { get; }

    internal LockTurns Turns { get; } = new();

    private TimeSpan RetryPause => _interval / 8 < RetryPauseMax ? _interval / 8 : RetryPauseMax;

    /// <summary>Revokes the lease, which deletes its keys. Never throws, and waits 5 s at most: a lease that could not be revoked expires.</summary>
    public ValueTask DisposeAsync()
    {
        End();
        return new ValueTask(_revocation.Value);
    }

    internal static async Task<KeyLease> GrantAsync(IKeyValueClient client, TimeSpan timeToLive, TimeProvider time, CancellationToken cancellationToken)
    {
        for (int grants = 1; ; grants++)
        {
            try
            {
                long sentAt = time.GetTimestamp();
                LeaseInfo granted = await client.GrantLeaseAsync(timeToLive, 0, cancellationToken).ConfigureAwait(false);

                // A grant that has waited for an election would be lost as soon as it is returned.
                if (time.GetElapsedTime(sentAt) > timeToLive / 3)
                {
                    sentAt = time.GetTimestamp();
                    _ = await client.RenewLeaseAsync(granted.Id, cancellationToken).ConfigureAwait(false) ?? throw new LeaseNotFoundException(granted.Id);
                }

                var lease = new KeyLease(client, granted, time);
                lease.CountFrom(sentAt);
                _ = lease.KeepAliveAsync(sentAt);
                return lease;
            }
            catch (DEngineException error) when (error is UnknownOutcomeException or LeaseNotFoundException)
            {
                // A lease that may have been granted has no keys, and expires.
                cancellationToken.ThrowIfCancellationRequested();
                if (grants == GrantsMax) throw;
            }
        }
    }

    /// <summary>The pause before a request that depends on this lease is repeated.</summary>
    internal Task PauseAsync(CancellationToken cancellationToken) => Task.Delay(RetryPause, Time, cancellationToken);

    private async Task KeepAliveAsync(long sentAt)
    {
        // Renewals are no part of the trace of the request that happened to ask for the lease.
        Activity.Current = null;
        for (TimeSpan pause = Left(_interval, sentAt); ;)
        {
            await Task.Delay(pause, Time, Lost).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Ending.IsCancellationRequested) return;
            sentAt = Time.GetTimestamp();
            Task<bool> renewal = TryRenewAsync(sentAt);

            // A slow renewal goes on beside the next one: either may save the lease.
            await ((Task)renewal.WaitAsync(_interval / 2, Time, Lost)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            pause = !renewal.IsCompleted ? TimeSpan.Zero : await renewal.ConfigureAwait(false) ? Left(_interval, sentAt) : RetryPause;
        }
    }

    private async Task<bool> TryRenewAsync(long sentAt)
    {
        using var outdated = new CancellationTokenSource(_trustedTime, Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(outdated.Token, Lost);
        try
        {
            if (await _client.RenewLeaseAsync(Id, either.Token).ConfigureAwait(false) is null) End();
            else CountFrom(sentAt);
            return true;
        }
        catch (Exception)
        {
            // Whatever the client or its decorator throws: only the deadline decides that the lease is lost.
            return false;
        }
    }

    private void CountFrom(long sentAt)
    {
        lock (_gate)
        {
            if (sentAt <= _renewedAt || Ending.IsCancellationRequested) return;
            _renewedAt = sentAt;
            _deadline.Change(Left(_trustedTime, sentAt), Timeout.InfiniteTimeSpan);
        }
    }

    private TimeSpan Left(TimeSpan span, long since) => TimeSpan.FromTicks(Math.Max(0, (span - Time.GetElapsedTime(since)).Ticks));

    private void End()
    {
        // Under the gate, so that a disposal does not revoke while another thread is still telling the locks.
        lock (_gate)
        {
            _deadline.Dispose();
            _ending.Cancel();

            // The token is cancelled at once, and the application's callbacks run on another thread.
            _ = _lost.CancelAsync();
        }
    }

    private async Task RevokeAsync()
    {
        using var patience = new CancellationTokenSource(DisposalTimeMax, Time);
        await SendAsync().WaitAsync(patience.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task SendAsync() => await _client.RevokeLeaseAsync(Id, patience.Token).ConfigureAwait(false);
    }
}
