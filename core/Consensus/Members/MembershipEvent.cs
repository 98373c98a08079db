using System.ComponentModel;
using DEngine.Core.Output;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>What there is to tell of the members.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum MembershipStage : byte
{
    /// <summary>A configuration is in effect here, committed or not; or has been taken back for the one before.</summary>
    InEffect = 0,

    /// <summary>The members know this node as another directory: it is not the voter that it was (Z4).</summary>
    Replaced = 1,

    /// <summary>This node would form a new cluster, and not every voter has been heard from yet: the first election needs all of them. Told once.</summary>
    Forming = 2,

    /// <summary>The members have let this node go: it stays out until an operator adds it again.</summary>
    Removed = 3,

    /// <summary>This node's directory is an older image of the member's: a later life of it is known (Z4).</summary>
    OlderImage = 4,

    /// <summary>Nothing is known against this node's directory any more.</summary>
    Recognised = 5,

    /// <summary>
    /// This node leads, and a member answers on another directory than the members know: it counts for nothing. Told once for each directory.
    /// </summary>
    PeerReplaced = 6,

    /// <summary>A peer goes on speaking on an older image of its directory. Told once for each life.</summary>
    PeerOlderImage = 7,

    /// <summary>This node has formed a cluster by itself, and a majority of the nodes that its configuration file lists are another one (Z6).</summary>
    OtherCluster = 8,
}

/// <summary>A change of the members, or of this node's place among them, for people.</summary>
/// <param name="Stage">Which.</param>
/// <param name="Membership">In effect now.</param>
/// <param name="Index">Where it stands in the log; 0: nowhere.</param>
/// <param name="Known">The directory that the members know this node, or the peer, by; none: they know none.</param>
/// <param name="Peer">The node that it is about; none: this node.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembershipEvent(
    MembershipStage Stage, Membership Membership, long Index, NodeIdentity Known = default, NodeId Peer = default) : NodeEvent;

/// <summary>Other members are known to be committed than before, or more is known of them. Told in a node's first pass too.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MembersCommitted(Membership Membership) : NodeEvent;
