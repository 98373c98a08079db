namespace DEngine;

/// <summary>A distributed lock that is held until it is disposed or lost. This type is thread-safe.</summary>
/// <remarks>
/// A process can be paused for longer than its lease lasts, and resume before it observes <see cref="Lost"/>. Guard writes to the store with
/// <see cref="IsHeld"/>, and pass <see cref="FencingNumber"/> to other systems as a fencing token.
/// </remarks>
public sealed class KeyLock : IAsyncDisposable
{
    private readonly LockContender _owner;

    internal KeyLock(LockContender owner) => _owner = owner;

    /// <summary>Gets the holder's key: the lock name, a slash, and the lease ID in hexadecimal.</summary>
    public string Key => _owner.Key;

    /// <summary>
    /// Gets the fencing token: a number below 2^53 that is greater than the token of every earlier holder, even after a restore from a backup or an accepted
    /// data loss. It is the revision that created <see cref="Key"/>, plus an offset that is 0 until the first such event.
    /// </summary>
    public long FencingNumber => _owner.FencingToken;

    /// <summary>Gets the ID of the lease that <see cref="Key"/> is attached to.</summary>
    public long LeaseId => _owner.LeaseId;

    /// <summary>
    /// Gets a token that is canceled when the lock is disposed or lost. The lock is lost if its lease is lost, or if its key is deleted or cannot be read for a
    /// full TTL.
    /// </summary>
    /// <remarks>
    /// Callbacks run on a few dedicated threads, so they do not depend on the thread pool unless many of them block. A callback that blocks does not delay
    /// other tokens.
    /// </remarks>
    public CancellationToken Lost => _owner.Loss.Token;

    /// <summary>Gets a transaction condition that is true only while this instance holds the lock. Pass it to <see cref="Txn.If"/> to guard a write.</summary>
    public TxnCondition IsHeld => _owner.HasKey;

    /// <summary>Releases the lock. Never throws, and waits at most 5 seconds. During an outage, the release continues in the background.</summary>
    public ValueTask DisposeAsync() => _owner.DisposeAsync();
}
