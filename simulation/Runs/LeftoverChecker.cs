using DEngine.Core.Nodes;
using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Messages;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks for leaks. After the faults have ended, no healthy node may keep more in memory or on disk than its options allow, or leave data unsynced long after
/// it should have been synced. A run is too short for leaked data to fill a disk, so this class looks for it explicitly.
/// </summary>
internal static class LeftoverChecker
{
    /// <returns>A description of what should have been removed, or null if there is nothing.</returns>
    public static string? FindLeftovers(SimulatedWorld world, RunPlan plan)
    {
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || node.Node is not { } running) continue;
            string left = IsCutOffFromArchiver(world, node) ? "" : FindGrowingLog(running, plan.Node.Snapshots);
            if (left.Length == 0) left = FindUnsynced(node, plan, world.Queue.Now);
            if (left.Length == 0) left = FindOldSnapshots(world, node, plan.Disk.SnapshotsRetained);
            if (left.Length == 0) left = FindOldSegments(node, running.Raft.Log.FirstIndex);
            if (left.Length == 0 && running.Raft.Offers.Current is null) left = node.Pages?.FindLeftovers(running.Raft.IsLeader, ImagesOf(running)) ?? "";
            if (left.Length > 0) return $"LEFT {node.Id} {left}";
        }

        return null;
    }

    /// <summary>
    /// Returns the number of serialized state machine states ("images") that the node may still hold. A state that it has prepared for a peer is kept for a
    /// while after the last request for it, and a state that it has received from a peer is kept until the next snapshot.
    /// </summary>
    private static int ImagesOf(Node node) =>
        node.Machines?.Set.Replicas.ToArray().Sum(replica => (replica.Offer is null ? 0 : 1) + (replica.LastGoodState is null ? 0 : 1)) ?? 0;

    /// <summary>
    /// Returns whether the node has an archive but is cut off from the leader. Such a node does not learn how far the archive extends, and keeps its log up to
    /// the size limit.
    /// </summary>
    private static bool IsCutOffFromArchiver(SimulatedWorld world, SimulatedNode node) =>
        node.Node!.Archive is not null && world.LeaderOr(-1) is >= 0 and var leader && world.Network.IsCut(leader, node.Position);

    /// <summary>
    /// Checks that a node with snapshots enabled does not let its log grow past the snapshot threshold, and drops the entries that a snapshot covers.
    /// </summary>
    private static string FindGrowingLog(Node node, SnapshotPolicy policy)
    {
        if (!policy.IsEnabled) return "";
        RaftNode raft = node.Raft;
        long since = node.AppliedIndex - raft.Snapshot.Last.Index;
        if (since >= policy.EntriesMax && OutweighsSnapshot(node))
            return $"has applied {since} entries since its last snapshot; a snapshot is due after {policy.EntriesMax}";
        long kept = raft.Snapshot.Last.Index - raft.Log.Base.Index;
        bool isSending = false;
        foreach (PeerProgress peer in raft.Peers) isSending |= peer.Transfer is not null;

        // A node keeps the last entry that the archive has.
        return kept > Math.Max(policy.RetainedEntries, node.Archive is null ? 0 : 1) && !isSending
            ? $"keeps {kept} entries that are in {raft.Snapshot}; it should keep {policy.RetainedEntries}"
            : "";
    }

    /// <summary>
    /// Returns whether the entries since the last snapshot are large compared with that snapshot. While they are small, a node may postpone the next one.
    /// </summary>
    private static bool OutweighsSnapshot(Node node)
    {
        long bytes = 0;
        for (long index = node.Raft.Snapshot.Last.Index + 1; index <= node.AppliedIndex; index++) bytes += node.Raft.Log[index].Size;
        return bytes >= 4 * node.Raft.Snapshot.Bytes;
    }

    /// <summary>
    /// Checks that data which was acknowledged before it was synced does get synced on schedule. The end of a run always leaves enough time for that.
    /// </summary>
    private static string FindUnsynced(SimulatedNode node, RunPlan plan, TimeSpan now)
    {
        if (plan.Disk.Flush is not { } limits || node.DiskWorker.UnsyncedSince is not { } since) return "";

        // One step may be in progress when the sync is scheduled, and two more steps begin and end the sync. Each of them may stall.
        TimeSpan slowestDisk = plan.Disk.LatencyMax * ((3 * (plan.Disk.Stall > 0 ? SimulatedDiskWorker.StallFactor : 1)) + SimulatedDiskWorker.SyncFactorMax);
        TimeSpan overdue = now - since - limits.Interval - slowestDisk;
        return overdue > plan.Node.Raft.ElectionTimeoutMax * 2 ? $"has not synced for {overdue.TotalSeconds:F3} s longer than it may" : "";
    }

    private static string FindOldSnapshots(SimulatedWorld world, SimulatedNode node, int wanted)
    {
        int whole = 0;
        int parts = 0;
        foreach (string name in node.Disk.Shown())
        {
            if (name.EndsWith(".snap", StringComparison.Ordinal)) whole++;
            if (name.EndsWith(".part", StringComparison.Ordinal)) parts++;
        }

        if (whole > wanted && !world.Exemptions.ExemptsSnapshots(node, whole - wanted)) return $"keeps {whole} snapshots; it should keep {wanted}";
        return parts > 1 ? $"keeps parts of {parts} snapshots; only one at a time is allowed" : "";
    }

    /// <summary>
    /// Finds segments that are no longer needed: all their entries precede the log's first entry, and a later segment exists. The segment that was active when
    /// the log was last compacted may remain until the next compaction. A log that restarts after a leader's snapshot also releases its segments only then.
    /// </summary>
    private static string FindOldSegments(SimulatedNode node, long first)
    {
        if (node.DiskWorker.DroppedBefore != first) return "";
        var highest = new Dictionary<string, long>();
        string lastRepair = "";
        bool wasCorrupted = node.IsCorrupted;
        using SimulatedDisk copy = node.Disk.Copy();
        LogInspection log = LogInspection.Read(copy, (in LoggedRecord record) =>
        {
            if (record.IsEntry) highest[record.File] = Math.Max(highest.GetValueOrDefault(record.File), record.Position.Index);

            // A lost end or header leaves no record that shows where its recovery began.
            wasCorrupted |= record.IsLost;
            if (record.IsFill || (wasCorrupted && record.Recovery == RecoveryReason.None)) lastRepair = record.File;
        });
        if (log.Damage.Length > 0 || log.FirstIndex != first) return "";
        string[] old = [.. log.Segments.SkipLast(1).TakeWhile(segment => highest.GetValueOrDefault(segment) < first)];

        // A corrupted region is kept as long as the record that repaired it, or that declares that nothing is missing. That record's segment may have been the
        // active one when the log was compacted (seeds 601599, 885).
        if (old.Length < 2 || string.CompareOrdinal(old[^1], lastRepair) <= 0) return "";
        return $"keeps {string.Join(" and ", old)}, whose entries end with {highest.GetValueOrDefault(old[^1])}; the log begins with {first}";
    }
}
