using DEngine.Core.Nodes;
using DEngine.Simulation.LastingFaults;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Operators;

/// <summary>The runbook's steps for a disk that a lasting fault has filled or made too small.</summary>
internal static class DiskSpaceRemedy
{
    private const int DeletionsBeforeReplacing = 3;

    public static Remedy? Find(SimulatedWorld world, RunPlan plan, SimulatedNode node, AcknowledgedValues values)
    {
        if (node.Disk.CapacityBytes == long.MaxValue || !IsOutOfSpace(node)) return null;

        // Old data can fill the disk, so that the node cannot receive the state however small that becomes.
        SimulatedNode? leader = world.LeaderOr(-1) is >= 0 and var position ? world.Nodes[position] : null;
        bool needsState = node.Health.LacksSpaceForState || node.Node!.Raft.Log.LastIndex < leader?.Node!.Raft.Log.Base.Index;
        if (needsState && node.Node!.AppliedIndex > 0 && values.Deletions >= DeletionsBeforeReplacing)
            return IsNeededForQuorum(node) ? Enlarge(node, node.Disk.CapacityBytes * 2) : new($"reset {node.Id}", IsAdvised: true, () => world.Empty(node));

        // Deletions reach a follower only after the puts that do not fit on its smaller disk.
        if (node.Disk.CapacityBytes < plan.Disk.CapacityBytes && !node.Health.LacksSpaceForState) return Enlarge(node, plan.Disk.CapacityBytes);
        if (leader is { Node.Raft: var raft } && raft.CommitIndex < raft.Log.LastIndex
            && Array.Find(world.Nodes.ToArray(), any => IsOutOfSpace(any) && any.Disk.CapacityBytes < leader.Disk.CapacityBytes && IsNeededForQuorum(any))
                is { } follower)
        {
            return Enlarge(follower, leader.Disk.CapacityBytes);
        }

        return new("delete keys and compact", IsAdvised: true, values.DeleteHalfAndCompact);

        // The error for a put that is rejected for lack of space gives the same advice as a node whose disk is full.
        bool IsOutOfSpace(SimulatedNode any) => any.Node is not null
            && (any.Health with { IsDiskFull = any.Health.IsDiskFull || (any.IsLeader && values.WasRejectedForSpace) }).Advice == Advice.FreeDiskSpace;

        bool IsNeededForQuorum(SimulatedNode any) => !world.Members.IsQuorum(voter => voter != any.Id && world.TakesPart(world.Nodes[(int)voter.Value - 1]));
    }

    private static Remedy Enlarge(SimulatedNode node, long bytes) =>
        new($"enlarge the volume of {node.Id}", IsAdvised: true, () => node.Disk.CapacityBytes = bytes);
}
