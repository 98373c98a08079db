using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Identity;

/// <summary>
/// Detects whether this node's peers belong to another cluster, by comparing the history id (the identity of a cluster's log) that each reports with
/// this node's own (Z6). Each peer's latest report is used, however old it is, because a node still belongs to its cluster while it restarts. A
/// cluster that was restored from a backup is expected to differ from nodes that were not restored. So in that case a single peer's report is not
/// evidence, and only a majority of the listed nodes is.
/// </summary>
/// <param name="listed">The nodes that the configuration file lists, including this one.</param>
internal sealed class OtherCluster(Membership listed)
{
    private readonly Dictionary<NodeId, ulong> _roots = [];
    private readonly HashSet<NodeId> _formerMembers = [];
    private readonly HashSet<NodeId> _invited = [];

    /// <summary>
    /// Whether a majority of the listed nodes belong to the same foreign history. If the configuration file lists only this node, any two nodes count as a
    /// majority.
    /// </summary>
    public bool IsMajority { get; private set; }

    /// <summary>
    /// Whether the configuration file lists one voter, the cluster was not restored from a backup, and a node with another history treats this node as its
    /// peer. If so, this node may have founded that cluster too, and then lost its data directory.
    /// </summary>
    public bool HasFormerMember => _formerMembers.Count > 0;

    /// <summary>
    /// Records that this node is connecting to another node because of an admin request, so that node's response is not evidence of a former cluster.
    /// </summary>
    public void OnInvited(NodeId node) => _invited.Add(node);

    /// <summary>Records the history that a peer has reported.</summary>
    /// <param name="from">The peer.</param>
    /// <param name="reported">The peer's history. A history that is absent or not formed does not count as another cluster.</param>
    /// <param name="own">This node's history.</param>
    /// <param name="isKnown">
    /// Whether the log names a data directory for the peer. If so, the peer has been a member of this cluster, and it is the peer that has moved to another
    /// history.
    /// </param>
    /// <returns>Whether <see cref="IsMajority"/> or <see cref="HasFormerMember"/> has changed.</returns>
    public bool OnHistoryReceived(NodeId from, in HistoryId reported, in HistoryId own, bool isKnown = false)
    {
        (bool, bool) before = (IsMajority, HasFormerMember);
        if (!reported.IsFormed || own.IsRelatedTo(reported))
        {
            // This runs for every frame, and usually no peer has reported another history.
            if (_roots.Count == 0 || !_roots.Remove(from)) return false;
            _formerMembers.Remove(from);
        }
        else
        {
            bool isFounder = listed.Voters.Length == 1 && own.Backup == 0;
            if (!(listed.IsMember(from) || isFounder) || (_roots.TryGetValue(from, out ulong root) && root == reported.Root)) return false;
            _roots[from] = reported.Root;
            if (isFounder && !isKnown && !_invited.Contains(from)) _formerMembers.Add(from);
        }

        IsMajority = FindsMajority();
        return (IsMajority, HasFormerMember) != before;
    }

    /// <summary>
    /// Computes <see cref="IsMajority"/>. It is a separate method because <see cref="OnHistoryReceived"/> would otherwise allocate a closure for every frame.
    /// </summary>
    private bool FindsMajority()
    {
        int needed = Math.Max(2, Membership.MajorityOf(listed.Members.Length));
        return _roots.Where(entry => listed.Members.Length == 1 || listed.IsMember(entry.Key))
            .CountBy(entry => entry.Value).Any(cluster => cluster.Value >= needed);
    }
}
