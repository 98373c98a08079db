using DEngine.Core.StateMachine.KeyValue;

namespace DEngine.Storage.Backups;

/// <summary>What a store holds beside its keys, for a tool that has read it from a snapshot.</summary>
/// <param name="Revision">Of its last change.</param>
/// <param name="CompactRevision">The oldest revision that can be read.</param>
/// <param name="HistoryBytes">Of its old versions.</param>
/// <param name="Leases">How many there are.</param>
internal sealed record StoreSummary(long Revision, long CompactRevision, long HistoryBytes, long Leases)
{
    /// <returns>Null: it is below feature level 0.2, and has keys only.</returns>
    public static StoreSummary? Of(KeyValueStore store) => ((IStore)store).Engine is { Header.HasHistory: true } engine
        ? new(engine.Header.Revision, engine.Header.CompactRevision, engine.Keys.HistoryBytes, engine.Leases.Count)
        : null;
}
