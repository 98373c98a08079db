using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Identity;

/// <summary>
/// Whether the nodes around this one belong to another cluster, by their history (Z6). The latest word of each counts, however old it is: a node that is
/// restarted is still of its cluster. A cluster that began with a backup was meant to leave nodes behind, so only a majority of the listed nodes counts there.
/// </summary>
/// <param name="listed">The nodes that the file lists, this one included.</param>
internal sealed class OtherCluster(Membership listed)
{
    private readonly Dictionary<NodeId, ulong> _roots = [];
    private readonly HashSet<NodeId> _formerMembers = [];
    private readonly HashSet<NodeId> _invited = [];

    /// <summary>A majority of the listed nodes belongs to one other history. Where the file lists this node alone, any two nodes are one.</summary>
    public bool IsMajority { get; private set; }

    /// <summary>
    /// The file lists one voter, the cluster began empty, and a node of another history takes this one for its peer. So this node may have founded that
    /// cluster too, and lost its directory.
    /// </summary>
    public bool HasFormerMember => _formerMembers.Count > 0;

    /// <summary>This node dials another one on an operator's order, so that one's answer is no sign of a former cluster.</summary>
    public void OnInvited(NodeId node) => _invited.Add(node);

    /// <summary>A node has said which history it belongs to.</summary>
    /// <param name="from">The node.</param>
    /// <param name="said">Its history; none, or one that is not formed, is no other cluster.</param>
    /// <param name="own">This node's history.</param>
    /// <param name="isKnown">The log names a directory of that node: it has been a member of this cluster, and is the one that has strayed.</param>
    /// <returns>Whether <see cref="IsMajority"/> or <see cref="HasFormerMember"/> has changed.</returns>
    public bool OnHeard(NodeId from, in HistoryId said, in HistoryId own, bool isKnown = false)
    {
        (bool, bool) before = (IsMajority, HasFormerMember);
        if (!said.IsFormed || own.IsRelatedTo(said))
        {
            // As a rule nothing has been said, and this is asked of every frame.
            if (_roots.Count == 0 || !_roots.Remove(from)) return false;
            _formerMembers.Remove(from);
        }
        else
        {
            bool isFounder = listed.Voters.Length == 1 && own.Backup == 0;
            if (!(listed.IsMember(from) || isFounder) || (_roots.TryGetValue(from, out ulong root) && root == said.Root)) return false;
            _roots[from] = said.Root;
            if (isFounder && !isKnown && !_invited.Contains(from)) _formerMembers.Add(from);
        }

        IsMajority = FindsMajority();
        return (IsMajority, HasFormerMember) != before;
    }

    /// <summary>Apart from <see cref="OnHeard"/>, which would else allocate a closure for every frame.</summary>
    private bool FindsMajority()
    {
        int needed = Math.Max(2, Membership.MajorityOf(listed.Members.Length));
        return _roots.Where(heard => listed.Members.Length == 1 || listed.IsMember(heard.Key))
            .CountBy(heard => heard.Value).Any(cluster => cluster.Value >= needed);
    }
}
