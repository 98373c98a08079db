using DEngine.Core.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>What a node knows of its own troubles, and the advice that follows from it.</summary>
internal readonly record struct NodeHealth
{
    /// <summary>Its state differs from another node's, and no majority has decided yet.</summary>
    public required bool IsInDoubt { get; init; }

    public required DirectoryStanding Standing { get; init; }

    /// <summary>It lacks part of what it has acknowledged.</summary>
    public required bool IsRecovering { get; init; }

    /// <summary>It has found that a majority of the voters is recovering, and no loss has been accepted since.</summary>
    public required bool IsMajorityLost { get; init; }

    public required bool KnowsLeader { get; init; }

    public required bool IsDiskFull { get; init; }

    /// <summary>The leader's state does not fit on its disk, which holds up a node that is to become a member.</summary>
    public required bool LacksRoomForState { get; init; }

    /// <summary>Its leader is sending it a state, or entries that it lacks.</summary>
    public required bool IsCatchingUp { get; init; }

    /// <summary>With several troubles, the advice is for the one that has to be dealt with first.</summary>
    public Advice Advice => IsInDoubt ? Advice.StartAllNodes : Standing switch
    {
        DirectoryStanding.Member when IsRecovering => IsMajorityLost && !KnowsLeader ? Advice.RestoreMajority : Advice.AwaitLeader,
        DirectoryStanding.Member => IsDiskFull ? Advice.MakeRoom : Advice.None,
        DirectoryStanding.Replaced or DirectoryStanding.Removed when LacksRoomForState || (IsCatchingUp && IsDiskFull) => Advice.MakeRoom,
        DirectoryStanding.Replaced => Advice.Replace,
        DirectoryStanding.OlderImage or DirectoryStanding.Abandoned or DirectoryStanding.OtherCluster => Advice.ResetAndReplace,
        DirectoryStanding.Removed => Advice.Join,
        _ => throw new InvariantViolationException($"unknown standing {Standing}"),
    };
}
