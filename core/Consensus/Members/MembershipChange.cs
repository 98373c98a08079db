using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Members;

/// <summary>The role that a membership change gives a node.</summary>
internal enum MembershipTarget : byte
{
    /// <summary>The node receives the log, but has no vote. A node joins as a learner, and a voter can be demoted to one.</summary>
    Learner = 0,

    /// <summary>Votes. Only a learner that has caught up becomes one (thesis §4.2.1).</summary>
    Voter = 1,

    /// <summary>The node is no longer a member.</summary>
    Removed = 2,
}

/// <summary>
/// One node's part in a membership change. A change can include several nodes, and goes through a joint configuration if it changes several voters (paper §6).
/// </summary>
/// <param name="Node">The node to change.</param>
/// <param name="Target">The node's new role.</param>
/// <param name="Address">The node's new address, or null to keep the current one.</param>
/// <param name="Attributes">The attributes of a node that joins.</param>
/// <param name="StaysOut">Whether a removed node is prevented from rejoining automatically.</param>
internal readonly record struct MembershipChange(
    NodeId Node, MembershipTarget Target, string? Address = null, MemberAttributes Attributes = default, bool StaysOut = false)
{
    /// <summary>The empty data directory that a member uses from now on, when it becomes a learner (Z15), or null if it keeps its directory.</summary>
    internal DirectoryStamp? NewDirectory { get; init; }
}

/// <summary>The result of proposing a membership change.</summary>
internal enum MembershipStatus : byte
{
    /// <summary>
    /// The change is in the leader's log, and in effect on the leader. It is complete when that entry, or the entry that completes it, is committed.
    /// </summary>
    Proposed = 0,

    /// <summary>There is nothing to do, because every node already has the requested role.</summary>
    Unchanged = 1,

    /// <summary>This node does not lead.</summary>
    NotLeader = 2,

    /// <summary>Another change is not committed yet, or leadership is being handed over. Try again.</summary>
    Busy = 3,

    /// <summary>
    /// The leader has committed nothing in its term yet, so a change now could be decided concurrently with an earlier leader's change (Z1). Try again.
    /// </summary>
    NotReady = 4,

    /// <summary>The change would promote or remove a node that is not a member. A node must join as a learner first.</summary>
    NotMember = 5,

    /// <summary>A learner that is to become a voter is too far behind, or has not been heard from.</summary>
    NotCaughtUp = 6,

    /// <summary>No voter would be left, or witnesses would be a majority.</summary>
    NoVoterLeft = 7,

    /// <summary>A node is named twice or has no id.</summary>
    Malformed = 8,

    /// <summary>
    /// So many of the resulting voters are down, unreachable or replaced that nothing could be committed. Bring them back first, or remove them.
    /// </summary>
    WouldStop = 9,
}
