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
    /// <summary>Waits until everything that is committed now has been compared, or it is clear that a wrong state has spread too far for that.</summary>
    public static void Compare(SimulatedWorld world, RecoveryDeadline deadline)
    {
        long index = world.States.LastIndex;
        deadline.Await(() => world.LeaderOr(-1) < 0 ? "LIVE no node leads"
            : FirstUncompared(world, index) is not { } node || world.Exemptions.DivergedStates.ExemptsUndecided() ? null
            : $"DIG {node.Id} has applied {node.AppliedIndex} entries, but a majority has confirmed only {node.ConfirmedDigestIndex} of them");
    }

    private static Node? FirstUncompared(SimulatedWorld world, long index)
    {
        // A single node has no peer to compare with.
        int leader = world.LeaderOr(-1);
        if (world.Nodes[leader].Node!.Raft.Peers.IsEmpty || !world.CanCompareDigests) return null;
        foreach (SimulatedNode node in world.Nodes)
        {
            // Skip the check if the majority may need the digest of a follower that applies nothing.
            if (world.TakesPart(node) && Settlement.AwaitsMissingVoter(world, node)) return null;
        }

        foreach (SimulatedNode node in world.Nodes)
        {
            if (node.LacksData || !world.TakesPart(node) || world.Network.IsCut(leader, node.Position) || DivergenceChecker.HasUnresolvableMismatch(node))
                continue;
            if (node.Node is { } running && running.ConfirmedDigestIndex < index) return running;
        }

        return null;
    }
}
