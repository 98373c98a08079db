using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Identity;

/// <summary>
/// Whether a majority of the nodes that this node's configuration file lists belongs to one other cluster, by its history (Z6). The latest word of each counts,
/// however old it is: a node that is restarted is still of its cluster. One node is never a majority (M2). A file that lists this node alone may
/// be that of a cluster that has grown since: then any two nodes that take this one for their peer count, unless it was restored to leave them behind.
/// </summary>
/// <param name="listed">The nodes that the file lists, this one included.</param>
internal sealed class OtherCluster(Membership listed)
{
    private readonly Dictionary<NodeId, ulong> _roots = [];

    /// <summary>A majority of the listed nodes belongs to one other history.</summary>
    public bool IsMajority { get; private set; }

    /// <summary>A node has said which history it belongs to.</summary>
    /// <param name="from">The node.</param>
    /// <param name="said">Its history; none, or one that is not formed, is no other cluster.</param>
    /// <param name="own">This node's history.</param>
    /// <returns>Whether <see cref="IsMajority"/> has changed.</returns>
    public bool OnHeard(NodeId from, in HistoryId said, in HistoryId own)
    {
        if (!said.IsFormed || own.IsRelatedTo(said))
        {
            // As a rule nothing has been said, and this is asked of every frame.
            if (_roots.Count == 0 || !_roots.Remove(from)) return false;
        }
        else
        {
            bool counts = listed.IsMember(from) || (listed.Members.Length == 1 && own.Backup == 0);
            if (!counts || (_roots.TryGetValue(from, out ulong before) && before == said.Root)) return false;
            _roots[from] = said.Root;
        }

        bool wasMajority = IsMajority;
        IsMajority = _roots.Values.GroupBy(root => root).Any(cluster => cluster.Count() >= Math.Max(2, Membership.MajorityOf(listed.Members.Length)));
        return IsMajority != wasMajority;
    }
}
