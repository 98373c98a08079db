using DEngine.Threads;

namespace DEngine;

/// <summary>Leases that renew themselves, locks and elections.</summary>
/// <remarks>
/// A lock or an election has all keys under its name and a slash, as in etcd's recipes. Any other key there is an error that names it, also that of
/// another lock: "jobs" and "jobs/7" cannot both be used.
/// </remarks>
public static class StoreCoordinationExtensions
{
    private static readonly KeyLockOptions Defaults = new();

    /// <summary>Grants a lease that is renewed at each third of its time to live, until it is disposed of or lost.</summary>
    /// <param name="client">The store.</param>
    /// <param name="timeToLive">100 ms and up. To outlast a failover it needs to be twice as long as one.</param>
    /// <param name="cancellationToken">Stops the waiting for the grant, and has no effect afterwards.</param>
    /// <exception cref="DEngineException">No lease could be granted; asking again is always safe.</exception>
    public static ValueTask<KeyLease> LeaseAsync(this IKeyValueClient client, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        KeyLease.GrantAsync(client, timeToLive, TimerThread.Shared, cancellationToken);

    /// <summary>
    /// Waits for a lock. Callers get it in the order in which they asked, and a wait that is cancelled or fails leaves the queue. It is not reentrant: a second
    /// call waits for the first, also in the same process.
    /// </summary>
    /// <exception cref="KeyLockLostException">The waiter's own lease or key has ended, or the key could not be read for a whole time to live.</exception>
    /// <exception cref="DEngineException">The lock is not held; asking again is always safe.</exception>
    public static ValueTask<KeyLock> LockAsync(this IKeyValueClient client, string name, CancellationToken cancellationToken = default) =>
        client.LockAsync(name, Defaults, cancellationToken);

    /// <inheritdoc cref="LockAsync(IKeyValueClient, string, CancellationToken)"/>
    public static ValueTask<KeyLock> LockAsync(this IKeyValueClient client, string name, KeyLockOptions options, CancellationToken cancellationToken = default) =>
        Call.Map(LockContender.AcquireAsync(client, name, default, options, Timeout.InfiniteTimeSpan, cancellationToken), static owner => new KeyLock(owner!));

    /// <summary>Takes a lock if it is free.</summary>
    /// <returns>Null: another caller holds it or waits for it.</returns>
    /// <exception cref="DEngineException">The lock is not held; asking again is always safe.</exception>
    public static ValueTask<KeyLock?> TryLockAsync(this IKeyValueClient client, string name, CancellationToken cancellationToken = default) =>
        client.TryLockAsync(name, Defaults, cancellationToken);

    /// <inheritdoc cref="TryLockAsync(IKeyValueClient, string, CancellationToken)"/>
    public static ValueTask<KeyLock?> TryLockAsync(this IKeyValueClient client, string name, KeyLockOptions options, CancellationToken cancellationToken = default) =>
        Call.Map(LockContender.AcquireAsync(client, name, default, options, TimeSpan.Zero, cancellationToken), static owner => owner is null ? null : new KeyLock(owner));

    /// <summary>Waits to lead an election, with a value for others to read, such as an address. Candidates lead in the order in which they asked.</summary>
    /// <exception cref="KeyLockLostException">The candidate's own lease or key has ended, or the key could not be read for a whole time to live.</exception>
    /// <exception cref="DEngineException">The caller does not lead; asking again is always safe.</exception>
    public static ValueTask<KeyLeadership> CampaignAsync(this IKeyValueClient client, string name, StoreBytes value, CancellationToken cancellationToken = default) =>
        client.CampaignAsync(name, value, Defaults, cancellationToken);

    /// <inheritdoc cref="CampaignAsync(IKeyValueClient, string, StoreBytes, CancellationToken)"/>
    public static ValueTask<KeyLeadership> CampaignAsync(
        this IKeyValueClient client, string name, StoreBytes value, KeyLockOptions options, CancellationToken cancellationToken = default) =>
        Call.Map(LockContender.AcquireAsync(client, name, value, options, Timeout.InfiniteTimeSpan, cancellationToken), static owner => new KeyLeadership(owner!));

    /// <summary>The key and value of an election's leader. Its <see cref="KeyValueEntry.CreateRevision"/> is the leader's fencing number.</summary>
    /// <returns>Null: there is no candidate.</returns>
    /// <exception cref="DEngineException">It could not be read; reading again is always safe.</exception>
    public static ValueTask<KeyValueEntry?> GetElectionLeaderAsync(this IKeyValueClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return new ElectionObserver(client, new LockQueue(name)).GetLeaderAsync(cancellationToken);
    }

    /// <summary>
    /// The leader of an election now, then each new leader and each proclaimed value; null while there is no candidate. A reader that has fallen behind a
    /// compaction goes on with the present leader. So does one whose node has no free watch, every few seconds.
    /// </summary>
    /// <exception cref="DEngineException">It cannot go on, or could read nothing for 30 s; the message says why.</exception>
    public static IAsyncEnumerable<KeyValueEntry?> ObserveElectionAsync(this IKeyValueClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return new ElectionObserver(client, new LockQueue(name)).ObserveAsync(cancellationToken);
    }
}
