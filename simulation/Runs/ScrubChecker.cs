using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Disks;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that a node with scrubbing enabled finds and removes all corruption without a restart. The check covers every healthy node, after the faults have
/// ended.
/// </summary>
internal static class ScrubChecker
{
    /// <returns>A description of the corruption that remains, or an empty string if there is none.</returns>
    public static string FindCorruption(SimulatedWorld world, RunPlan plan)
    {
        if (plan.Disk.Scrub is not { } limits) return "";
        SimulatedNode[] corrupted =
            [.. world.Nodes.ToArray()
                .Where(node => node is { IsCorrupted: true, FinalState: FinalState.Whole, Node: not null } && !IsBehindAndOutOfLeadersReach(node))];
        double pass = 2.0 * world.Nodes.ToArray().Max(node => Math.Max(node.Disk.UsedBytes, node.LargestScrubStep)) / limits.BytesPerSecond;
        TimeSpan bound = (limits.Interval + TimeSpan.FromSeconds(pass)) * 5;
        if (corrupted.Length == 0) return FindSkipped(world, bound);
        if (!world.RunUntil(world.Queue.Now + bound, () => Array.TrueForAll(corrupted, node => node.HasScrubbed)))
        {
            IEnumerable<string> late = corrupted.Where(node => !node.HasScrubbed).Select(node => $"{node.Id}");
            return $"LIVE the scrub of {string.Join(", ", late)} has not covered all data within {bound.TotalSeconds:F3} s: {Phases.Describe(world)}";
        }

        // A snapshot that replaces the corrupted data may still be in transit.
        world.RunUntil(world.Queue.Now + (plan.Node.Raft.ElectionTimeoutMax * 40));
        foreach (SimulatedNode node in corrupted)
        {
            if (node.Node is null) continue;
            DiskTruth truth = node.ReadTruth(node.Disk);
            (DiskFinding finding, string left) = node.TryStart();

            // A startup may repair a bit in a dropped segment before it removes the file.
            if (left.Length > 0 && !(finding == DiskFinding.Intact && truth.Dropped.Any(place => place.WrongBits > 0)))
                return $"SCRUB {node.Id} has reread all its data on disk, but corruption remains: {left}";
            if (truth.Regions.Except(truth.Dropped).FirstOrDefault(place => place.WrongBits > 0) is { } missed)
                return $"SCRUB {node.Id} has reread all its data on disk, but has missed {missed}";
            if (node.Pages?.FindCorruptedPage() is { Length: > 0 } page && (!node.HasLostValue || CanBeRepaired(node)))
                return $"SCRUB {node.Id} has reread all its data on disk, but still uses the corrupted {page}";
        }

        return "";

        // A node postpones receiving a new state while the other nodes are not a quorum without it.
        bool CanBeRepaired(SimulatedNode node) =>
            world.TakesPart(node) && Array.FindAll(world.Nodes.ToArray(), other => other != node && world.TakesPart(other)) is var others
            && Array.Exists(others, other => !other.IsWitness && !other.HasLostValue && world.Members.IsVoter(other.Id))
            && (world.Members.IsQuorum(voter => Array.Exists(others, other => other.Id == voter)) || !world.Members.IsQuorum(voter => voter != node.Id));

        // No leader restores such a node's lost data, or tells it that its entries are committed. Until they are committed, no snapshot replaces them.
        bool IsBehindAndOutOfLeadersReach(SimulatedNode node) => (node.IsIncomplete || node.Node!.AppliedIndex < node.Node.Raft.Log.LastIndex)
            && (!world.TakesPart(node) || world.Network.IsCut(world.LeaderOr(node.Position), node.Position));
    }

    /// <summary>
    /// In a run without corruption, flips one bit at the end of each closed segment of one node. A scrubber that skips part of the log would leave such a bit
    /// unrepaired.
    /// </summary>
    private static string FindSkipped(SimulatedWorld world, TimeSpan bound)
    {
        if (Array.Find(world.Nodes.ToArray(), node => world.TakesPart(node) && node is { IsCorrupted: false, Faults.HasFailedRead: false }) is not { } sound)
            return "";
        DiskTruth truth = sound.ReadTruth(sound.Disk);
        DiskRegion[] ends =
        [
            .. truth.Log.Except(truth.Dropped).Where(place => !truth.IsBeyondRepair(place with { WrongBits = 1 }))
                .GroupBy(place => place.File).SkipLast(1).Select(segment => segment.Last()),
        ];
        foreach (DiskRegion end in ends) sound.FlipBit(end.File, end.Offset + end.Length - 1, 0);
        DiskRegion? Left() => Array.Find(ends, end => sound.Disk.Exists(end.File) && sound.Disk.FlipsOf(end.File).Count > 0);
        if (ends.Length == 0 || world.RunUntil(world.Queue.Now + bound, () => Left() is null)) return "";
        return $"SCRUB {sound.Id} does not find a flipped bit in {Left()!.File} within {bound.TotalSeconds:F3} s";
    }
}
