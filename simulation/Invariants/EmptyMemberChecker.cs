using DEngine.Core.Members;
using DEngine.Core.Orders;
using DEngine.Protocol.Identity;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks a leader that replaces a member without an admin request (Z15), against that member's actual disk. The setting must be on, the member must have been
/// on an empty directory for long enough, and no other member may be in the process of being replaced.
/// </summary>
internal static class EmptyMemberChecker
{
    public static void OnProposed(SimulatedWorld world, RunPlan plan, SimulatedNode leader, ChangeProposed proposed)
    {
        foreach (MembershipChange change in proposed.Changes)
        {
            if (change.NewDirectory is not { Directory: var directory }) continue;
            if (FindWrong(world, plan, leader, world.Nodes[(int)change.Node.Value - 1], directory, proposed.Before) is { } wrong)
                throw new ViolationException($"RPL {leader.Id} automatically replaces {change.Node}, {wrong}; the members were {proposed.Before}");
        }
    }

    private static string? FindWrong(SimulatedWorld world, RunPlan plan, SimulatedNode leader, SimulatedNode node, NodeIdentity directory, Membership before)
    {
        TimeSpan wait = plan.Node.Raft.ReplaceEmptyAfter;
        if (wait == TimeSpan.Zero) return "although the setting is off";
        if (!node.HasChangedDirectory) return "which has always run on the directory that the members know";
        if (before.Members.ToArray().Any(member => member.IsReplacing && member.Id != node.Id)) return "while another member is being replaced";

        // The directory may have changed again since the member's last response.
        if (node.Identity != directory) return null;
        if (node.Durable.LastIndex > 0) return $"whose directory holds {node.Durable.LastIndex} entries";
        if (world.IsSooner(wait, node.EmptySince)) return $"{(world.Queue.Now - node.EmptySince).TotalSeconds:F3} s after its disk was wiped";
        return world.IsSooner(wait, leader.ElectedAt) ? $"{(world.Queue.Now - leader.ElectedAt).TotalSeconds:F3} s after its own election" : null;
    }
}
