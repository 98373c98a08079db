using DEngine.Core.Members;
using DEngine.Network.Clients;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine;

/// <summary>Publishes the current leader and members. The event loop sets them, and any thread may read them.</summary>
internal sealed class ClusterBoard(Func<NodeId, string> addressOf)
{
    private Membership? _committed;
    private NodeId _outsider;

    public ChangeFeed<LeaderChange> Leaders { get; } = new(new LeaderChange(null, 0));

    public ChangeFeed<IReadOnlyList<MemberDescription>> Members { get; } = new(null);

    public MemberList ForClients { get; } = new();

    public LeaderChange Current => Leaders.Current!;

    public void Set(NodeId leader, long term) =>
        Leaders.Set(new LeaderChange(leader.IsNone ? null : new LeaderInfo(leader.Value, term, addressOf(leader)), term), IsSame);

    public void Set(Membership committed)
    {
        ForClients.Set(_committed = committed, addressOf, _outsider);
        if (!committed.IsJoint) Members.Set([.. committed.Members.ToArray().Select(Describe)], Enumerable.SequenceEqual);
    }

    /// <summary>Updates whether this node is listed for clients. It is left out while the cluster does not recognize its data directory.</summary>
    public void SetMembershipStage(NodeId self, MembershipStage stage)
    {
        if (stage == MembershipStage.Recognised) _outsider = NodeId.None;
        else if (stage is MembershipStage.Removed or MembershipStage.Replaced or MembershipStage.OlderImage or MembershipStage.OtherCluster) _outsider = self;
        if (_committed is not null) ForClients.Set(_committed, addressOf, _outsider);
    }

    /// <summary>
    /// Publishes a final change without a leader, and closes both feeds, because this node no longer leads or learns of a leader. Call it before another node
    /// can become the leader, so that a stopping node never makes two nodes appear to lead.
    /// </summary>
    public void Close()
    {
        Leaders.Set(new LeaderChange(null, Current.Term), IsSame, isLast: true);
        Members.Set(Members.Current, Enumerable.SequenceEqual, isLast: true);
    }

    private static bool IsSame(LeaderChange one, LeaderChange other) => one.Leader == other.Leader;

    private MemberDescription Describe(Member member) => new(member.Id.Value, member.Address ?? addressOf(member.Id), member.IsVoter, member.IsWitness);
}
