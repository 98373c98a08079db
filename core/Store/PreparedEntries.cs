using DEngine.Core.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>
/// The consecutive log entries that a node is about to apply, which let the store prefetch memory for them. The default value has no entries, as for a store
/// that gets its commands in another way.
/// </summary>
internal struct PreparedEntries(RaftLog log, long first, long last)
{
    private long _prefetchedIndex = first - 1;

    /// <summary>Prefetches the memory that this entry and the next ones will change. Call it before the entry is applied.</summary>
    /// <returns>The entry's payload, or empty if the entry was not prepared. The payload never changes, so a value may keep referencing it.</returns>
    public ReadOnlyMemory<byte> OnEntry(long index, VersionedKeys keys)
    {
        if (index > last) return default;
        if (index > _prefetchedIndex)
        {
            PathPrefetch.Run(keys.Live.Root, keys.Rows.Table, log, index, last);
            _prefetchedIndex = index + PathPrefetch.EntriesMax - 1;
        }

        return log[index].Payload;
    }
}
