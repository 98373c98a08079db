using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>
/// Checks that, after the faults end and if automatic replacement is enabled, each member whose disk was wiped is replaced and regains its role without
/// any operator action (Z15).
/// </summary>
internal static class EmptyMemberOutcomeChecker
{
    public static string? FindUnreplaced(SimulatedWorld world, RunPlan plan) =>
        plan.ReplacesEmpty
        && (!world.Members.Equals(world.Checker.CommittedMembership) || world.Nodes.ToArray().Any(node => IsAwaitingReplacement(world, node)))
            ? "LIVE an empty member is not replaced automatically"
            : null;

    private static bool IsAwaitingReplacement(SimulatedWorld world, SimulatedNode node)
    {
        Membership members = world.Members;
        int leader = world.LeaderOr(-1);
        if (node is not { FinalState: FinalState.Whole, HasOwnDirectory: true, Node.Raft: var raft } || members.Find(node.Id) is not { } member) return false;
        if (world.Network.IsCut(leader, node.Position) || world.Network.IsCut(node.Position, leader)) return false;
        if (world.TakesPart(node)) return member.IsReplacing;

        // If witnesses would be a majority during the replacement, an operator has to change the other members first.
        Member[] others = [.. members.Members.ToArray().Where(other => other.IsVoter && other.Id != node.Id)];
        bool mayLeave = 2 * others.Count(other => other.IsWitness) <= others.Length;
        return raft.History.IsNone && members.Level >= FeatureLevel.Fifth && mayLeave && (members.Replacing.IsNone || member.IsReplacing);
    }
}
