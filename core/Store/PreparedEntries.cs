using DEngine.Core.Log;

namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>The entries of the run that a node is applying. The default is none, as for a store that gets its commands in another way.</summary>
internal struct PreparedEntries(RaftLog log, long first, long last)
{
    private long _prefetchedIndex = first - 1;

    /// <summary>Before an entry is applied. Brings into the cache what it and the next ones will change.</summary>
    /// <returns>The entry's payload, which never changes, so that a value may stay in it; empty: the entry was not prepared.</returns>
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
