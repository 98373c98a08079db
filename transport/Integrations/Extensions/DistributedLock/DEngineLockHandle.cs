using Medallion.Threading;

namespace DEngine;

/// <summary>
/// Represents a distributed lock that is held until it is disposed or lost. A paused process may detect the loss too late, so guard writes with the transaction
/// condition <see cref="IsHeld"/> or the fencing token <see cref="FencingNumber"/>. This type is thread-safe.
/// </summary>
public sealed class DEngineLockHandle : IDistributedSynchronizationHandle
{
    private readonly LockContender _contender;
    private readonly Loss _loss;
    private volatile bool _isDisposed;

    internal DEngineLockHandle(LockContender contender) => (_contender, _loss) = (contender, new Loss(contender.Loss));

    /// <summary>
    /// Gets a token that is canceled when the lock is lost, because its lease could not be renewed in time or its key was deleted. Disposing the handle does
    /// not cancel the token.
    /// </summary>
    /// <exception cref="ObjectDisposedException">The lock has been released.</exception>
    public CancellationToken HandleLostToken
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            return _loss.Token;
        }
    }

    /// <summary>Gets the fencing token, which is greater than that of every caller that requested the lock earlier.</summary>
    public long FencingNumber => _contender.FencingToken;

    /// <summary>Gets a transaction condition that is true only while this handle holds the lock. Pass it to <see cref="Txn.If"/> to guard a write.</summary>
    public TxnCondition IsHeld => _contender.HasKey;

    /// <summary>
    /// Releases the lock. This method never throws, and waits for at most 5 seconds. During an outage, the release continues in the background.
    /// </summary>
    public ValueTask DisposeAsync()
    {
        _isDisposed = true;
        _loss.Detach();
        return _contender.DisposeAsync();
    }

    /// <inheritdoc cref="DisposeAsync"/>
    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();
}
