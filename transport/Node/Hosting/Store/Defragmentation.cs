using DEngine.Core.DiskSpace;
using DEngine.Engine;
using DEngine.Network.Service;
using DEngine.Runtime.EventLoop;

namespace DEngine.Store;

/// <summary>
/// Drops what the last compaction had to keep: the values that were replaced or deleted at the very revision to which it compacted. History then begins one
/// revision later. Nothing else needs defragmenting, because nodes clean their pages by themselves.
/// </summary>
internal static class Defragmentation
{
    /// <returns>The oldest revision that can be read afterwards.</returns>
    public static async Task<long> RunAsync(StoreService service, ClusterView view, CancellationToken cancellationToken)
    {
        // A follower may have answered the compaction before it has applied it.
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
            // The quota or the memory budget has no room for the marker. History counts against neither, so dropping it would not help.
            return compacted;
        }

        return await client.CompactAsync(compacted + 1, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>If an earlier marker has not expired yet, deleting it makes the revision.</summary>
    private static async Task WriteRevisionAsync(IKeyValueClient client, CancellationToken cancellationToken)
    {
        if ((await client.CommitAsync(RevisionMarker.Transaction, cancellationToken).ConfigureAwait(false)).Succeeded) return;
        Txn removal = Txn.If(Txn.Value(RevisionMarker.Name).Is("")).Then(Txn.Delete(RevisionMarker.Name));
        _ = await client.CommitAsync(removal, cancellationToken).ConfigureAwait(false);
    }
}
