namespace DEngine;

/// <summary>A lock that is held until it is disposed of or lost. Any thread.</summary>
/// <remarks>
/// A process can stand still for longer than its lease, and go on before it sees <see cref="Lost"/>. So guard writes to the store with <see cref="IsHeld"/>,
/// and give other systems the <see cref="FencingNumber"/>.
/// </remarks>
public sealed class KeyLock : IAsyncDisposable
{
    private readonly LockContender _owner;

    internal KeyLock(LockContender owner) => _owner = owner;

    /// <summary>The name, a slash, and the lease's id in hexadecimal.</summary>
    public string Key => _owner.Key;

    /// <summary>
    /// Higher than that of every earlier holder: the revision that created <see cref="Key"/>. A restore needs <c>--bump-revision</c> to keep that true, and an
    /// accepted loss can use the revisions of the lost entries again.
    /// </summary>
    public long FencingNumber => _owner.CreateRevision;

    /// <summary>The lease of <see cref="Key"/>.</summary>
    public long LeaseId => _owner.LeaseId;

    /// <summary>
    /// Cancelled when the lease is lost, the key is deleted or could not be read for a whole time to live, or the lock is disposed of. Callbacks run as those of
    /// <see cref="KeyLease.Lost"/>.
    /// </summary>
    public CancellationToken Lost => _owner.Loss.Token;

    /// <summary>For <see cref="Txn.If"/>: holds only while this holder has the lock.</summary>
    public TxnCondition IsHeld => _owner.HasKey;

    /// <summary>Releases the lock. Never throws, and waits 5 s at most: during an outage the release goes on in the background.</summary>
    public ValueTask DisposeAsync() => _owner.DisposeAsync();
}
