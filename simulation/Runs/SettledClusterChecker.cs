using DEngine.Protocol.Messages;
using DEngine.Simulation.Contents;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>Checks that no request fails in a cluster that has settled, and that its log barely grows by itself.</summary>
internal static class SettledClusterChecker
{
    /// <summary>The duration of the check, in election timeouts.</summary>
    private const int Timeouts = 4;

    /// <summary>The entries that the cluster may add in that time, for example to record the time, compare states or compact history.</summary>
    private const int OwnEntriesMax = 20;

    /// <summary>Sends two reads and a write to each healthy node that is connected to the leader, and does not retry them.</summary>
    /// <returns>A description of the failure, or an empty string.</returns>
    public static string FindFailure(SimulatedWorld world, RunPlan plan)
    {
        if (world.LeaderOr(-1) is not (>= 0 and var position) || !world.TakesPart(world.Nodes[position])) return "";

        // Without a majority that says which state is right, the nodes that differ serve nothing until an operator decides.
        if (Array.Exists(world.Nodes.ToArray(), node => node is { Node: not null, HasDiverged: true })) return "";
        SimulatedNode leader = world.Nodes[position];
        SimulatedNode[] asked = Array.FindAll(world.Nodes.ToArray(), node => IsServing(world, node, leader));
        (int Failed, int Unknown)[] before = Array.ConvertAll(asked, node => (node.OwnRequestsFailed, node.OwnWritesUnknown));
        long rejectedBefore = leader.Node!.RefusedWrites;
        (TimeSpan start, long term, long committed) = (world.Queue.Now, world.HighestTerm(), world.States.LastIndex);
        foreach (SimulatedNode node in asked)
        {
            node.AskForRead(ReadConsistency.Linearizable);
            node.AskForRead(ReadConsistency.Lease);
            node.Propose(1);
            world.Watcher?.OnNode(world.Queue.Now, node, EventKind.RequestArrives);
        }

        // On slow disks or links, a request may time out later, and its write may cause an election.
        world.RunUntil(start + (plan.Node.ForwardTimeout / 4));
        if (world.HighestTerm() == term && leader.IsLeader && asked.Where(HasFailed).FirstOrDefault() is { } failed)
            return $"REST a request fails at {failed.Id}, although the cluster has settled and {leader.Id} leads";

        world.RunUntil(start + (plan.Node.Raft.ElectionTimeoutMax * Timeouts));
        long added = world.States.LastIndex - committed - asked.Length;
        world.Contents.RecordMax(Quantity.UnexplainedEntries, added);
        return added > OwnEntriesMax ? $"REST the log of a settled cluster has grown by {added} entries in {Timeouts} election timeouts" : "";

        // A leader that rejects a forwarded write bars the sender's earlier ones too. If the rejected write has overtaken one, that outcome is unknown (X4).
        bool HasFailed(SimulatedNode node, int i) =>
            node.OwnRequestsFailed - before[i].Failed > (leader.Node!.RefusedWrites > rejectedBefore ? node.OwnWritesUnknown - before[i].Unknown : 0);
    }

    public static bool IsServing(SimulatedWorld world, SimulatedNode node, SimulatedNode leader) =>
        world.TakesPart(node) && node is { Node: not null, IsWitness: false, HasLostValue: false }
        && !world.Network.IsCut(leader.Position, node.Position) && !world.Network.IsCut(node.Position, leader.Position);
}
