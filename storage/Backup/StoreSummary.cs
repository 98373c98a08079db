using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Backups;

/// <summary>Summarizes what a store holds in addition to its keys, for a tool that has read the store from a snapshot.</summary>
/// <param name="Revision">The revision of the last change.</param>
/// <param name="CompactRevision">The oldest revision that can be read.</param>
/// <param name="HistoryBytes">The size of the old versions.</param>
/// <param name="Leases">The number of leases.</param>
internal sealed record StoreSummary(long Revision, long CompactRevision, long HistoryBytes, long Leases)
{
    /// <returns>The summary, or null if the store is below feature level 0.2 and has only keys.</returns>
    public static StoreSummary? Of(KeyValueStore store) => ((IStore)store).Engine is { Header.HasHistory: true } engine
        ? new(engine.Header.Revision, engine.Header.CompactRevision, engine.Keys.HistoryBytes, engine.Leases.Count)
        : null;
}
