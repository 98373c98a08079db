using System.ComponentModel;
using DEngine.Core.Identity;
using DEngine.Protocol.Identity;

namespace DEngine.Core.Members;

/// <summary>How far the replacement of a member is.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ReplacementStage : byte
{
    /// <summary>It goes on, or something else has to happen first: see <see cref="ReplacementStep.Reason"/>. Ask again.</summary>
    Waits = 0,

    /// <summary>The node votes on its directory: that is committed, and the node's own disk holds the entry that says so.</summary>
    Done = 1,

    /// <summary>It does not come to that: see <see cref="ReplacementStep.Reason"/>. What has been changed stays; another request goes on from there.</summary>
    Refused = 2,
}

/// <summary>Why a replacement waits, or is refused.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum ReplacementReason : byte
{
    None = 0,

    /// <summary>Refused: this node does not lead, or does not lead any more. The next leader goes on from what the log says.</summary>
    NotLeader = 1,

    /// <summary>Refused: the node to be replaced is the leader, and has not recently become a voter.</summary>
    IsLeader = 2,

    /// <summary>Refused: no member, and no address to reach it at.</summary>
    Unknown = 3,

    /// <summary>Refused: the node votes on the directory that the members know it by, and has just said so.</summary>
    NotReplaced = 4,

    /// <summary>Refused: the node's directory holds what must not come back (<see cref="ReplacementStep.Standing"/>). It has to be emptied first.</summary>
    WrongDirectory = 5,

    /// <summary>Refused, or waits where the old member has left already: too few of the other voters are there to commit anything.</summary>
    WouldStop = 6,

    /// <summary>Waits: another change of the members or a transfer of leadership is under way, or the leader has just been elected.</summary>
    IsBusy = 7,

    /// <summary>Waits: a change of the members is not committed yet.</summary>
    NotCommitted = 8,

    /// <summary>Waits: the node has not answered since this was asked for.</summary>
    NotHeard = 9,

    /// <summary>Waits: the node has not caught up.</summary>
    NotCaughtUp = 10,

    /// <summary>Refused: the node never was a member. As one more voter it could only make the cluster need more of them.</summary>
    NeverMember = 11,

    /// <summary>Refused: the node was removed for good, and the log no longer says whether it voted.</summary>
    WasRemoved = 12,

    /// <summary>Refused: the node's program does not know the cluster's feature level, <see cref="ReplacementStep.Level"/>.</summary>
    Outdated = 13,
}

/// <summary>What became of one step in the replacement of a member.</summary>
/// <param name="Stage">How far it is.</param>
/// <param name="Reason">Why it waits or is refused.</param>
/// <param name="Change">What the node has been made just now; it is not committed yet.</param>
/// <param name="Standing">What the leader knows of the directory that the node runs on.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public readonly record struct ReplacementStep(
    ReplacementStage Stage, ReplacementReason Reason = ReplacementReason.None, MembershipTarget? Change = null,
    DirectoryStanding Standing = DirectoryStanding.Member)
{
    /// <summary>The cluster's feature level, where the reason is <see cref="ReplacementReason.Outdated"/>.</summary>
    public FeatureLevel Level { get; init; }
}
