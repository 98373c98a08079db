using DEngine.Simulation.Nemesis;
using DEngine.Simulation.Scenarios.Steps;

namespace DEngine.Simulation.Scenarios.Language;

/// <summary>
/// Writes a set of cut links in the scenario language. If possible, it names the node that is isolated, deafened or silenced, or the groups that are
/// partitioned. Otherwise it lists the links.
/// </summary>
internal static class LinkShapes
{
    /// <param name="links">The links that are cut.</param>
    /// <param name="nodes">The number of nodes, or 0 if it is unknown, in which case only links can be listed.</param>
    public static string Write(IReadOnlyList<Link> links, int nodes)
    {
        var cut = new HashSet<Link>(links);
        for (int node = 0; node < nodes; node++)
        {
            if (cut.SetEquals(Shapes.Isolate(nodes, node))) return $"isolate n{node + 1}";
            if (cut.SetEquals(Shapes.IncomingLinks(nodes, node))) return $"deafen n{node + 1}";
            if (cut.SetEquals(Shapes.OutgoingLinks(nodes, node))) return $"silence n{node + 1}";
        }

        for (int node = 0; node < nodes; node++)
        {
            for (int bridge = 0; bridge < nodes; bridge++)
            {
                if (nodes > 3 && bridge != node && cut.SetEquals(Shapes.Isolate(nodes, node, bridge))) return $"isolate n{node + 1} but n{bridge + 1}";
            }
        }

        return Sides(cut, nodes) ?? $"cut {StepWriter.WriteLinks(links)}";
    }

    /// <summary>Writes the cut as two groups with no link between them, or returns null if the cut does not have that shape.</summary>
    private static string? Sides(HashSet<Link> cut, int nodes)
    {
        if (cut.Count == 0 || nodes == 0) return null;
        bool IsWithFirst(int node) => !cut.Contains(new Link(0, node));
        if (!cut.SetEquals(Shapes.Between(nodes, IsWithFirst))) return null;
        IEnumerable<int> all = Enumerable.Range(0, nodes);
        return $"cut {Names(all.Where(IsWithFirst))} | {Names(all.Where(node => !IsWithFirst(node)))}";
    }

    private static string Names(IEnumerable<int> nodes) => string.Join(' ', nodes.Select(node => $"n{node + 1}"));
}
