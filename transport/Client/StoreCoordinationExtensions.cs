using DEngine.Threads;

namespace DEngine;

/// <summary>Extension methods for automatically renewed leases, distributed locks and leader election.</summary>
/// <remarks>
/// As in etcd's recipes, a lock or an election owns all keys under its name followed by a slash. Any other key under that prefix causes an error that names the
/// key. This includes the keys of another lock, so "jobs" and "jobs/7" cannot both be used.
/// </remarks>
public static class StoreCoordinationExtensions
{
    private static readonly KeyLockOptions Defaults = new();

    /// <summary>Grants a lease that is renewed automatically after each third of its time to live (TTL), until it is disposed or lost.</summary>
    /// <param name="client">The key-value client.</param>
    /// <param name="timeToLive">The TTL, at least 100 ms. To survive a failover, it must be at least twice the failover time.</param>
    /// <param name="cancellationToken">Cancels the wait for the grant. It has no effect on the lease afterward.</param>
    /// <exception cref="DEngineException">No lease could be granted. It is always safe to retry.</exception>
    public static ValueTask<KeyLease> LeaseAsync(this IKeyValueClient client, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        KeyLease.GrantAsync(client, timeToLive, TimerThread.Shared, cancellationToken);

    /// <summary>
    /// Acquires a distributed lock, waiting until it is available. Callers acquire it in request order, and a wait that is canceled or fails leaves the queue.
    /// The lock is not reentrant: a second call waits for the first, even in the same process.
    /// </summary>
    /// <exception cref="KeyLockLostException">The waiter's lease ended or its key was deleted, or the key could not be read for a full TTL.</exception>
    /// <exception cref="DEngineException">The lock was not acquired. It is always safe to retry.</exception>
    public static ValueTask<KeyLock> LockAsync(this IKeyValueClient client, string name, CancellationToken cancellationToken = default) =>
        client.LockAsync(name, Defaults, cancellationToken);

    /// <inheritdoc cref="LockAsync(IKeyValueClient, string, CancellationToken)"/>
    public static ValueTask<KeyLock> LockAsync(
        this IKeyValueClient client, string name, KeyLockOptions options, CancellationToken cancellationToken = default) =>
        Call.Map(LockContender.AcquireAsync(client, name, default, options, Timeout.InfiniteTimeSpan, cancellationToken), static owner => new KeyLock(owner!));

    /// <summary>Acquires a distributed lock if it is free, without waiting for another holder.</summary>
    /// <returns>The lock, or null if another caller holds it or is waiting for it.</returns>
    /// <exception cref="DEngineException">The lock was not acquired. It is always safe to retry.</exception>
    public static ValueTask<KeyLock?> TryLockAsync(this IKeyValueClient client, string name, CancellationToken cancellationToken = default) =>
        client.TryLockAsync(name, Defaults, cancellationToken);

    /// <inheritdoc cref="TryLockAsync(IKeyValueClient, string, CancellationToken)"/>
    public static ValueTask<KeyLock?> TryLockAsync(
        this IKeyValueClient client, string name, KeyLockOptions options, CancellationToken cancellationToken = default) =>
        Call.Map(LockContender.AcquireAsync(client, name, default, options, TimeSpan.Zero, cancellationToken), static owner => owner is null
            ? null
            : new KeyLock(owner));

    /// <summary>
    /// Campaigns in a leader election, and waits until the caller is elected. The value, such as an address, is published for others to read. Candidates are
    /// elected in request order.
    /// </summary>
    /// <exception cref="KeyLockLostException">The candidate's lease ended or its key was deleted, or the key could not be read for a full TTL.</exception>
    /// <exception cref="DEngineException">The caller was not elected. It is always safe to retry.</exception>
    public static ValueTask<KeyLeadership> CampaignAsync(
        this IKeyValueClient client, string name, StoreBytes value, CancellationToken cancellationToken = default) =>
        client.CampaignAsync(name, value, Defaults, cancellationToken);

    /// <inheritdoc cref="CampaignAsync(IKeyValueClient, string, StoreBytes, CancellationToken)"/>
    public static ValueTask<KeyLeadership> CampaignAsync(
        this IKeyValueClient client, string name, StoreBytes value, KeyLockOptions options, CancellationToken cancellationToken = default) =>
        Call.Map(LockContender.AcquireAsync(client, name, value, options, Timeout.InfiniteTimeSpan, cancellationToken),
            static owner => new KeyLeadership(owner!));

    /// <summary>Gets the key and value of an election's leader. The entry's <see cref="KeyValueEntry.CreateRevision"/> is the leader's fencing token.</summary>
    /// <returns>The leader's entry, or null if there is no candidate.</returns>
    /// <exception cref="DEngineException">The read failed. It is always safe to retry.</exception>
    public static ValueTask<KeyValueEntry?> GetElectionLeaderAsync(this IKeyValueClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return new ElectionObserver(client, new LockQueue(name)).GetLeaderAsync(cancellationToken);
    }

    /// <summary>
    /// Observes an election: returns the current leader, then each new leader and each value that a leader sets with <c>ProclaimAsync</c>, or null while there
    /// is no candidate. If changes are compacted before the caller has read them, it skips to the current leader. If the node has no capacity for another
    /// watch, the leader is polled every few seconds.
    /// </summary>
    /// <exception cref="DEngineException">The observation cannot continue, or all reads failed for 30 seconds. The message gives the reason.</exception>
    public static IAsyncEnumerable<KeyValueEntry?> ObserveElectionAsync(this IKeyValueClient client, string name, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        return new ElectionObserver(client, new LockQueue(name)).ObserveAsync(cancellationToken);
    }
}
