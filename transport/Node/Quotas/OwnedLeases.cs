using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine.Quotas;

/// <summary>Revokes the leases of one owner. Each revocation is an ordinary one, so it is authorized, limited and archived like any other.</summary>
internal static class OwnedLeases
{
    /// <summary>The maximum number of leases that one request revokes, so that it completes within a client's timeout.</summary>
    private const int LeasesPerRequestMax = 4096;

    /// <summary>The maximum number of concurrent revocations, which leaves space in the node's write queue for other clients.</summary>
    private const int BatchMax = 256;

    /// <param name="store">The node's store.</param>
    /// <param name="caller">An administrator.</param>
    /// <param name="owner">The name of a user, who may have been deleted, or null for the granted leases that have no owner.</param>
    /// <param name="fromId">
    /// The lowest lease ID to revoke. Leases with a lower ID are skipped, so the sequence of requests ends even if the owner keeps granting leases.
    /// </param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The number of revoked leases, and the ID at which the next request should begin, or null if none is needed.</returns>
    public static async Task<(int Revoked, long? NextId)> RevokePieceAsync(
        NodeStore store, Caller caller, string? owner, long fromId, CancellationToken cancellationToken)
    {
        if (owner is not null && AccessFields.ValidateName("user", owner) is { } error) throw new InvalidRequestException(error);
        _ = await store.Service.ConfirmAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);

        // Switch threads, because the scan may cover a million leases, and the current thread delivers the responses of other callers.
        await Task.Yield();
        PublishedRoot root = (store.Service.Store ?? throw RequestErrors.NoStore()).Newest;
        if (root.IsReleased) throw RequestErrors.OfUnavailableStore(new StoreReleasedException());
        long[] ids =
        [
            .. root.Leases.From(fromId)
                .Where(lease => !lease.IsImplicit && lease.Owner == (owner ?? "")).Select(static lease => lease.Id).Take(LeasesPerRequestMax + 1),
        ];
        IKeyValueClient client = store.ClientFor(caller);
        int revoked = 0;
        foreach (long[] batch in ids.Take(LeasesPerRequestMax).Chunk(BatchMax))
        {
            Task<bool>[] revocations = [.. batch.Select(id => client.RevokeLeaseAsync(id, cancellationToken).AsTask())];
            Task all = Task.WhenAll(revocations);
            await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            revoked += revocations.Count(static one => one is { IsCompletedSuccessfully: true, Result: true });
            if (all.IsCompletedSuccessfully) continue;

            // Report the progress so far, because an error would imply that nothing was written. If the error persists, the next request gets it again.
            if (revoked > 0) return (revoked, batch[Array.FindIndex(revocations, static one => !one.IsCompletedSuccessfully)]);
            await (Array.Find(revocations, static one => one.Exception?.InnerException is DEngineException { Code: ErrorCodes.UnknownOutcome }) ?? all)
                .ConfigureAwait(false);
        }

        return (revoked, ids.Length > LeasesPerRequestMax ? ids[^1] : null);
    }
}
