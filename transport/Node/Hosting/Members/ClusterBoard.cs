using DEngine.Core.Members;
using DEngine.Network.Clients;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine;

/// <summary>The present leader and members, for any thread. The loop sets them.</summary>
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

    /// <summary>Clients are not told of this node while its directory does not count.</summary>
    public void SetStanding(NodeId self, MembershipStage stage)
    {
        if (stage == MembershipStage.Recognised) _outsider = NodeId.None;
        else if (stage is MembershipStage.Removed or MembershipStage.Replaced or MembershipStage.OlderImage or MembershipStage.OtherCluster) _outsider = self;
        if (_committed is not null) ForClients.Set(_committed, addressOf, _outsider);
    }

    /// <summary>
    /// This node hears of no leader any more, and is none: that is the last change. Before another node can lead, so that two are never shown as leaders by
    /// a node that ends.
    /// </summary>
    public void Close()
    {
        Leaders.Set(new LeaderChange(null, Current.Term), IsSame, isLast: true);
        Members.Set(Members.Current, Enumerable.SequenceEqual, isLast: true);
    }

    private static bool IsSame(LeaderChange one, LeaderChange other) => one.Leader == other.Leader;

    private MemberDescription Describe(Member member) => new(member.Id.Value, member.Address ?? addressOf(member.Id), member.IsVoter, member.IsWitness);
}
