using DEngine.Protocol.Primitives;
using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>The price of a witness: where the only full copies of an entry are gone, the cluster stands still. A server that remains says so.</summary>
internal static class WitnessJudge
{
    /// <summary>A witness is ahead of every server that is left, none of these can be elected without it, and one has said so lately.</summary>
    public static bool IsOnlyCopyGone(SimulatedWorld world)
    {
        SimulatedNode[] left = [.. world.Nodes.ToArray().Where(node => node.Node is not null && world.TakesPart(node))];
        SimulatedNode[] servers = [.. left.Where(node => !node.LacksData && world.Members.IsVoter(node.Id))];
        bool CanWin(SimulatedNode server) => server.Node!.Raft.Membership.IsQuorum(
            voter => left.Any(node => node.Id == voter && node.Node!.Raft.Counts && LastOf(node) <= LastOf(server)));

        return left.Any(node => node.LacksData && servers.All(server => LastOf(server) < LastOf(node))) && !servers.Any(CanWin)
            && servers.Any(server => server.SaysWitnessIsAhead);
    }

    private static LogPosition LastOf(SimulatedNode node) => node.Node!.Raft.Log.Last;
}
