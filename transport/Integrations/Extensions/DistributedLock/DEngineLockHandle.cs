using Medallion.Threading;

namespace DEngine;

/// <summary>
/// A lock that is held until it is disposed of or lost. A paused process notices a loss too late, so guard writes with <see cref="IsHeld"/> or
/// <see cref="FencingNumber"/>. Any thread.
/// </summary>
public sealed class DEngineLockHandle : IDistributedSynchronizationHandle
{
    private readonly LockContender _place;
    private readonly Loss _loss;
    private volatile bool _isDisposed;

    internal DEngineLockHandle(LockContender place) => (_place, _loss) = (place, new Loss(place.Loss));

    /// <summary>Cancelled when the lease cannot be renewed in time, or the key is deleted. Disposal does not cancel it.</summary>
    /// <exception cref="ObjectDisposedException">The lock has been released.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _loss.Token;
        }
    }

    /// <summary>Higher than that of every caller that asked earlier.</summary>
    public long FencingNumber => _place.CreateRevision;

    /// <summary>For <see cref="Txn.If"/>: holds only while this handle has the lock.</summary>
    public TxnCondition IsHeld => _place.HasKey;

    /// <summary>Releases the lock. Never throws, and waits 5 s at most: during an outage the release goes on in the background.</summary>
    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        _loss.Detach();
        return _place.DisposeAsync();
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();
}
