using DEngine.Simulation.World;
using DEngine.Simulation.World.Nodes;

namespace DEngine.Simulation.Runs;

/// <summary>The price of a witness: where the only full copies of an entry are gone, the cluster stands still. A server that remains says so.</summary>
internal static class WitnessJudge
{
    public static bool IsOnlyCopyGone(SimulatedWorld world)
    {
        SimulatedNode[] nodes = world.Nodes.ToArray();
        SimulatedNode[] servers = [.. nodes.Where(node => node is { LacksData: false, Node.Raft.Counts: true } && world.TakesPart(node))];
        bool isAhead = nodes.Any(node => node.LacksData && servers.All(server => server.Node!.Raft.Log.Last < node.Node!.Raft.Log.Last));
        return isAhead && (servers.Length == 0 || servers.Any(server => server.HasSaidWitnessIsAhead));
    }
}
