using DEngine.Core.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Nodes;

/// <summary>The problems that a node knows it has, and the advice that follows from them.</summary>
internal readonly record struct NodeHealth
{
    /// <summary>Whether the node's state differs from another node's, and no majority has decided yet which is correct.</summary>
    public required bool HasDigestMismatch { get; init; }

    public required DirectoryStatus Standing { get; init; }

    /// <summary>Whether the node is missing data that it has acknowledged.</summary>
    public required bool IsRecovering { get; init; }

    /// <summary>Whether the node has found that a majority of the voters is recovering, and no data loss has been accepted since.</summary>
    public required bool IsMajorityLost { get; init; }

    public required bool KnowsLeader { get; init; }

    public required bool IsDiskFull { get; init; }

    /// <summary>Whether the leader's state does not fit on this node's disk, which blocks a node that is to become a member.</summary>
    public required bool LacksSpaceForState { get; init; }

    /// <summary>Whether the leader is sending this node a snapshot, or entries that it lacks.</summary>
    public required bool IsCatchingUp { get; init; }

    /// <summary>The advice for the operator. If there are several problems, it addresses the one that must be dealt with first.</summary>
    public Advice Advice => HasDigestMismatch ? Advice.StartAllNodes : Standing switch
    {
        DirectoryStatus.Member when IsRecovering => IsMajorityLost && !KnowsLeader ? Advice.RestoreMajority : Advice.AwaitLeader,
        DirectoryStatus.Member => IsDiskFull ? Advice.FreeDiskSpace : Advice.None,
        DirectoryStatus.Replaced or DirectoryStatus.Removed when LacksSpaceForState || (IsCatchingUp && IsDiskFull) => Advice.FreeDiskSpace,
        DirectoryStatus.Replaced => Advice.Replace,
        DirectoryStatus.OlderImage or DirectoryStatus.Abandoned or DirectoryStatus.OtherCluster => Advice.ResetAndReplace,
        DirectoryStatus.Removed => Advice.Join,
        _ => throw new InvariantViolationException($"unknown standing {Standing}"),
    };
}
