namespace DEngine;

/// <summary>
/// Represents the leadership that the caller won in a leader election. It works like a <see cref="KeyLock"/> with a value that others can read and observe.
/// This type is thread-safe.
/// </summary>
public sealed class KeyLeadership : IAsyncDisposable
{
    private readonly LockContender _owner;

    internal KeyLeadership(LockContender owner) => _owner = owner;

    /// <summary>Gets the leader's key: the election name, a slash, and the lease ID in hexadecimal.</summary>
    public string Key => _owner.Key;

    /// <inheritdoc cref="KeyLock.FencingNumber"/>
    public long FencingNumber => _owner.FencingToken;

    /// <summary>Gets the ID of the lease that <see cref="Key"/> is attached to.</summary>
    public long LeaseId => _owner.LeaseId;

    /// <summary>
    /// Gets a token that is canceled when the leadership is resigned or lost. It is lost if its lease is lost, or if its key is deleted or cannot be read for a
    /// full TTL.
    /// </summary>
    public CancellationToken Lost => _owner.Loss.Token;

    /// <summary>
    /// Gets a transaction condition that is true only while the caller remains the election's leader. Pass it to <see cref="Txn.If"/> to guard a write.
    /// </summary>
    public TxnCondition IsHeld => _owner.HasKey;

    /// <summary>Changes the value that the election's leader publishes, such as its address, without a new election.</summary>
    /// <exception cref="KeyLockLostException">The leadership has ended. Nothing was written.</exception>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    public ValueTask ProclaimAsync(StoreBytes value, CancellationToken cancellationToken = default) =>
        new(_owner.SetValueAsync(value, cancellationToken).AsTask());

    /// <summary>
    /// Resigns the leadership, so that the next candidate is elected. Never throws, and waits at most 5 seconds. During an outage, the resignation continues in
    /// the background.
    /// </summary>
    public ValueTask ResignAsync() => _owner.DisposeAsync();

    /// <summary>
    /// Resigns the leadership, so that the next candidate is elected. Never throws, and waits at most 5 seconds. During an outage, the resignation continues in
    /// the background.
    /// </summary>
    public ValueTask DisposeAsync() => ResignAsync();
}
