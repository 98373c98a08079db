using DEngine.Core.Identity;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Decides when a node with an empty data directory must not form a cluster, because it may be a wiped member of a cluster that is still running (Z6).
/// </summary>
internal sealed partial class RaftNode
{
    /// <summary>The peers that have told this node, while its data directory was empty, that they belong to an existing cluster.</summary>
    private readonly HashSet<NodeId> _formedPeers = [];
    private bool _hasRestoredPeer;
    private bool _isWaitingReported;

    /// <summary>The time of the first tick. A peer cannot be heard earlier, however long startup has taken.</summary>
    private TimeSpan? _runningSince;

    /// <summary>
    /// Whether this node, whose data directory is empty, must neither campaign nor vote for a first leader. That is so if bootstrapping is disabled, or if it
    /// is the only voter and a peer belongs to an existing cluster. With several voters, the surviving members deny their votes, but a sole voter has to hold
    /// back by itself. A witness ignores the bootstrap setting if a peer was restored from a backup, because the witness starts empty then and the restored
    /// servers need its vote.
    /// </summary>
    private bool WaitsForMembers =>
        Membership.IsInitial && History.IsNone && ((!Options.Bootstrap && !_hasRestoredPeer) || (IsAlone && _formedPeers.Count > 0));

    /// <summary>
    /// Whether this node is a sole voter with an empty data directory, and its former peers may not have reconnected yet. Its cluster may have grown without a
    /// change to its configuration file, so a handshake is the only evidence of that cluster.
    /// </summary>
    private bool AwaitsHandshakes => Membership.IsInitial && History.IsNone && IsAlone && Now - _runningSince < Options.FormingDelay;

    /// <summary>
    /// Records that an operator has asked this leader to add a node. If that node belongs to another cluster, that is no evidence against this one.
    /// </summary>
    internal void OnInvited(NodeId node) => _otherCluster.OnInvited(node);

    private void OnHistoryReceived(NodeId from, in HistoryId reported)
    {
        if (History.IsNone)
        {
            _hasRestoredPeer |= IsWitness && reported is { Backup: not 0, IsFormed: false };
            if (reported.IsFormed) _formedPeers.Add(from);
            else _formedPeers.Remove(from);
        }

        if (_otherCluster.OnHistoryReceived(from, reported, History, isKnown: !Membership.IdentityOf(from).IsNone)) ReportStanding();
    }

    private void ReportWaitingForMembers()
    {
        if (_isWaitingReported) return;
        _isWaitingReported = true;
        _state.Report(new WaitingForMembers(_formedPeers.Count > 0 ? new NodeId(_formedPeers.Min(static peer => peer.Value)) : NodeId.None));
    }
}
