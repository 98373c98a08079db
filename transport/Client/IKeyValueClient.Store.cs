using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine;

/// <content>
/// History, transactions, leases and watches. They need feature level 0.2, and else fail with <see cref="ErrorCodes.UpgradeRequired"/>; only reads of the
/// present do not. An application's own implementation that leaves one of these out throws <see cref="NotSupportedException"/> from it.
/// </content>
public partial interface IKeyValueClient
{
    /// <summary>Users, roles, and whether logins are required.</summary>
    StoreAuth Auth => StoreCalls.Of(this).Auth;

    /// <summary>Reads one page of a key or range, as it is now or as it was at a revision.</summary>
    /// <exception cref="RevisionCompactedException">The store no longer keeps the revision.</exception>
    /// <exception cref="DEngineException">It could not be read; reading again is always safe.</exception>
    ValueTask<RangeResult> GetRangeAsync(KeyRange keys, RangeOptions? options = null, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GetRangeAsync(keys, options, cancellationToken);

    /// <summary>Runs a transaction: all its effects or none, and once however often it had to be repeated on the way.</summary>
    /// <param name="transaction">See <see cref="Txn"/>.</param>
    /// <param name="consistency">For a transaction that only reads, which does not enter the log; null for the configured default.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LeaseNotFoundException">A put of the branch that was chosen names a lease that does not exist.</exception>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    ValueTask<TxnResult> CommitAsync(Txn transaction, ReadConsistency? consistency = null, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).CommitAsync(transaction, consistency, cancellationToken);

    /// <summary>Forgets the history before a revision, which itself stays readable. The cluster does this by itself too, within the bounds of <c>[store]</c>.</summary>
    /// <returns>The oldest revision that can be read from now on: the one given, or that of the store's last change if that is lower.</returns>
    /// <exception cref="RevisionCompactedException">History has been compacted beyond it already.</exception>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    ValueTask<long> CompactAsync(long revision, CancellationToken cancellationToken = default) => StoreCalls.Of(this).CompactAsync(revision, cancellationToken);

    /// <summary>The revision that the store had at a time, by the cluster's date: that of the last change made up to then. It needs feature level 0.4.</summary>
    /// <remarks>Whole seconds of at least the last hour can be told, and whole minutes, hours or days of older times. So can any time at which the store was quiet.</remarks>
    /// <exception cref="TimeUnavailableException">The time cannot be told exactly. The exception has the nearest times that can.</exception>
    /// <exception cref="DEngineException">It could not be read; reading again is always safe.</exception>
    ValueTask<long> GetRevisionAtAsync(DateTimeOffset time, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GetRevisionAtAsync(time, cancellationToken);

    /// <summary>When a revision was made, such as the <see cref="KeyValueEntry.Revision"/> of a key. Compaction does not affect it.</summary>
    /// <returns>Null: the revision is from before feature level 0.4, or older than the oldest time that is kept.</returns>
    /// <exception cref="DEngineException">It could not be read; reading again is always safe.</exception>
    ValueTask<RevisionTime?> GetTimeOfAsync(long revision, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GetTimeOfAsync(revision, cancellationToken);

    /// <summary>
    /// The changes of a key or range, one batch for each revision, in order, none left out and none twice. It goes on across failovers, and never ends without
    /// an exception or a cancellation.
    /// </summary>
    /// <remarks>
    /// Without <see cref="KeyWatchOptions.FromRevision"/> it begins some time after the first <c>MoveNextAsync</c>, and may lack a write that is sent meanwhile.
    /// To watch and then act, use <see cref="KeyWatchExtensions.OpenWatchAsync"/>.
    /// </remarks>
    /// <exception cref="RevisionCompactedException">The store no longer keeps what is next: the watch began too far back, or its reader was too slow.</exception>
    /// <exception cref="DEngineException">The watch cannot go on; the message says why.</exception>
    IAsyncEnumerable<WatchBatch> WatchAsync(KeyRange keys, KeyWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).WatchAsync(keys, options, cancellationToken);

    /// <summary>Makes a lease that the caller has to renew.</summary>
    /// <param name="timeToLive">100 ms to 9,000,000,000 s.</param>
    /// <param name="id">0: the store chooses one.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    ValueTask<LeaseInfo> GrantLeaseAsync(TimeSpan timeToLive, long id = 0, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GrantLeaseAsync(timeToLive, id, cancellationToken);

    /// <summary>Starts a lease's time to live anew. It then lives at least so long, counted from this call's beginning.</summary>
    /// <returns>Null: the lease has ended, or never existed.</returns>
    /// <exception cref="DEngineException">It may not have been renewed; renewing again is always safe.</exception>
    ValueTask<LeaseInfo?> RenewLeaseAsync(long id, CancellationToken cancellationToken = default) => StoreCalls.Of(this).RenewLeaseAsync(id, cancellationToken);

    /// <summary>Ends a lease, and deletes its keys in one revision.</summary>
    /// <returns>False: it had ended, or never existed.</returns>
    /// <exception cref="DEngineException">See the remarks of <see cref="IKeyValueClient"/>.</exception>
    ValueTask<bool> RevokeLeaseAsync(long id, CancellationToken cancellationToken = default) => StoreCalls.Of(this).RevokeLeaseAsync(id, cancellationToken);

    /// <summary>What is left of a lease, and optionally its keys.</summary>
    /// <returns>Null: it has ended, or never existed.</returns>
    /// <exception cref="DEngineException">It could not be read; reading again is always safe.</exception>
    ValueTask<LeaseInfo?> GetLeaseAsync(long id, bool withKeys = false, CancellationToken cancellationToken = default) =>
        StoreCalls.Of(this).GetLeaseAsync(id, withKeys, cancellationToken);

    /// <summary>All leases, in ascending order of id. One that is granted or ends meanwhile may be listed or not.</summary>
    /// <exception cref="DEngineException">They could not be read; reading again is always safe.</exception>
    IAsyncEnumerable<LeaseInfo> ListLeasesAsync(CancellationToken cancellationToken = default) => StoreCalls.Of(this).ListLeasesAsync(cancellationToken);
}
