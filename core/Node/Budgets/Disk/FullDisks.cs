using DEngine.Core.Members;
using DEngine.Core.Memory;
using DEngine.Core.Nodes;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.DiskSpace;

/// <summary>
/// Shares between a leader and its followers that new data does not fit on their disks. A follower tells its leader, because a put that a majority cannot write
/// would block every deletion behind it (D7). A leader tells its followers, so that each of them shows the alarm. A notice is repeated while it holds.
/// </summary>
internal sealed class FullDisks(RaftNode raft, INetwork network, MessageSender sender, TimeSpan electionTimeout)
{
    private static readonly MemoryBudget Unlimited = new(1L << 44);

    /// <summary>The peers whose notices still hold, and until when.</summary>
    private readonly List<(NodeId Peer, TimeSpan Until)> _full = [];
    private TimeSpan _nextNoticeAt;

    /// <summary>When this node's disk stopped taking any write; null: it takes some.</summary>
    private TimeSpan? _unwritableSince;

    /// <summary>At a leader, the voters in reach that have room are no majority. At a follower, its leader refuses new data.</summary>
    public bool BlockGrowth => _full.Count > 0 && (raft.IsLeader ? LacksQuorumWithRoom() : IsFull(raft.Leader));

    /// <summary>The same at a leader, even if every voter that is away came back with room. Only that is worth giving history up for.</summary>
    public bool BlockGrowthForGood => _full.Count > 0 && raft.IsLeader && !raft.Membership.IsQuorum(node => !IsFull(node));

    /// <inheritdoc cref="NodeResources.HaveOthersRoom"/>
    public bool HaveOthersRoom { get; private set; }

    /// <summary>At a leader: the first voter whose disk is full, if there is one.</summary>
    public NodeId FullVoter => Array.Find(raft.Membership.Voters.ToArray(), IsFull);

    /// <summary>Whether a peer's report of a full disk is still current.</summary>
    public bool IsFull(NodeId peer) => _full.Exists(full => full.Peer == peer);

    /// <summary>A peer reports a full disk. The report travels in a <see cref="MemoryNotice"/>, which earlier releases know.</summary>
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

    /// <summary>At the end of a pass.</summary>
    /// <param name="isFull">This node's own disk takes no new data.</param>
    /// <param name="isUnwritable">It takes no deletions either.</param>
    /// <param name="budget">This node's memory budget, which the notice has to carry; null: it has none.</param>
    /// <param name="now">The instant of the pass.</param>
    public void Tick(bool isFull, bool isUnwritable, MemoryBudget? budget, TimeSpan now)
    {
        for (int i = _full.Count - 1; i >= 0; i--)
        {
            if (now >= _full[i].Until) _full.RemoveAt(i);
        }

        // The leader first waits for the notices of followers that are as full.
        _unwritableSince = isUnwritable ? _unwritableSince ?? now : null;
        HaveOthersRoom = raft.IsLeader && now - _unwritableSince >= electionTimeout && HasQuorumWithoutLeader();

        // A node that is being added reports too, although its log does not list it yet. If it cannot store a new term, its leader hears nothing else from it.
        if (!(isFull || (raft.IsLeader && BlockGrowth)) || now < _nextNoticeAt || raft.Membership.Level < FeatureLevel.Third) return;
        _nextNoticeAt = now + (electionTimeout / 2);
        MemoryNotice notice = (budget ?? Unlimited).ToNotice(raft.Term, isOutgrown: false).OfFullDisk(raft.Membership.Level);
        foreach (ref readonly Member member in raft.Membership.Members)
        {
            if (member.Id != raft.Id && (raft.IsLeader || member.Id == raft.Leader)) sender.Send(member.Id, notice);
        }
    }

    /// <summary>Below feature level 0.3 followers send no notices, so their silence says nothing.</summary>
    private bool HasQuorumWithoutLeader() => raft.Membership.Level >= FeatureLevel.Third && raft.Membership.IsQuorum(node => node != raft.Id && HasRoom(node));

    private bool LacksQuorumWithRoom() => raft.Membership.IsQuorum(IsInReach) && !raft.Membership.IsQuorum(HasRoom);

    private bool HasRoom(NodeId node) => IsInReach(node) && !IsFull(node);

    private bool IsInReach(NodeId node) => node == raft.Id || network.IsConnected(node);
}
