using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;

namespace DEngine.Core.Recovery;

/// <summary>
/// Makes the decisions of a startup durable. A data loss is recorded before its evidence is removed, so that a crash at any point cannot hide it (D10).
/// </summary>
internal static class StartWriter
{
    public static void Write(ILogStorage log, ISnapshotStorage snapshots, StartFacts facts, StartupPlan plan)
    {
        if (!facts.Contradicted.IsNone) snapshots.Remove(facts.Contradicted);

        // The node will acknowledge entries in a term that only its snapshot has named so far, and that file may be lost.
        if (plan.HardState != facts.Log.HardState) Commit(log, new PersistBatch { HardState = plan.HardState });

        // The reason is written separately, because the truncation removes the log's record of the snapshot that it is based on, and a torn write may leave
        // only the truncation.
        RecoveryReason? recovery = plan.IsSnapshotLost ? plan.Storage.Recovery : null;
        if (recovery is not null) Commit(log, new PersistBatch { Recovery = recovery });

        // The truncation repeats the reason, which keeps the discarded entries readable for peers.
        if (plan.RestartsAfter is { } index) Commit(log, new PersistBatch { Recovery = recovery, TruncateFrom = 1, RestartsAfter = index });
        if (facts.IsSnapshotSetAside) ((ISetAsideSnapshots)snapshots).Reinstate(facts.Snapshot);
        foreach (SnapshotId corrupted in facts.CorruptedSnapshots) snapshots.SetAside(corrupted);
    }

    private static void Commit(ILogStorage log, PersistBatch batch)
    {
        log.Write(batch);
        log.Sync();
    }
}
