using DEngine.Simulation.Archives;
using DEngine.Simulation.Operators;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Workload;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>Defines when a cluster has settled. Each method returns a checker's tag and what has yet to happen, or null.</summary>
internal static class Settlement
{
    /// <summary>Finds anything that a cluster without faults or clients still owes. The expensive checks come last.</summary>
    public static string? FindPending(SimulatedWorld world, RunPlan plan) =>
        FindUnserved(world)
        ?? (AtRest(world) ? null : "LIVE not at rest")
        ?? EmptyMemberOutcomeChecker.FindUnreplaced(world, plan)
        ?? AdminRequestOutcomeChecker.FindUnsettled(world, plan)
        ?? world.FindUnanswered()
        ?? SimulatedCredentials.FindUnshared(world)
        ?? StoreMaintenanceChecker.FindOldHistory(world, plan)
        ?? ArchiveRestoreChecker.Of(world, plan)?.FindLag()
        ?? LeftoverChecker.FindLeftovers(world, plan)
        ?? DiskSpaceChecker.FindWaste(world, plan);

    /// <summary>Lets the operator act, and finds a client that has not reached its goal, or a fault that still needs a remedy.</summary>
    public static string? FindUnserved(SimulatedWorld world)
    {
        if (world.Operator.Act() is { } fault) return $"LIVE {fault}";
        foreach (SimulatedClient client in world.Clients)
        {
            if (!client.IsDone) return "LIVE no progress";
        }

        return world.LeaderOr(-1) < 0 ? "LIVE no node leads" : null;
    }

    /// <summary>
    /// Returns whether every healthy node that receives the leader's messages has applied everything that any of them has, and has no pending work. A leader
    /// still counts if a minority does not receive its messages.
    /// </summary>
    public static bool AtRest(SimulatedWorld world)
    {
        long last = -1;
        int leader = world.LeaderOr(-1);
        foreach (SimulatedNode node in world.Nodes)
        {
            if (!world.TakesPart(node) || (leader >= 0 && world.Network.IsCut(leader, node.Position))) continue;
            if (node.Node is not { } running) return false;
            if (last < 0) last = running.Raft.Log.LastIndex;
            if (running.Raft.Log.LastIndex != last || (running.AppliedIndex != last && !AwaitsMissingVoter(world, node))) return false;
            if (running.PendingWrites != 0 || running.PendingReads != 0 || !MachineOperator.IsAtRest(node)) return false;
        }

        return true;
    }

    /// <summary>
    /// Returns whether a follower with a lost value may wait for a voter that is gone. Its repair can need a state transfer, during which it stores no
    /// entries, and the quorum needs it. Meanwhile it stores every entry, but applies none.
    /// </summary>
    public static bool AwaitsMissingVoter(SimulatedWorld world, SimulatedNode node) => !node.IsLeader && node.HasLostValue
        && world.Members.IsQuorum(voter => voter != node.Id)
        && !world.Members.IsQuorum(voter => voter != node.Id && world.TakesPart(world.Nodes[(int)voter.Value - 1]));
}
