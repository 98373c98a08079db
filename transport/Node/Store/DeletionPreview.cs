using DEngine.Core.Memory;
using DEngine.Core.Service;
using DEngine.Network.Access;
using DEngine.Network.Service;
using DEngine.Protocol.KeyValue;

namespace DEngine.Store;

/// <summary>Finds out whether a deletion could be reverted.</summary>
internal static class DeletionPreview
{
    /// <summary>Returns the bytes of history that deleting a range would need if history cannot hold them, or null if it can.</summary>
    public static async Task<long?> FindOversizeAsync(StoreService service, Caller caller, KeyRange keys, CancellationToken cancellationToken)
    {
        // The result reveals how much data the range holds, so it needs the deletion's permissions.
        byte[] command = new StoreCommand.Transact(Txn.Do(Txn.Delete(keys))).Encode().Span.ToArray();
        _ = await service.Access.DemandAsync(caller, StoreRequest.Command(command), cancellationToken).ConfigureAwait(false);
        _ = await service.ConfirmAsync(service.Reads.Strong, cancellationToken).ConfigureAwait(false);
        PlannedDeletion deletion = service.Store!.Read(keys, PlannedDeletion.Of);
        return await service.Loop.CallAsync((node, _) => node.HistoryCanHold(deletion), cancellationToken).ConfigureAwait(false) ? null : deletion.HistoryBytes;
    }
}
