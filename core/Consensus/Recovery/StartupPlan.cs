using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// The decisions that a node makes at startup: which state it starts with, whether a missing or corrupted snapshot has cost it data, and what it must
/// write to disk first.
/// </summary>
internal sealed record StartupPlan
{
    public required HardState HardState { get; init; }

    /// <summary>The entries that join the snapshot.</summary>
    public required RaftLog Log { get; init; }

    /// <summary>The result of opening the log's storage, combined with the findings about the snapshots.</summary>
    public required LogRecovery Storage { get; init; }

    /// <summary>A message for operators that explains why snapshots are unusable. It is empty if nothing is wrong with them.</summary>
    public required string SnapshotCorruption { get; init; }

    /// <summary>Whether a snapshot is missing or corrupted, and the log does not make up for it (D10).</summary>
    public required bool IsSnapshotLost { get; init; }

    /// <summary>Whether the stored entries are discarded, because they do not join the snapshot that the node starts with.</summary>
    public required bool DiscardsEntries { get; init; }

    /// <summary>The index after which the stored log must restart, or null if the log stays as it is.</summary>
    public required long? RestartsAfter { get; init; }

    /// <summary>Decides from the facts alone. It reads and changes nothing.</summary>
    /// <exception cref="StorageDamagedException">Entries are missing between the snapshot and the log, and no known corruption explains that.</exception>
    public static StartupPlan Of(StartFacts facts)
    {
        LogRecovery found = facts.Log;
        RaftLog log = Join(facts, out bool discardsEntries);

        // A corrupted snapshot loses no data if the log reaches its end, from an older snapshot or from the first entry.
        bool isLost = facts.IsSnapshotMissing || (facts.CorruptedSnapshots is [var newest, ..] && log.LastIndex < newest.Last.Index);

        // An empty log is truncated too, because the truncation record lets a later startup see that the node lacks only the snapshot.
        bool lacksOnlySnapshot = isLost && facts.Entries.Count == 0 && found.Recovery == RecoveryReason.None
            && facts.RequiredSnapshotIndex > facts.Snapshot.Last.Index;
        string corruption = SnapshotCorruptionOf(facts);
        return new StartupPlan
        {
            HardState = HardStateOf(found.HardState, facts.Snapshot.Last),
            Log = log,
            SnapshotCorruption = corruption,
            IsSnapshotLost = isLost,
            DiscardsEntries = discardsEntries,
            RestartsAfter = discardsEntries ? facts.Snapshot.Last.Index : lacksOnlySnapshot ? facts.RequiredSnapshotIndex : null,
            Storage = found with
            {
                Repairs = found.Repairs + facts.SnapshotRepairs,
                Damage = corruption.Length == 0 || found.Damage.Length == 0 ? corruption + found.Damage : $"{corruption}; {found.Damage}",
                Recovery = isLost && found.Recovery != RecoveryReason.Superseded ? RecoveryReason.Damaged : found.Recovery,

                // Discarded entries stay readable, because other nodes may have lost them.
                Pieces = discardsEntries ? [facts.Entries, .. found.Pieces ?? []] : found.Pieces,
                MayBeFilled = !isLost && !discardsEntries && found.EntriesAfterGap is { } after && after[0].Index > log.FirstIndex,
                Committed = isLost ? 0 : Math.Min(found.Committed, log.LastIndex),
            },
        };
    }

    private static RaftLog Join(StartFacts facts, out bool discardsEntries)
    {
        bool isIncomplete = facts.Log.Recovery == RecoveryReason.Damaged || facts.CorruptedSnapshots.Count > 0 || facts.IsSnapshotMissing;
        var assembly = new LogAssembly(facts.Snapshot.Last, isIncomplete);
        foreach (Entry entry in facts.Entries) assembly.Add(entry);
        return assembly.Complete(out discardsEntries);
    }

    private static string SnapshotCorruptionOf(StartFacts facts) => facts.IsSnapshotMissing && facts.SnapshotProblems.Count == 0
        ? $"The snapshot of entries up to {facts.RequiredSnapshotIndex}, which the log depends on, is missing"
        : string.Join("; ", facts.SnapshotProblems);

    /// <summary>
    /// Returns the term and vote to start with. A received snapshot may reach the disk before the node has stored the snapshot's term. The node then
    /// starts in that term without a vote, because it cannot have voted in a term that it never stored.
    /// </summary>
    private static HardState HardStateOf(HardState stored, LogPosition snapshot) =>
        stored.Term >= snapshot.Term ? stored : new HardState(snapshot.Term, NodeId.None);
}
