using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Core.Memory;

/// <summary>How deleting a range of keys would change the size of a store.</summary>
/// <param name="Freed">The data that the deletion frees.</param>
/// <param name="History">The history that the deletion adds, without which it cannot be reverted.</param>
internal readonly record struct PlannedDeletion(StoreSize Freed, StoreSize History)
{
    public long HistoryBytes => History.IndexBytes + History.ValueBytes;

    /// <summary>Measures a deletion. It visits every key of the range, so do not call it on the event loop.</summary>
    public static PlannedDeletion Of(PublishedRoot root, KeyRange keys)
    {
        (StoreSize freed, StoreSize history) = (default, default);
        foreach (Row row in TreeReader.Range(root.Tree, keys))
        {
            freed += new StoreSize(StoreSize.KeyOverheadBytes + row.KeyLength, row.ValueLength);
            history += VersionedKeys.HistorySizeOf(row.KeyLength, row.ValueLength);
        }

        return new PlannedDeletion(freed, history);
    }
}
