using DEngine.Core.Members;
using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.DiskSpace;

/// <summary>
/// Exchanges notices between a leader and its followers that new data does not fit on their disks. A follower notifies its leader, because a put that a
/// majority cannot write would block every deletion after it (D7). A leader notifies its followers, so that each of them shows the alarm. A notice is sent
/// periodically for as long as it applies.
/// </summary>
internal sealed class FullDisks(RaftNode raft, INetwork network, MessageSender sender, TimeSpan electionTimeout)
{
    private static readonly MemoryBudget Unlimited = new(1L << 44);

    /// <summary>The peers whose notices are still current, and when each notice expires.</summary>
    private readonly List<(NodeId Peer, TimeSpan Until)> _full = [];
    private TimeSpan _nextNoticeAt;

    /// <summary>The time at which this node's disk stopped accepting any writes, or null if it accepts some.</summary>
    private TimeSpan? _unwritableSince;

    /// <summary>
    /// Whether other nodes' full disks block new data. On a leader, that means that the reachable voters with free space are not a majority. On a follower, it
    /// means that its leader rejects new data.
    /// </summary>
    public bool BlockGrowth => _full.Count > 0 && (raft.IsLeader ? LacksQuorumWithFreeSpace() : IsFull(raft.Leader));

    /// <summary>
    /// Whether full disks would block new data on this leader even if every unreachable voter returned with free space. Only that justifies discarding history.
    /// </summary>
    public bool BlockGrowthPermanently => _full.Count > 0 && raft.IsLeader && !raft.Membership.IsQuorum(node => !IsFull(node));

    /// <inheritdoc cref="NodeResources.OthersHaveFreeSpace"/>
    public bool OthersHaveFreeSpace { get; private set; }

    /// <summary>The first voter whose disk is full, if there is one. It is meaningful only on a leader.</summary>
    public NodeId FullVoter => Array.Find(raft.Membership.Voters.ToArray(), IsFull);

    /// <summary>Whether a peer's report of a full disk is still current.</summary>
    public bool IsFull(NodeId peer) => _full.Exists(full => full.Peer == peer);

    /// <summary>Handles a peer's report of a full disk.</summary>
    public void OnNotice(NodeId from, in MemoryNotice notice, TimeSpan now)
    {
        if (notice.Term != raft.Term) return;
        for (int i = _full.Count - 1; i >= 0; i--)
        {
            if (_full[i].Peer == from) _full.RemoveAt(i);
        }

        _full.Add((from, now + (electionTimeout * 1.5)));
        raft.OnPeerDiskFull(from, now);
    }

    /// <summary>Expires old notices, and sends this node's notice if one is due. Call it at the end of a pass.</summary>
    /// <param name="isFull">Whether this node's own disk accepts no new data.</param>
    /// <param name="isUnwritable">Whether the disk accepts no deletions either.</param>
    /// <param name="budget">This node's memory budget, which the notice has to carry, or null if it has none.</param>
    /// <param name="now">The time of the pass.</param>
    public void Tick(bool isFull, bool isUnwritable, MemoryBudget? budget, TimeSpan now)
    {
        for (int i = _full.Count - 1; i >= 0; i--)
        {
            if (now >= _full[i].Until) _full.RemoveAt(i);
        }

        // The leader first waits for the notices of followers whose disks are equally full.
        _unwritableSince = isUnwritable ? _unwritableSince ?? now : null;
        OthersHaveFreeSpace = raft.IsLeader && now - _unwritableSince >= electionTimeout && HasQuorumWithoutLeader();

        // A node that is being added reports too, although its log does not list it yet. If it cannot store a new term, its leader receives nothing else from
        // it.
        if (!(isFull || (raft.IsLeader && BlockGrowth)) || now < _nextNoticeAt) return;
        _nextNoticeAt = now + (electionTimeout / 2);
        MemoryNotice notice = (budget ?? Unlimited).ToNotice(raft.Term, isOutgrown: false) with { IsDiskFull = true };
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.Id != raft.Id && (raft.IsLeader || member.Id == raft.Leader)) sender.Send(member.Id, notice);
        }
    }

    /// <summary>Returns whether the other voters with free space are a majority.</summary>
    private bool HasQuorumWithoutLeader() => raft.Membership.IsQuorum(node => node != raft.Id && HasFreeSpace(node));

    private bool LacksQuorumWithFreeSpace() => raft.Membership.IsQuorum(IsReachable) && !raft.Membership.IsQuorum(HasFreeSpace);

    private bool HasFreeSpace(NodeId node) => IsReachable(node) && !IsFull(node);

    private bool IsReachable(NodeId node) => node == raft.Id || network.IsConnected(node);
}
