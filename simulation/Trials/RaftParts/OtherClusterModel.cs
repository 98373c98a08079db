using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Simulation.Trials.RaftParts;

/// <summary>Whether most of the nodes that a file lists have last said to be of one other cluster (Z6).</summary>
internal sealed class OtherClusterModel(Membership listed)
{
    private readonly ulong[] _roots = new ulong[Chooser.Nodes + 1];

    public bool IsMajority { get; private set; }

    public void Hear(NodeId from, HistoryId said, HistoryId own)
    {
        bool hasGrown = listed.Members.Length == 1 && own.Backup == 0;
        if (own.IsRelatedTo(said) || !said.IsFormed) _roots[from.Value] = 0;
        else if (hasGrown || listed.IsMember(from)) _roots[from.Value] = said.Root;
        IsMajority = false;
        foreach (ulong root in _roots)
        {
            int nodes = root == 0 ? 0 : _roots.AsSpan().Count(root);
            IsMajority |= nodes > 1 && 2 * nodes > listed.Members.Length;
        }
    }
}
