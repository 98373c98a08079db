using DEngine.Core.Members;
using DEngine.Simulation.Nemesis;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that, after the faults have ended, an operator can restore the membership of a node whose disk was wiped. Other nodes are then isolated so that the
/// node's vote is needed, and a write must still commit. A node that needs no replacement must stay unchanged.
/// </summary>
internal static class ReplacementOutcomeChecker
{
    public static void ReplaceLostMembers(SimulatedWorld world, RecoveryDeadline deadline)
    {
        SimulatedNode[] lost = Array.FindAll(world.Nodes.ToArray(), world.Operator.NeedsReplacement);
        world.Operator.ReplacesMembers = true;
        deadline.Await(() => world.Operator.Act() is { } fault ? $"LIVE {fault}" : world.LeaderOr(-1) < 0 ? "LIVE no node leads" : null);
        foreach (SimulatedNode node in lost)
        {
            if (world.TakesPart(node) && world.Members.IsVoter(node.Id)) CommitWithVoteOf(node, world, deadline);
        }
    }

    public static void ReplaceHealthyVoter(SimulatedWorld world, RecoveryDeadline deadline)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var leader) || Exercises.SuccessorOf(world, world.Nodes[leader]) is not { } node) return;
        Member? before = world.Members.Find(node.Id);
        world.Operator.Replacements.Replace(node.Position, TimeSpan.MaxValue);
        deadline.Await(() => world.Operator.Replacements.OutcomeOf(node.Position).Stage == ReplacementStage.Waits ? "LIVE a replacement does not end" : null);
        if (!world.Members.IsVoter(node.Id) || world.Members.IdentityOf(node.Id) != before?.Identity)
            throw new StuckException($"LIVE {node.Id} needs no replacement, but its membership has changed from {before}: {Phases.Describe(world)}");
    }

    /// <summary>Isolates as many other voters as possible while leaving a quorum that includes the node, and checks that a write still commits.</summary>
    private static void CommitWithVoteOf(SimulatedNode node, SimulatedWorld world, RecoveryDeadline deadline)
    {
        int leader = world.LeaderOr(-1);
        if (leader < 0) return;
        int needed = world.Members.Majority - (leader == node.Position ? 1 : 2);
        var aside = new HashSet<int>();
        foreach (SimulatedNode other in world.Nodes)
        {
            if (other == node || other.Position == leader || !world.Members.IsVoter(other.Id)) continue;
            bool isThere = other.Node is not null && world.TakesPart(other) && !world.Network.IsCut(leader, other.Position);
            if (!isThere || needed-- <= 0) aside.Add(other.Position);
        }

        if (needed > 0) return;
        int cut = world.Network.Cut(Shapes.Between(world.Nodes.Length, aside.Contains));
        long before = world.Checker.CommittedCount;
        world.Nodes[leader].Propose(1);
        deadline.Await(() => world.Checker.CommittedCount > before ? null : $"LIVE {node.Id} has been replaced, but nothing is committed with its vote");
        world.Network.Heal(cut);
    }
}
