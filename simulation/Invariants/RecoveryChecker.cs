using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Excuses;
using DEngine.Simulation.Oracle;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Judges what nodes say of their recoveries against what they have really lost: a node that has lost what it acknowledged says so, no other node does, and a
/// loss is accepted only when a majority is hit (Y1, Y3).
/// </summary>
internal sealed class RecoveryChecker(SafetyChecker checker, ExcuseBook excuses, int nodeCount)
{
    private readonly long[] _acceptedBefore = new long[nodeCount];
    private readonly bool[] _hasLostMajority = new bool[nodeCount];
    private readonly bool[] _hasChanged = new bool[nodeCount];
    private long _accepted;

    /// <summary>A node has started.</summary>
    /// <param name="position">Which.</param>
    /// <param name="node">Its id.</param>
    /// <param name="recovery">What it has found.</param>
    /// <param name="hasLostPower">Its machine has lost power since it was last whole, and not only while it was stopped in order.</param>
    /// <param name="isHurt">Damage has taken something that cannot be repaired.</param>
    /// <param name="harm">What the oracle has found in its directory.</param>
    public void OnStarted(int position, NodeId node, NodeRecovery recovery, bool hasLostPower, bool isHurt, PastHarm harm)
    {
        _acceptedBefore[position] = _accepted;
        _hasLostMajority[position] = false;
        _hasChanged[position] = false;
        JudgeClaim(position, node, recovery, hasLostPower, isHurt, harm);
    }

    /// <summary>What a start says that it has lost, it may have lost.</summary>
    public void JudgeClaim(int position, NodeId node, NodeRecovery recovery, bool hasLostPower, bool isHurt, PastHarm harm)
    {
        RecoveryReason claimed = recovery.Storage.Recovery;
        bool isDue = checker.DiskOf(position).SaysRecovering;

        // A start that finds neither a clean stop nor this run of the machine is recovering, also if damage has taken that record.
        if (claimed == RecoveryReason.UnsyncedLost && !hasLostPower && !isDue && !harm.HasFlag(PastHarm.Life))
            throw new ViolationException($"REC {node} takes itself to have lost entries, and its machine has not lost power");
        if (claimed == RecoveryReason.Damaged && !isHurt && !isDue && !excuses.ExcusesClaim(harm))
            throw new ViolationException($"REC {node} takes its log to be damaged, and has lost nothing that it cannot repair: {recovery.Storage.Damage}");
    }

    /// <summary>A node hands a batch to its disk: a gap is not filled any more when something has taken the place of what was behind it (Y5).</summary>
    public void OnSubmitted(int position, NodeId node, PersistBatch batch)
    {
        if (batch.Fills.Count > 0 && _hasChanged[position])
            throw new ViolationException($"REC {node} fills a gap from {batch.Fills[0].Position} on, and has taken in other entries since it started");
        _hasChanged[position] |= batch.EntryCount > 0 || batch.TruncateFrom is not null;
    }

    /// <summary>A node tells of its recovery. One on an older image has no directory here: it cannot know what it lacks (Z4).</summary>
    public void OnRecovery(int position, NodeId node, NodeIdentity? directory, RaftLog log, RecoveryEvent happened)
    {
        DurableShadow disk = checker.DiskOf(position);
        if (!IsMajorityWhole(log)) Array.Fill(_hasLostMajority, true);
        switch (happened.Stage)
        {
            case RecoveryStage.LossAccepted or RecoveryStage.LossOrdered:
                disk.IsLossAccepted = true;
                JudgeLoss(position, node, log, happened);
                excuses.Losses.OnAccepted(log, isOrdered: happened.Stage == RecoveryStage.LossOrdered);
                break;
            case RecoveryStage.Filled:
                if (happened.Last == log.Last && disk.FindMissing(log) is { } missing)
                    throw new ViolationException($"REC {node} takes its log for whole again, up to {log.Last}, and lacks {missing}, which its disk had");
                disk.OnRecoveryEnded();
                break;
            case RecoveryStage.Ended:
                if (!disk.IsLossAccepted && directory is { } own && checker.IsVoter(own)) JudgeEnd(disk, node, log);
                if (disk.IsLossAccepted && log.Last < happened.Required)
                    throw new ViolationException($"REC {node} takes its recovery to be over with {log.Last}, and others have kept everything up to {happened.Required}");
                disk.OnRecoveryEnded();
                break;
            default:
                break;
        }
    }

    private void JudgeLoss(int position, NodeId node, RaftLog log, RecoveryEvent happened)
    {
        // Others have accepted the same loss in the lifetime of this node, and may be whole again by now.
        bool isKnown = _accepted++ > _acceptedBefore[position];

        // What others have answered was true when they did, in this life of the node: some may be whole again by now.
        bool wasDue = isKnown || _hasLostMajority[position];
        if (!wasDue && happened.Stage == RecoveryStage.LossAccepted && IsMajorityWhole(log))
            throw new ViolationException($"REC {node} accepts a loss although a majority of the voters has lost nothing");

        // The node with the longest log is to lead; if it holds everything that was committed, nothing is lost after all. One that has been given it again by
        // late messages since it answered the others does not help them.
        if (checker.CommittedCount == 0) return;
        LogPosition last = checker.CommittedAt(checker.CommittedCount);
        int holder = Enumerable.Range(0, nodeCount).FirstOrDefault(i => IsKeptBy(checker.DiskOf(i), last), defaultValue: -1);
        if (holder < 0) return;

        // What has been committed without this node since the others answered is none of its loss.
        if (happened.Stage == RecoveryStage.LossAccepted && LastLost(position) is var lost && lost > happened.Required)
            throw new ViolationException($"REC {node} accepts the loss of what is behind {happened.Required}, and had {lost}, and n{holder + 1} holds everything");
    }

    /// <summary>A node that takes part again has got back all that is committed of what it had: its word may have been counted for it (Y1).</summary>
    private void JudgeEnd(DurableShadow disk, NodeId node, RaftLog log)
    {
        for (long index = log.Base.Index + 1; index <= checker.CommittedCount; index++)
        {
            LogPosition committed = checker.CommittedAt(index);
            if (disk.HasLost(committed) && !log.Contains(committed))
                throw new ViolationException($"REC {node} takes its recovery to be over, and lacks {committed}, which is committed and its disk had");
        }
    }

    private static bool IsKeptBy(DurableShadow disk, LogPosition position) => disk.Holds(position) && !disk.HasRegained(position);

    /// <summary>The last committed entry that a node has had on its disk and may have lost.</summary>
    private LogPosition LastLost(int position)
    {
        DurableShadow disk = checker.DiskOf(position);
        for (long index = checker.CommittedCount; index >= 1; index--)
        {
            if (disk.HasLost(checker.CommittedAt(index))) return checker.CommittedAt(index);
        }

        return LogPosition.Origin;
    }

    /// <summary>Of the voters as far as a node's log says; all nodes, where it does not say.</summary>
    private bool IsMajorityWhole(RaftLog log)
    {
        Membership? members = checker.MembershipIn(log)?.Membership ?? checker.Formed;
        if (members is not null) return Majorities.Agree(members, member => IsWhole((int)member.Id.Value - 1));
        return Enumerable.Range(0, nodeCount).Count(IsWhole) > nodeCount / 2;
    }

    private bool IsWhole(int position) => !checker.DiskOf(position).IsIncomplete;
}
