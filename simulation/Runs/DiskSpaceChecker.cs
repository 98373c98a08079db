using DEngine.Core.Raft;
using DEngine.Core.Replication;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.Invariants.Saves;
using DEngine.Simulation.Model;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Scenarios.Steps;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;
using DEngine.Storage.Pages;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that deleting data frees its disk space. After the faults have ended, the files of a paged store must shrink automatically to the size that the
/// manual allows for the model's data and history (K8).
/// </summary>
internal static class DiskSpaceChecker
{
    /// <summary>The approximate size of a version in a page, in addition to its key and value.</summary>
    private const int VersionBytes = 24;

    private const int DeletionsMax = 16;

    /// <summary>The first number for this check's operations, in a range that a client's generated operations do not use.</summary>
    private const long FirstOperation = 1_800_000;

    /// <summary>
    /// Makes a client delete the largest values and compact. Few workloads would otherwise end with less data than they had.
    /// The smallest values remain, and keep their pages in use.
    /// </summary>
    public static void DeleteLargestValues(SimulatedWorld world, RunPlan plan)
    {
        if (world.Clients is not [var client, ..] || plan.Pages.PageBytes == 0
            || world.LeaderOr(-1) is not (>= 0 and var leader) || !world.Nodes[leader].Node!.Raft.HasCheckpoint) return;
        HashSet<string> written = [.. Enumerable.Range(0, plan.Workload.KeyCount).Select(number => WorkloadPlan.KeyOf(number))];
        ModelRecord[] records =
            [.. world.States.At(world.States.LastIndex).Records.Values.Where(record => written.Contains(record.Key)).OrderByDescending(BytesOf)];
        long number = FirstOperation;
        foreach (ModelRecord record in records.Take(Math.Min(DeletionsMax, records.Length - (records.Length / 4))))
            client.Begin(new OperationStep(client.Index, ++number, ClientFunction.Delete, record.Key));

        client.Begin(OperationStep.OfStore(client.Index, ++number, StoreAction.CompactAll));
    }

    /// <summary>
    /// Returns the total size of the keys that exist after an entry, and of the versions that were replaced or deleted from a given revision onward.
    /// </summary>
    private static long BytesOfVersions(CommittedStates states, long index, long firstRevision)
    {
        ModelState state = states.At(index).Store;
        long bytes = state.Records.Values.Sum(BytesOf);
        for (long revision = Math.Min(firstRevision, state.CompactRevision); state.HasHistory && revision <= index; revision++)
            bytes += states.At(revision).Store.Events.Sum(change => BytesOf(change.Previous) + (change.IsDeletion ? BytesOf(change.Record) : 0));
        return bytes;
    }

    private static long BytesOf(ModelRecord? record) => record is null ? 0 : VersionBytes + record.Key.Length + record.Value.Length;

    public static string? FindWaste(SimulatedWorld world, RunPlan plan)
    {
        long deadBytesMin = plan.Pages.ToOptions(plan.Disk, plan.TreeFill).DeadBytesMin;
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || node is not { Node.Raft: { } raft, Pages: not null, MustMatchModel: true }) continue;
            if ((FindScratch(world, node, raft) ?? FindDeadBytes(node, raft, deadBytesMin)) is { } waste) return $"SPACE {node.Id} {waste}";
        }

        return null;
    }

    /// <summary>
    /// Finds a scratch file that is no longer needed. A leader's scratch files hold log entries or a state that it has prepared to send, so they are needed
    /// only while a peer is missing entries or values.
    /// </summary>
    private static string? FindScratch(SimulatedWorld world, SimulatedNode node, RaftNode raft)
    {
        if (!raft.IsLeader || node.Disk.Shown().FirstOrDefault(PageName.IsScratch) is not { } scratch) return null;
        foreach (PeerProgress peer in raft.Peers)
        {
            if (peer.Match < raft.Log.LastIndex || world.Nodes[(int)peer.Id.Value - 1].MayEncounterCorruption) return null;
        }

        return $"keeps {scratch}, although no peer lacks anything";
    }

    private static string? FindDeadBytes(SimulatedNode node, RaftNode raft, long deadBytesMin)
    {
        // A page with a lost value cannot be cleaned.
        if (node.HasLostValue || raft.IsRecovering || node.Disk.Shown().LastOrDefault(CheckpointFile.IsSnapshot) is not { } name) return null;
        CheckpointFile newest = CheckpointFile.Read(node.Disk, name);
        if (newest.FirstRevision == 0) return null;
        long saved = BytesOfVersions(node.Branch, CheckpointFile.IndexOf(name), newest.FirstRevision);

        // The factor of 2 is the one in the manual. Small values take slightly more space in a file than they are counted as, and the second term allows for
        // that.
        if (newest.PageBytes > (2 * saved) + (deadBytesMin * 5 / 4))
            return $"keeps {newest.PageBytes} bytes of pages for {saved} bytes of data and history, in {name}";

        long dropped = saved - BytesOfVersions(node.Branch, node.Node!.AppliedIndex, long.MaxValue);
        if (dropped > node.Disk.LengthOf(name) + Math.Max(deadBytesMin, newest.PageBytes / 4))
            return $"writes no checkpoint after {name}, although {dropped} of its {saved} bytes of data and history are gone";

        // After a crash or a snapshot from the leader, older checkpoints may remain until the next checkpoint.
        if (node.IncarnationNumber > 1 || node.SnapshotsReceived > 0 || node.IsCorrupted) return null;
        long older = node.Disk.Shown().Where(CheckpointFile.IsSnapshot)
            .SelectMany(other => CheckpointFile.Read(node.Disk, other).Pages).Except(newest.Pages).Sum(page => page.Bytes);
        return older > FallbackCheckpointChecker.OlderBytesMax(newest, deadBytesMin)
            ? $"keeps {older} bytes of pages that only checkpoints before {name} need"
            : null;
    }
}
