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
    /// <param name="owner">A user's name. The user may have been deleted.</param>
    /// <param name="fromId">Leases with a lower id stay, so the pieces end although the owner goes on granting.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <returns>How many have ended, and the id at which the next piece begins; null: there is none.</returns>
    public static async Task<(int Revoked, long? NextId)> RevokePieceAsync(NodeStore store, Caller caller, string owner, long fromId, CancellationToken cancellationToken)
    {
        if (AccessFields.MistakeOfName("user", owner) is { } mistake) throw new InvalidRequestException(mistake);
        _ = await store.Service.ConfirmAsync(ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);

        // The walk may pass a million leases, and this thread delivers the answers of other callers.
        await Task.Yield();
        long[] ids =
        [
            .. (store.Service.Store ?? throw RequestErrors.NoStore()).Newest.Leases.From(fromId)
                .Where(lease => lease.Owner == owner).Select(static lease => lease.Id).Take(PieceMax + 1),
        ];
        IKeyValueClient client = store.ClientFor(caller);
        int revoked = 0;
        foreach (long[] batch in ids.Take(PieceMax).Chunk(BatchMax))
        {
            bool[] existed = await Task.WhenAll(batch.Select(id => client.RevokeLeaseAsync(id, cancellationToken).AsTask())).ConfigureAwait(false);
            revoked += existed.Count(static exists => exists);
        }

        return (revoked, ids.Length > PieceMax ? ids[^1] : null);
    }
}
