using DEngine.Protocol.Client;

namespace DEngine;

/// <summary>Extension methods that create a <see cref="KeyRegistration"/>, for example for service discovery.</summary>
public static class KeyRegistrationExtensions
{
    /// <summary>
    /// Registers a key that exists while this process is running. The key is deleted when the registration is disposed, or expires after the process has died.
    /// </summary>
    /// <param name="client">The key-value client.</param>
    /// <param name="key">A key that is unique to this process, such as "services/web/" followed by the instance name.</param>
    /// <param name="value">The value, such as an address or the result of <see cref="StoreBytes.Json{T}(T)"/>.</param>
    /// <param name="timeToLive">
    /// How long the key remains after the process has died. To survive a failover, it must be at least twice the failover time.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait for the first put. It has no effect on the registration afterward.</param>
    /// <exception cref="DEngineException">The first put failed. It is always safe to retry.</exception>
    public static async ValueTask<KeyRegistration> RegisterAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, TimeSpan timeToLive, CancellationToken cancellationToken = default)
    {
        var registration = new KeyRegistration(client, key, value, timeToLive, onError: null);
        await registration.StartAsync(retriesThroughOutage: false, cancellationToken).ConfigureAwait(false);
        return registration;
    }

    /// <summary>
    /// Registers a key that exists while this process is running. The key is deleted when the registration is disposed, or expires 10 seconds after its last
    /// renewal if the process dies.
    /// </summary>
    public static ValueTask<KeyRegistration> RegisterAsync(
        this IKeyValueClient client, StoreBytes key, StoreBytes value, CancellationToken cancellationToken = default) =>
        client.RegisterAsync(key, value, KeyRegistration.TimeToLiveDefault, cancellationToken);
}

/// <summary>
/// A key that exists while this process is running, for example for service discovery. It is recreated automatically whenever it disappears: after a deletion,
/// a restore from a backup, or an outage longer than its TTL. If another process overwrites the key, that process's value remains until the key is deleted.
/// </summary>
/// <remarks>The key is polled at least every 2 seconds, and uses no watch. This type is thread-safe.</remarks>
public sealed class KeyRegistration : IAsyncDisposable, IDisposable
{
    internal static readonly TimeSpan TimeToLiveDefault = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RejectedReadPause = TimeSpan.FromMinutes(1);

    private readonly IKeyValueClient _client;
    private readonly byte[] _key;
    private readonly TimeSpan _timeToLive;
    private readonly Action<Exception>? _onError;
    private readonly RestartingWorker _worker = new();
    private readonly Lazy<Task> _disposal;

    /// <summary>Allows one put at a time, so that an older value cannot overwrite a newer one.</summary>
    private readonly SemaphoreSlim _putting = new(1);
    private byte[] _value;
    private volatile KeyLease? _lease;

    /// <summary>The lease with which the key was last put, or 0 if it has not been put yet.</summary>
    private long _putLease;
    private volatile Exception? _error;

    internal KeyRegistration(IKeyValueClient client, StoreBytes key, StoreBytes value, TimeSpan timeToLive, Action<Exception>? onError)
    {
        ArgumentNullException.ThrowIfNull(client);
        (_client, _key, _value, _timeToLive, _onError) = (client, key.Memory.ToArray(), value.Memory.ToArray(), timeToLive, onError);
        _disposal = new Lazy<Task>(LeaveAsync);
    }

    /// <summary>
    /// Gets the error that prevents the registration from reading or recreating its key. The registration keeps retrying, and this property is null once the
    /// key has been put.
    /// </summary>
    public Exception? Error => _error ?? _worker.Stall;

    /// <summary>
    /// Deletes the key, unless another process has overwritten it. Never throws, and waits at most 5 seconds. During an outage, the key expires instead.
    /// </summary>
    public ValueTask DisposeAsync() => new(_disposal.Value);

    /// <summary>
    /// Deletes the key, unless another process has overwritten it. Never throws, and blocks for at most 5 seconds. During an outage, the key expires instead.
    /// </summary>
    public void Dispose() => _disposal.Value.GetAwaiter().GetResult();

    /// <summary>
    /// Changes the value of the registered key. The registration also uses this value whenever it has to recreate the key. Do not use a plain put instead: it
    /// would detach the key from its lease, and the key would never expire.
    /// </summary>
    /// <exception cref="KeyLockLostException">Another process has overwritten the key. Nothing was written.</exception>
    /// <exception cref="DEngineException">The store may still have the old value. It is always safe to retry.</exception>
    public async ValueTask SetValueAsync(StoreBytes value, CancellationToken cancellationToken = default)
    {
        ObjectDisposedException.ThrowIf(_disposal.IsValueCreated, this);
        if ((await PutAsync(value.Memory.ToArray(), cancellationToken).ConfigureAwait(false)).IsPut) return;
        throw new KeyLockLostException(
            $"The key \"{new KeyValueEntry(_key, default, 0).KeyText}\" no longer belongs to this registration: another put has overwritten it. Nothing "
            + "was written. Give each process its own key, or register again to take the key back.");
    }

    /// <inheritdoc cref="RestartingWorker.StartAsync"/>
    internal async Task StartAsync(bool retriesThroughOutage, CancellationToken cancellationToken)
    {
        try
        {
            await _worker.StartAsync(_client, KeepAsync, OnFailed, retriesThroughOutage, cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            await DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Puts the key and monitors it. It ends when the key has been deleted, or may have been.</summary>
    private async Task KeepAsync(CancellationToken cancellationToken)
    {
        KeyLease lease = await LeaseAsync(cancellationToken).ConfigureAwait(false);
        long revision;
        try
        {
            (revision, _) = await PutAsync(newValue: null, cancellationToken).ConfigureAwait(false);
        }
        catch (LeaseNotFoundException)
        {
            // The lease would otherwise detect its loss only at the next renewal.
            await lease.DisposeAsync().ConfigureAwait(false);
            throw;
        }

        _error = null;
        _worker.OnStarted();
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, lease.Loss.Ending);
        try
        {
            await UntilDeletedAsync(lease, revision, either.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (lease.Loss.Ending.IsCancellationRequested)
        {
            // The next attempt gets a new lease.
        }
    }

    private async Task<KeyLease> LeaseAsync(CancellationToken cancellationToken)
    {
        if (_lease is { Loss.Ending.IsCancellationRequested: false } alive) return alive;

        // Revoke the lost lease in the background. That is harmless, because by then the key has moved to the new lease, or it is put again.
        if (_lease is { } lost) _ = lost.DisposeAsync().AsTask();
        return _lease = await _client.LeaseAsync(_timeToLive, cancellationToken).ConfigureAwait(false);
    }

    private async Task<(long Revision, bool IsPut)> PutAsync(byte[]? newValue, CancellationToken cancellationToken)
    {
        await _putting.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            (long Revision, bool IsPut) outcome = await PutInTurnAsync(_lease!, newValue ?? _value, cancellationToken).ConfigureAwait(false);
            if (outcome.IsPut) _value = newValue ?? _value;
            return outcome;
        }
        finally
        {
            _putting.Release();
        }
    }

    /// <summary>
    /// Puts the key. The first put takes the key over from any earlier process. A later put leaves the key alone if another process has taken it over since.
    /// </summary>
    /// <returns>A revision at which the key exists, and whether this put has written it.</returns>
    private async Task<(long Revision, bool IsPut)> PutInTurnAsync(KeyLease lease, byte[] value, CancellationToken cancellationToken)
    {
        TxnOperation put = Txn.Put(_key, value, new PutOptions { Lease = lease.Id });
        if (_putLease != 0)
        {
            try
            {
                // The key already has the current lease if an earlier put with an unknown outcome was applied.
                KeyRange key = KeyRange.Key(_key);
                Txn ifOwn = Txn.If(Txn.Lease(key).Is(_putLease)).Then(put).Else(Txn.If(Txn.Lease(key).Is(lease.Id)).Then(put));
                TxnResult result = await _client.CommitAsync(Txn.If(Txn.Absent(key)).Then(put).Else(ifOwn), cancellationToken).ConfigureAwait(false);
                bool isPut = result.Succeeded || result.Responses[0].Nested is { Succeeded: true } or { Responses: [{ Nested.Succeeded: true }] };
                if (isPut) _putLease = lease.Id;
                return (result.Revision, isPut);
            }
            catch (PermissionDeniedException)
            {
                // A condition needs read permission, so fall back to an unconditional put.
            }
        }

        long revision = (await _client.CommitAsync(Txn.Do(put), cancellationToken).ConfigureAwait(false)).Revision;
        _putLease = lease.Id;
        return (revision, true);
    }

    private async Task UntilDeletedAsync(KeyLease lease, long seenAt, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await KeyMonitor.Of(_client).WaitForDeletionAsync([(_key, KeyPoller.AnyCreateRevision)], seenAt, lease, isWatched: false, cancellationToken);
                return;
            }
            catch (PermissionDeniedException denied)
            {
                // A role with only write permission keeps its key, but cannot detect a deletion.
                OnFailed(denied);
                do await Task.Delay(RejectedReadPause, cancellationToken).ConfigureAwait(false);
                while (await IsReadDeniedAsync(cancellationToken).ConfigureAwait(false));
                _error = null;
            }
        }
    }

    private async Task<bool> IsReadDeniedAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _client.CommitAsync(Txn.If(Txn.Absent(KeyRange.Key(_key))), null, cancellationToken).ConfigureAwait(false);
            return false;
        }
        catch (PermissionDeniedException)
        {
            return true;
        }
    }

    private void OnFailed(Exception error)
    {
        if (error.GetType() != _error?.GetType()) _onError?.Invoke(error);
        _error = error;
    }

    private async Task LeaveAsync()
    {
        await _worker.StopAsync().ConfigureAwait(false);
        if (_lease is { } lease) await lease.DisposeAsync().ConfigureAwait(false);
    }
}
