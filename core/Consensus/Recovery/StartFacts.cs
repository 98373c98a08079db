using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>What a node has read from its storage at startup. <see cref="StartupPlan.Of"/> decides what follows from it.</summary>
internal sealed record StartFacts
{
    /// <summary>The snapshot that has been loaded, or none if there is no intact snapshot.</summary>
    public required SnapshotId Snapshot { get; init; }

    /// <summary>Whether an earlier startup set <see cref="Snapshot"/> aside, and it can now be read again.</summary>
    public required bool IsSnapshotSetAside { get; init; }

    /// <summary>The snapshots in use that cannot be read, newest first.</summary>
    public required IReadOnlyList<SnapshotId> CorruptedSnapshots { get; init; }

    /// <summary>Messages for operators that explain why snapshots cannot be read.</summary>
    public required IReadOnlyList<string> SnapshotProblems { get; init; }

    /// <summary>The number of places in snapshots that were repaired while they were read.</summary>
    public required int SnapshotRepairs { get; init; }

    /// <summary>A newer snapshot that has been skipped because the log contradicts it, or none if there is no such snapshot.</summary>
    public SnapshotId Contradicted { get; init; }

    /// <summary>The entries of the log, without a gap.</summary>
    public required IReadOnlyList<Entry> Entries { get; init; }

    /// <summary>The result of opening the log's storage.</summary>
    public required LogRecovery Log { get; init; }

    /// <summary>The log needs a snapshot up to this index.</summary>
    public required long RequiredSnapshotIndex { get; init; }

    /// <summary>Whether the log needs a newer snapshot than the loaded one, and no corrupted file explains that (D10).</summary>
    public bool IsSnapshotMissing => CorruptedSnapshots.Count == 0 && Snapshot.Last.Index < RequiredSnapshotIndex;

    /// <summary>
    /// Whether the log does not join the snapshot, although nothing is corrupted or missing. That means that the node crashed between storing the snapshot and
    /// truncating the log (K4).
    /// </summary>
    public bool IsTruncationInterrupted =>
        Log.Recovery == RecoveryReason.None && CorruptedSnapshots.Count == 0 && !IsSnapshotMissing && LogMisses(Snapshot.Last);

    /// <summary>
    /// Returns the index that a snapshot must reach for the log to continue from it. The log's compaction record gives that index, even if no entry is left
    /// (D10). The first entry gives it too, in case that record was once lost to corruption (lost-snapshot-behind-a-damaged-drop.scenario). The first entry of
    /// a corrupted log is ignored, because such a log may begin anywhere.
    /// </summary>
    public static long SnapshotIndexNeededBy(in LogRecovery log, IReadOnlyList<Entry> entries) =>
        Math.Max(log.DroppedBefore, entries.Count > 0 && log.Recovery != RecoveryReason.Damaged ? entries[0].Index : 0) - 1;

    /// <summary>
    /// Whether to start from an older snapshot after an interrupted truncation. In that case the newest snapshot has not been acknowledged, but the entries may
    /// have been. So a log that contradicts the newest snapshot takes precedence if it continues from the older one (K4).
    /// </summary>
    public bool PrefersOlder(LogPosition older)
    {
        LogPosition last = Entries[^1].Position;
        bool isOvertaken = last.Index < Snapshot.Last.Index && last.Term <= Snapshot.Last.Term;
        return !isOvertaken && RequiredSnapshotIndex <= older.Index && !LogMisses(older);
    }

    /// <summary>Whether the log begins within a snapshot, and either ends before the snapshot's last entry or has a different entry at that index.</summary>
    private bool LogMisses(LogPosition snapshot) =>
        Entries.Count > 0 && Entries[0].Index <= snapshot.Index && !Entries.Any(entry => entry.Position == snapshot);
}
