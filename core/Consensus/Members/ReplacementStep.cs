using DEngine.Core.Identity;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Members;

/// <summary>The progress of a member's replacement.</summary>
internal enum ReplacementStage : byte
{
    /// <summary>The replacement is in progress, or is waiting for something else: see <see cref="ReplacementStep.Reason"/>. Ask again.</summary>
    Waits = 0,

    /// <summary>
    /// The node is a voter with its current data directory, or a learner if it is to stay one. That change is committed, and the node has stored the entry on
    /// its own disk.
    /// </summary>
    Done = 1,

    /// <summary>
    /// The replacement was rejected: see <see cref="ReplacementStep.Reason"/>. Changes that were already made remain, and another request continues from there.
    /// </summary>
    Refused = 2,
}

/// <summary>Why a replacement is waiting or was rejected.</summary>
internal enum ReplacementReason : byte
{
    None = 0,

    /// <summary>Rejected because this node is not, or is no longer, the leader. The next leader continues from the state in the log.</summary>
    NotLeader = 1,

    /// <summary>Rejected because the node to be replaced is the leader, and has not recently become a voter.</summary>
    IsLeader = 2,

    /// <summary>Rejected because the node is not a member, and no address is known for it.</summary>
    Unknown = 3,

    /// <summary>Rejected because the node has just confirmed that it is a voter on the data directory that the members know it by.</summary>
    NotReplaced = 4,

    /// <summary>
    /// Rejected because the node's data directory holds data that must not return to the cluster (<see cref="ReplacementStep.Standing"/>). It has to be emptied
    /// first.
    /// </summary>
    WrongDirectory = 5,

    /// <summary>
    /// Too few of the other voters are available to commit anything. The replacement is rejected, or waits if the old member has already been removed.
    /// </summary>
    WouldStop = 6,

    /// <summary>Waiting because another membership change or a leadership transfer is in progress, or the leader has just been elected.</summary>
    IsBusy = 7,

    /// <summary>Waiting for a membership change to be committed.</summary>
    NotCommitted = 8,

    /// <summary>Waiting because the node has not responded since the replacement was requested.</summary>
    NotHeard = 9,

    /// <summary>Waiting for the node to catch up.</summary>
    NotCaughtUp = 10,

    /// <summary>
    /// Rejected because the node was never a member. As an additional voter, it could only increase the number of voters that the cluster needs.
    /// </summary>
    NeverMember = 11,

    /// <summary>Rejected because the node was removed permanently, and the log no longer shows whether it was a voter.</summary>
    WasRemoved = 12,

    /// <summary>Rejected because the node's release does not support the cluster's feature level, <see cref="ReplacementStep.Level"/>.</summary>
    Outdated = 13,
}

/// <summary>The result of one step in the replacement of a member.</summary>
/// <param name="Stage">The progress of the replacement.</param>
/// <param name="Reason">Why the replacement is waiting or was rejected.</param>
/// <param name="Change">The role that this step has given the node, if any. The change is not committed yet.</param>
/// <param name="Standing">What the leader knows of the directory that the node runs on.</param>
internal readonly record struct ReplacementStep(
    ReplacementStage Stage, ReplacementReason Reason = ReplacementReason.None, MembershipTarget? Change = null,
    DirectoryStatus Standing = DirectoryStatus.Member)
{
    /// <summary>The cluster's feature level, where the reason is <see cref="ReplacementReason.Outdated"/>.</summary>
    public FeatureLevel Level { get; init; }
}
