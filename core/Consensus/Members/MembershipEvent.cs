using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>The kind of a membership event.</summary>
internal enum MembershipStage : byte
{
    /// <summary>A configuration has taken effect on this node, whether it is committed or not, or has been rolled back to the previous one.</summary>
    InEffect = 0,

    /// <summary>The members know this node by another data directory, so it is not the same voter as before (Z4).</summary>
    Replaced = 1,

    /// <summary>
    /// This node is trying to form a new cluster, but has not heard from every voter yet. The first election needs all of them. It is reported once.
    /// </summary>
    Forming = 2,

    /// <summary>This node has been removed from the cluster, and stays out until an operator adds it again.</summary>
    Removed = 3,

    /// <summary>This node's data directory is a stale copy of the member's directory, because a later incarnation of it is known (Z4).</summary>
    OlderImage = 4,

    /// <summary>No problem with this node's data directory is known any longer.</summary>
    Recognised = 5,

    /// <summary>
    /// This node leads, and a member responds from a data directory other than the one that the members know, so it does not count toward a quorum. It is
    /// reported once for each directory.
    /// </summary>
    PeerReplaced = 6,

    /// <summary>A peer keeps sending messages from a stale copy of its data directory. It is reported once for each incarnation.</summary>
    PeerOlderImage = 7,

    /// <summary>
    /// This node has formed a cluster by itself, and a majority of the nodes that its configuration file lists belong to another cluster (Z6).
    /// </summary>
    OtherCluster = 8,
}

/// <summary>Reports to operators a change in the membership, or in this node's membership state.</summary>
/// <param name="Stage">The kind of event.</param>
/// <param name="Membership">The configuration that is now in effect.</param>
/// <param name="Index">The log index of that configuration, or 0 if it is not from the log.</param>
/// <param name="Known">The data directory that the members know this node, or the peer, by. It is none if they know no directory.</param>
/// <param name="Peer">The peer that the event is about, or none if it is about this node.</param>
internal sealed record MembershipEvent(
    MembershipStage Stage, Membership Membership, long Index, NodeIdentity Known = default, NodeId Peer = default) : NodeEvent;

/// <summary>
/// Reports that the committed configuration has changed, either in its members or in what is known about them. It is also reported in a node's first pass.
/// </summary>
internal sealed record MembersCommitted(Membership Membership) : NodeEvent;
