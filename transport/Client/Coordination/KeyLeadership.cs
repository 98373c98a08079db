namespace DEngine;

/// <summary>An election that has been won: a <see cref="KeyLock"/> with a value that others can read and observe. Any thread.</summary>
public sealed class KeyLeadership : IAsyncDisposable
{
    private readonly LockContender _owner;

    internal KeyLeadership(LockContender owner) => _owner = owner;

    /// <inheritdoc cref="KeyLock.Key"/>
    public string Key => _owner.Key;

    /// <inheritdoc cref="KeyLock.FencingNumber"/>
    public long FencingNumber => _owner.CreateRevision;

    /// <inheritdoc cref="KeyLock.LeaseId"/>
    public long LeaseId => _owner.LeaseId;

    /// <summary>Cancelled when the lease is lost, the key is deleted or could not be read for a whole time to live, or the leader resigns.</summary>
    public CancellationToken Lost => _owner.Loss.Token;

    /// <summary>For <see cref="Txn.If"/>: holds only while this leadership lasts.</summary>
    public TxnCondition IsHeld => _owner.HasKey;

    /// <summary>Changes the leader's value without an election.</summary>
    /// <exception cref="KeyLockLostException">The leadership has ended; nothing was written.</exception>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    public ValueTask ProclaimAsync(StoreBytes value, CancellationToken cancellationToken = default) => new(_owner.SetValueAsync(value, cancellationToken).AsTask());

    /// <summary>Lets the next candidate lead. Never throws, and waits 5 s at most: during an outage it goes on in the background.</summary>
    public ValueTask ResignAsync() => _owner.DisposeAsync();

    /// <summary>The same as <see cref="ResignAsync"/>.</summary>
    public ValueTask DisposeAsync() => ResignAsync();
}
