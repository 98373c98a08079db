using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine;

/// <content>
/// History, transactions, leases and watches. Except for reads of the current state, they need feature level 0.2, and otherwise fail with
/// <see cref="ErrorCodes.UpgradeRequired"/>. If an application's own implementation omits one of these members, that member throws
/// <see cref="NotSupportedException"/>.
/// </content>
public partial interface IKeyValueClient
{
    /// <summary>Gets the API that manages users and roles, and enables or disables authentication.</summary>
    StoreAuth Auth => StoreCalls.Of(this).Auth;

    /// <summary>Reads one page of a key or range, at the current revision or an earlier one.</summary>
    /// <exception cref="RevisionCompactedException">The revision has been compacted.</exception>
    /// <exception cref="DEngineException">The read failed. It is always safe to retry.</exception>
    ValueTask<RangeResult> GetRangeAsync(KeyRange keys, RangeOptions? options = null, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GetRangeAsync(keys, options, cancellationToken);

    /// <summary>Commits a transaction atomically. It is applied only once, even if the client has to retry it.</summary>
    /// <param name="transaction">The transaction, built with <see cref="Txn"/>.</param>
    /// <param name="consistency">The consistency of a read-only transaction, which is not written to the Raft log, or null for the configured default.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <exception cref="LeaseNotFoundException">A put in the selected branch specifies a lease that does not exist.</exception>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).CommitAsync(transaction, consistency, cancellationToken);

    /// <summary>
    /// Discards the history before a revision. That revision itself remains readable. The cluster also compacts automatically, according to the <c>[store]</c>
    /// settings.
    /// </summary>
    /// <returns>The oldest revision that can still be read: the specified one, or the revision of the store's last change if that is lower.</returns>
    /// <exception cref="RevisionCompactedException">The history has already been compacted past the revision.</exception>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    ValueTask<long> CompactAsync(long revision, CancellationToken cancellationToken = default) => StoreCalls.Of(this).CompactAsync(revision, cancellationToken);

    /// <summary>
    /// Gets the store's revision at a point in time, according to the cluster's clock. This is the revision of the last change up to that time. The cluster's
    /// feature level (its data format version, which <c>dengine upgrade</c> raises) must be 0.4 or later.
    /// </summary>
    /// <remarks>
    /// You can look up whole seconds for at least the last hour, and whole minutes, hours or days for older times. You can also look up any time at which the
    /// store was idle.
    /// </remarks>
    /// <exception cref="TimeUnavailableException">
    /// The exact revision at that time cannot be determined. The exception has the nearest available times.
    /// </exception>
    /// <exception cref="DEngineException">The read failed. It is always safe to retry.</exception>
    ValueTask<long> GetRevisionAtAsync(DateTimeOffset time, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GetRevisionAtAsync(time, cancellationToken);

    /// <summary>
    /// Gets the time at which a revision was created, such as the <see cref="KeyValueEntry.Revision"/> of a key. Compaction does not affect the result.
    /// </summary>
    /// <returns>The time, or null if the revision predates feature level 0.4 or the oldest retained timestamp.</returns>
    /// <exception cref="DEngineException">The read failed. It is always safe to retry.</exception>
    ValueTask<RevisionTime?> GetTimeOfAsync(long revision, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GetTimeOfAsync(revision, cancellationToken);

    /// <summary>
    /// Watches a key or range, and returns its changes in order, one batch per revision, without gaps or duplicates. The watch continues across failovers, and
    /// ends only with an exception or a cancellation.
    /// </summary>
    /// <remarks>
    /// Without <see cref="KeyWatchOptions.FromRevision"/>, the watch starts some time after the first <c>MoveNextAsync</c>, and can miss a write that is sent
    /// in the meantime. To wait until the watch is established, use <see cref="KeyWatchExtensions.OpenWatchAsync"/>.
    /// </remarks>
    /// <exception cref="RevisionCompactedException">
    /// The next revision has been compacted: the start revision was too old, or the reader was too slow.
    /// </exception>
    /// <exception cref="DEngineException">The watch cannot continue. The message gives the reason.</exception>
    IAsyncEnumerable<WatchBatch> WatchAsync(KeyRange keys, KeyWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).WatchAsync(keys, options, cancellationToken);

    /// <summary>Grants a lease that the caller must renew before its time to live (TTL) elapses.</summary>
    /// <param name="timeToLive">The TTL, from 100 ms to 9,000,000,000 seconds.</param>
    /// <param name="id">The lease ID, or 0 to let the store choose one.</param>
    /// <param name="cancellationToken">Cancels the wait for the response.</param>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    ValueTask<LeaseInfo> GrantLeaseAsync(TimeSpan timeToLive, long id = 0, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GrantLeaseAsync(timeToLive, id, cancellationToken);

    /// <summary>Renews a lease. It then lasts for at least its full TTL, measured from the start of this call.</summary>
    /// <returns>The renewed lease, or null if the lease has expired, has been revoked, or never existed.</returns>
    /// <exception cref="DEngineException">The lease may not have been renewed. It is always safe to retry.</exception>
    ValueTask<LeaseInfo?> RenewLeaseAsync(long id, CancellationToken cancellationToken = default) => StoreCalls.Of(this).RenewLeaseAsync(id, cancellationToken);

    /// <summary>Revokes a lease, and deletes its keys in one revision.</summary>
    /// <returns>True if the lease was revoked; false if it had already expired or been revoked, or never existed.</returns>
    /// <exception cref="DEngineException">The request failed. After an <see cref="UnknownOutcomeException"/>, the write may still take effect.</exception>
    ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) => StoreCalls.Of(this).RevokeLeaseAsync(id, cancellationToken);

    /// <summary>Gets the remaining TTL of a lease, and optionally its keys.</summary>
    /// <returns>The lease, or null if it has expired, has been revoked, or never existed.</returns>
    /// <exception cref="DEngineException">The read failed. It is always safe to retry.</exception>
    ValueTask<LeaseInfo?> GetLeaseAsync(long id, bool withKeys = false, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GetLeaseAsync(id, withKeys, cancellationToken);

    /// <summary>Lists all leases in ascending order of ID. A lease that is granted or ends during the enumeration may or may not be included.</summary>
    /// <exception cref="DEngineException">The read failed. It is always safe to retry.</exception>
    IAsyncEnumerable<LeaseInfo> ListLeasesAsync(CancellationToken cancellationToken = default) => StoreCalls.Of(this).ListLeasesAsync(cancellationToken);
}
