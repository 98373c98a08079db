using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Recovery;

/// <summary>Makes a start's verdict durable. A loss is written down before its evidence is removed, so a crash at any point hides no loss (D10).</summary>
internal static class StartWriter
{
    public static void Write(ILogStorage log, ISnapshotStorage snapshots, StartFacts facts, StartVerdict verdict)
    {
        if (!facts.Contradicted.IsNone) snapshots.Remove(facts.Contradicted);

        // The node will acknowledge entries in a term that only its snapshot has named so far, and that file may be lost.
        if (verdict.HardState != facts.Log.HardState) Commit(log, new PersistBatch { HardState = verdict.HardState });

        // The reason has a write of its own: the cut removes the log's note of the snapshot that it rests on, and a torn write may leave only the cut.
        RecoveryReason? recovery = verdict.IsSnapshotLost ? verdict.Storage.Recovery : null;
        if (recovery is not null) Commit(log, new PersistBatch { Recovery = recovery });

        // The cut repeats the reason, which keeps the discarded entries readable for peers.
        if (verdict.RestartsBehind is { } index) Commit(log, new PersistBatch { Recovery = recovery, TruncateFrom = 1, RestartsBehind = index });
        if (facts.IsSnapshotSetAside) ((ISetAsideSnapshots)snapshots).TakeBack(facts.Snapshot);
        foreach (SnapshotId damaged in facts.DamagedSnapshots) snapshots.SetAside(damaged);
    }

    private static void Commit(ILogStorage log, PersistBatch batch)
    {
        log.Write(batch);
        log.Sync();
    }
}
