using DEngine.Protocol.Primitives;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Nemesis;

/// <summary>Builds sets of network links in common shapes.</summary>
internal static class Shapes
{
    /// <summary>Returns every link between two sides.</summary>
    public static List<Link> Between(int nodes, Func<int, bool> isOnOneSide) =>
        Where(nodes, (from, to) => isOnOneSide(from) != isOnOneSide(to));

    /// <summary>Returns every link of one node, except those with <paramref name="bridge"/>, if there is one.</summary>
    public static List<Link> Isolate(int nodes, int node, int bridge = -1) =>
        Where(nodes, (from, to) => (from == node && to != bridge) || (to == node && from != bridge));

    /// <summary>Returns the links in both directions between two nodes, or no links if they are the same node.</summary>
    public static List<Link> OneLink(int one, int other) => one == other ? [] : [new Link(one, other), new Link(other, one)];

    /// <summary>Returns every link to a node.</summary>
    public static List<Link> IncomingLinks(int nodes, int node) => Where(nodes, (_, to) => to == node);

    /// <summary>Returns every link from a node, except the one to <paramref name="bridge"/>, if there is one.</summary>
    public static List<Link> OutgoingLinks(int nodes, int node, int bridge = -1) => Where(nodes, (from, to) => from == node && to != bridge);

    /// <summary>Returns a random set that includes each link with the probability <paramref name="share"/>.</summary>
    public static List<Link> AtRandom(int nodes, double share, ref DeterministicRandom random)
    {
        var links = new List<Link>();
        for (int from = 0; from < nodes; from++)
        {
            for (int to = 0; to < nodes; to++)
            {
                if (from != to && random.Chance(share)) links.Add(new Link(from, to));
            }
        }

        return links;
    }

    private static List<Link> Where(int nodes, Func<int, int, bool> isWanted)
    {
        var links = new List<Link>();
        for (int from = 0; from < nodes; from++)
        {
            for (int to = 0; to < nodes; to++)
            {
                if (from != to && isWanted(from, to)) links.Add(new Link(from, to));
            }
        }

        return links;
    }
}
