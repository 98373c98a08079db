using DEngine.Protocol.KeyValue;
using DEngine.Threads;

namespace DEngine.Store;

/// <summary>Deletes a range in batches. A read determines where each batch ends, so the command is one that every release can apply.</summary>
internal static class RangeDeletion
{
    public static async Call<DeleteResult> AllAsync(IKeyValueClient client, KeyRange keys, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(client);
        for (long deleted = 0; ;)
        {
            (DeleteResult piece, KeyRange? rest) = await FirstAsync(client, keys, StoreLimits.PageEntriesMax, cancellationToken);
            deleted += piece.Deleted;
            if (rest is null) return piece with { Deleted = deleted };
            keys = rest.Value;
        }
    }

    /// <summary>
    /// Deletes the first keys of a range, and any keys that are put among them after they were read. It deletes fewer keys if the nodes' memory limits require
    /// that.
    /// </summary>
    /// <returns>The result, and the remaining range, which is null if no keys are left.</returns>
    public static async Call<(DeleteResult Piece, KeyRange? Left)> FirstAsync(
        IKeyValueClient client, KeyRange keys, int limit, CancellationToken cancellationToken)
    {
        RangeOptions first = new() { KeysOnly = true, Limit = limit, Consistency = Consistency.Linearizable };
        RangeResult page = await Call.Of(client.GetRangeAsync(keys.ForDeletion(), first, cancellationToken));
        if (page.Entries.Count == 0) return (new DeleteResult(0, page.Revision), null);
        for (int count = page.Entries.Count; ; count /= 2)
        {
            // Delete the last key separately, because the key immediately after it could exceed the key length limit.
            KeyValueEntry last = page.Entries[count - 1];
            TxnOperation lastOne = Txn.Delete(KeyRange.Key(last.Key));
            Txn piece = count == 1 ? Txn.Do(lastOne) : Txn.Do(Txn.Delete(KeyRange.Between(page.Entries[0].Key, last.Key)), lastOne);
            try
            {
                TxnResult done = await Call.Of(client.CommitAsync(piece, null, cancellationToken));
                KeyRange? left = page.More || count < page.Entries.Count ? keys.After(last.Key, descending: false) : default(KeyRange?);
                return (new DeleteResult(done.Responses.Sum(static response => response.Deleted), done.Revision), left);
            }
            catch (InvalidRequestException rejection) when (rejection.Code == ErrorCodes.TooLarge && count > 1)
            {
                // Nothing was deleted, so retry with half as many keys. A single key is never rejected.
            }
        }
    }
}
