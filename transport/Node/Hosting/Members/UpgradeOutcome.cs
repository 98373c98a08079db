using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine;

/// <summary>Where an upgrade has left the cluster.</summary>
/// <param name="Level">Of the cluster.</param>
/// <param name="Newest">The newest level that a member's program knows.</param>
/// <param name="HeldBackBy">The members whose programs do not know that level.</param>
internal sealed record UpgradeOutcome(FeatureLevel Level, FeatureLevel Newest, IReadOnlyList<uint> HeldBackBy)
{
    /// <summary>On the leader's loop. It goes by what the members have last said, because the log may name an earlier start of theirs.</summary>
    public static UpgradeOutcome Of(RaftNode raft)
    {
        NodeId[] members = [.. raft.Membership.Members.ToArray().Select(member => member.Id)];
        FeatureLevel newest = members.Max(KnownBy);
        return new UpgradeOutcome(raft.Membership.Level, newest, [.. members.Where(member => KnownBy(member) < newest).Select(member => member.Value)]);

        FeatureLevel KnownBy(NodeId member) => (member == raft.Id ? raft.Incarnation : raft.SaidBy(member).Incarnation).Level;
    }
}
