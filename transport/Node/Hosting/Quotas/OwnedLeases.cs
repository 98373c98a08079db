using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine.Quotas;

/// <summary>Revokes the leases of one owner. Each is an ordinary revocation, so it is judged, bounded and archived like any other.</summary>
internal static class OwnedLeases
{
    /// <summary>One request ends so many, so that it is answered within a client's timeout.</summary>
    private const int PieceMax = 4096;

    /// <summary>So many are under way at once, which leaves the node's queue of writes to others.</summary>
    private const int BatchMax = 256;

    /// <param name="store">The node's.</param>
    /// <param name="caller">An administrator.</param>
    /// <param name="owner">A user's name. The user may have been deleted. Null: the granted leases that have no owner.</param>
    /// <param name="fromId">Leases with a lower id stay, so the pieces end although the owner goes on granting.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>How many have ended, and the id at which the next piece begins; null: there is none.</returns>
    public static async Task<(int Revoked, long? NextId)> RevokePieceAsync(NodeStore store, Caller caller, string? owner, long fromId, CancellationToken cancellationToken)
    {
        if (owner is not null && AccessFields.MistakeOfName("user", owner) is { } mistake) throw new InvalidRequestException(mistake);
        _ = await store.Service.ConfirmAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);

        // The walk may pass a million leases, and this thread delivers the answers of other callers.
        await Task.Yield();
        PublishedRoot root = (store.Service.Store ?? throw RequestErrors.NoStore()).Newest;
        if (root.IsReleased) throw RequestErrors.OfUnavailableStore(new StoreReleasedException());
        long[] ids =
        [
            .. root.Leases.From(fromId)
                .Where(lease => !lease.IsImplicit && lease.Owner == (owner ?? "")).Select(static lease => lease.Id).Take(PieceMax + 1),
        ];
        IKeyValueClient client = store.ClientFor(caller);
        int revoked = 0;
        foreach (long[] batch in ids.Take(PieceMax).Chunk(BatchMax))
        {
            Task<bool>[] revocations = [.. batch.Select(id => client.RevokeLeaseAsync(id, cancellationToken).AsTask())];
            Task all = Task.WhenAll(revocations);
            await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            revoked += revocations.Count(static one => one is { IsCompletedSuccessfully: true, Result: true });
            if (all.IsCompletedSuccessfully) continue;

            // An error would say that nothing was written. The next piece meets it again if it lasts.
            if (revoked > 0) return (revoked, batch[Array.FindIndex(revocations, static one => !one.IsCompletedSuccessfully)]);
            await (Array.Find(revocations, static one => one.Exception?.InnerException is DEngineException { Code: ErrorCodes.UnknownOutcome }) ?? all).ConfigureAwait(false);
        }

        return (revoked, ids.Length > PieceMax ? ids[^1] : null);
    }
}
