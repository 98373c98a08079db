using DEngine.Core.Identity;
using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>Nodes that are listed or not name any history to an <see cref="OtherCluster"/>.</summary>
internal static class OtherClusterTrial
{
    public static void Run(DeterministicRandom random) => Run(new Chooser(random), listed => new OtherCluster(listed));

    public static void Run(Chooser draw, Func<Membership, OtherCluster> make)
    {
        var listed = new Membership([.. Enumerable.Range(1, 1 + draw.Below(Chooser.Nodes)).Select(node => new NodeId((uint)node))]);
        HistoryId own = Chooser.History with { Backup = draw.OneOf(0u, 5u) };
        OtherCluster cluster = make(listed);
        var model = new OtherClusterModel(listed);
        for (int step = 0; step < 20; step++)
        {
            var from = new NodeId((uint)draw.Between(2, Chooser.Nodes));
            var said = new HistoryId(draw.OneOf(0u, 5u, 6u), draw.OneOf(0u, 7u, 8u, 8u, 8u, 9u), 0);
            bool before = model.IsMajority;
            model.Hear(from, said, own);
            Same(cluster.OnHeard(from, said, own), model.IsMajority != before, "IDN: a majority for another cluster is news when it comes and goes");
            Same(cluster.IsMajority, model.IsMajority, "IDN: the last word of each listed node counts for its cluster");
        }
    }
}
