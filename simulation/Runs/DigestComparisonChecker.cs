using DEngine.Core.Nodes;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that digests are compared even when nothing is wrong (S2). In a cluster without faults, every member that receives the leader's messages must learn
/// that a majority shares its digest for everything that it has applied. Without this check, a skipped comparison would be noticed only if a state diverged at
/// just that time.
/// </summary>
internal static class DigestComparisonChecker
{
    /// <param name="world">A cluster whose faults have ended.</param>
    /// <param name="bound">The maximum additional time to wait. No time passes if the comparison is already complete.</param>
    /// <returns>A description of a node whose state has not been compared, or an empty string if every node's state has been.</returns>
    public static string FindUncompared(SimulatedWorld world, TimeSpan bound)
    {
        if (IsCompared(world) || world.RunUntil(world.Queue.Now + bound, () => IsCompared(world))) return "";
        if (FirstUncompared(world) is not { } node) return "DIG no node leads for long enough to compare digests";
        return $"DIG {node.Id} has applied {node.AppliedIndex} entries, but even without faults a majority has confirmed only "
            + $"{node.ConfirmedDigestIndex} of them";
    }

    private static bool IsCompared(SimulatedWorld world) => world.LeaderOr(-1) >= 0 && FirstUncompared(world) is null;

    private static Node? FirstUncompared(SimulatedWorld world)
    {
        // A single node has no peer to compare with.
        int leader = world.LeaderOr(-1);
        if (leader < 0 || world.Nodes[leader].Node!.Raft.Peers.IsEmpty || !world.CanCompareDigests) return null;
        foreach (SimulatedNode node in world.Nodes)
        {
            // Skip the check if the majority may need the digest of a follower that applies nothing.
            if (world.TakesPart(node) && world.Exemptions.Liveness.IsRepairPostponed(node)) return null;
        }

        foreach (SimulatedNode node in world.Nodes)
        {
            if (node.LacksData || !world.TakesPart(node) || world.Network.IsCut(leader, node.Position) || DivergenceChecker.HasUnresolvableMismatch(node))
                continue;
            if (node.Node is { } running && running.ConfirmedDigestIndex < running.AppliedIndex) return running;
        }

        return null;
    }
}
