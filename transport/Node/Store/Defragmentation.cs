using DEngine.Core.DiskSpace;
using DEngine.Engine;
using DEngine.Network.Service;
using DEngine.Runtime.EventLoop;

namespace DEngine.Store;

/// <summary>
/// Discards what the last compaction had to keep: the values that were replaced or deleted at exactly the compaction revision. The history then begins one
/// revision later. Nothing else needs defragmenting, because nodes clean up their pages automatically.
/// </summary>
internal static class Defragmentation
{
    /// <returns>The oldest revision that can be read afterwards.</returns>
    public static async Task<long> RunAsync(StoreService service, ClusterView view, CancellationToken cancellationToken)
    {
        // A follower may have responded to the compaction request before applying it.
        _ = await service.CatchUpAsync(cancellationToken).ConfigureAwait(false);
        EngineStatus status = await view.GetStatusAsync(cancellationToken).ConfigureAwait(false);
        long compacted = status.Store.CompactRevision, oldestChange = status.Numbers[NodeNumber.StoreOldestChange.Position];
        if (oldestChange == 0 || oldestChange > compacted) return compacted;
        IKeyValueClient client = new EngineClient(service, RequestContext.Internal);
        try
        {
            if (status.Store.Revision == compacted) await WriteRevisionAsync(client, cancellationToken).ConfigureAwait(false);
        }
        catch (StorageFullException)
        {
            // The marker does not fit in the quota or the memory budget. The history counts against neither, so discarding it would not help.
            return compacted;
        }

        return await client.CompactAsync(compacted + 1, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Creates a new revision by writing a marker. If an earlier marker has not expired yet, deleting that marker creates the revision instead.
    /// </summary>
    private static async Task WriteRevisionAsync(IKeyValueClient client, CancellationToken cancellationToken)
    {
        if ((await client.CommitAsync(RevisionMarker.Transaction, cancellationToken).ConfigureAwait(false)).Succeeded) return;
        Txn removal = Txn.If(Txn.Value(RevisionMarker.Name).Is("")).Then(Txn.Delete(RevisionMarker.Name));
        _ = await client.CommitAsync(removal, cancellationToken).ConfigureAwait(false);
    }
}
