using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Engine;

/// <summary>The state of the cluster after a feature level upgrade.</summary>
/// <param name="Level">The cluster's feature level.</param>
/// <param name="Newest">The newest level that any member's release supports.</param>
/// <param name="HeldBackBy">The members whose releases do not support the newest level.</param>
internal sealed record UpgradeOutcome(FeatureLevel Level, FeatureLevel Newest, IReadOnlyList<uint> HeldBackBy)
{
    /// <summary>
    /// Determines the outcome from what the members last reported, because the log may describe an earlier incarnation of a member. Call it only on the
    /// leader's event loop.
    /// </summary>
    public static UpgradeOutcome Of(RaftNode raft)
    {
        NodeId[] members = [.. raft.Membership.Members.ToArray().Select(member => member.Id)];
        FeatureLevel newest = members.Max(KnownBy);
        return new UpgradeOutcome(raft.Membership.Level, newest, [.. members.Where(member => KnownBy(member) < newest).Select(member => member.Value)]);

        FeatureLevel KnownBy(NodeId member) => (member == raft.Id ? raft.Incarnation : raft.StampOf(member).Incarnation).Level;
    }
}
