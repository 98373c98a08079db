using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>What a start has read from the node's storage. <see cref="StartVerdict.Of"/> decides what follows from it.</summary>
internal sealed record StartFacts
{
    /// <summary>The snapshot that has been loaded. None: there is no sound one.</summary>
    public required SnapshotId Snapshot { get; init; }

    /// <summary>An earlier start has set <see cref="Snapshot"/> aside, and it can be read again.</summary>
    public required bool IsSnapshotSetAside { get; init; }

    /// <summary>The snapshots in use that cannot be read, newest first.</summary>
    public required IReadOnlyList<SnapshotId> DamagedSnapshots { get; init; }

    /// <summary>Why snapshots cannot be read, for people.</summary>
    public required IReadOnlyList<string> SnapshotProblems { get; init; }

    /// <summary>Places in snapshots that were put right while they were read.</summary>
    public required int SnapshotRepairs { get; init; }

    /// <summary>A newer snapshot that has been passed over, because the log contradicts it. None: there is no such snapshot.</summary>
    public SnapshotId Contradicted { get; init; }

    /// <summary>The entries of the log, without a gap.</summary>
    public required IReadOnlyList<Entry> Entries { get; init; }

    /// <summary>What the log's storage says.</summary>
    public required LogRecovery Log { get; init; }

    /// <summary>The log needs a snapshot up to this index.</summary>
    public required long RestsOn { get; init; }

    /// <summary>The log needs a newer snapshot than the loaded one, and no damaged file explains that (D10).</summary>
    public bool IsSnapshotMissing => DamagedSnapshots.Count == 0 && Snapshot.Last.Index < RestsOn;

    /// <summary>Nothing is damaged or missing, and yet the log does not join the snapshot: a crash fell between the snapshot and the cut of the log (K4).</summary>
    public bool IsCutInterrupted => Log.Recovery == RecoveryReason.None && DamagedSnapshots.Count == 0 && !IsSnapshotMissing && LogMisses(Snapshot.Last);

    /// <summary>
    /// The log's note of a drop says which snapshot it needs, even if no entry is left (D10). Its first entry says so too, in case damage has once taken
    /// that note (lost-snapshot-behind-a-damaged-drop.scenario). A damaged log may begin anywhere.
    /// </summary>
    public static long SnapshotIndexNeededBy(in LogRecovery log, IReadOnlyList<Entry> entries) =>
        Math.Max(log.DroppedBefore, entries.Count > 0 && log.Recovery != RecoveryReason.Damaged ? entries[0].Index : 0) - 1;

    /// <summary>
    /// Whether to start from an older snapshot after an interrupted cut. The newest snapshot has not been acknowledged then, and the entries may have been.
    /// So a log that contradicts the newest snapshot is believed, if it leads on from the older one (K4).
    /// </summary>
    public bool PrefersOlder(LogPosition older)
    {
        LogPosition last = Entries[^1].Position;
        bool isOvertaken = last.Index < Snapshot.Last.Index && last.Term <= Snapshot.Last.Term;
        return !isOvertaken && RestsOn <= older.Index && !LogMisses(older);
    }

    /// <summary>The log begins within a snapshot, and ends before the snapshot's last entry or has another entry there.</summary>
    private bool LogMisses(LogPosition snapshot) => Entries.Count > 0 && Entries[0].Index <= snapshot.Index && !Entries.Any(entry => entry.Position == snapshot);
}
