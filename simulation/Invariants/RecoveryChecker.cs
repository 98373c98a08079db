using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Exemptions;
using DEngine.Simulation.Oracle;

namespace DEngine.Simulation.Invariants;

/// <summary>
/// Checks what nodes report about their recoveries against what they have actually lost. A node that has lost what it acknowledged must report this, no other
/// node may, and a loss is accepted only when a majority is affected (Y1, Y3).
/// </summary>
internal sealed class RecoveryChecker(SafetyChecker checker, ExemptionTracker exemptions, int nodeCount)
{
    private readonly long[] _acceptedBefore = new long[nodeCount];
    private readonly bool[] _hasLostMajority = new bool[nodeCount];
    private readonly bool[] _hasChangedLog = new bool[nodeCount];
    private long _accepted;

    /// <summary>Checks a node that has just started.</summary>
    /// <param name="position">The node's position.</param>
    /// <param name="node">The node's ID.</param>
    /// <param name="recovery">What the node recovered from its disk.</param>
    /// <param name="hasLostPower">Whether the node's machine has lost power since the node was last intact, other than after a clean shutdown.</param>
    /// <param name="isCorrupted">Whether corruption has destroyed something that cannot be repaired.</param>
    /// <param name="corruptionKind">What the oracle found in the node's directory.</param>
    public void OnStarted(int position, NodeId node, NodeRecovery recovery, bool hasLostPower, bool isCorrupted, PastCorruption corruptionKind)
    {
        _acceptedBefore[position] = _accepted;
        _hasLostMajority[position] = false;
        _hasChangedLog[position] = false;
        CheckClaim(position, node, recovery, hasLostPower, isCorrupted, corruptionKind);
    }

    /// <summary>Checks that any loss which a node reports at startup could really have happened.</summary>
    public void CheckClaim(int position, NodeId node, NodeRecovery recovery, bool hasLostPower, bool isCorrupted, PastCorruption corruptionKind)
    {
        RecoveryReason claimed = recovery.Storage.Recovery;
        bool isDue = checker.DiskOf(position).IsMarkedRecovering;

        // A node that finds neither a record of a clean shutdown nor one of the machine's current boot starts recovering, even if corruption has destroyed that
        // record.
        if (claimed == RecoveryReason.UnsyncedLost && !hasLostPower && !isDue && !corruptionKind.HasFlag(PastCorruption.IncarnationRecord))
            throw new ViolationException($"REC {node} reports that it has lost entries, but its machine has not lost power");
        if (claimed == RecoveryReason.Damaged && !isCorrupted && !isDue && !exemptions.ExemptsCorruptionReport(corruptionKind))
            throw new ViolationException($"REC {node} considers its log corrupted, but has lost nothing that it cannot repair: {recovery.Storage.Damage}");
    }

    /// <summary>
    /// Checks a batch that a node submits to its disk. A node may repair a gap in its log with entries from a peer only if it has neither appended nor
    /// truncated entries since it started, because either may have replaced the entries after the gap (Y5).
    /// </summary>
    public void OnSubmitted(int position, NodeId node, PersistBatch batch)
    {
        if (batch.Fills.Count > 0 && _hasChangedLog[position])
        {
            throw new ViolationException(
                $"REC {node} repairs a gap from {batch.Fills[0].Position} onward, although it has accepted other entries since it started");
        }
        _hasChangedLog[position] |= batch.EntryCount > 0 || batch.TruncateFrom is not null;
    }

    /// <summary>
    /// Checks a recovery event that a node reports. <paramref name="directory"/> is null for a node on a stale copy of its directory, which cannot know what it
    /// lacks (Z4).
    /// </summary>
    public void OnRecovery(int position, NodeId node, NodeIdentity? directory, RaftLog log, RecoveryEvent happened)
    {
        DurableShadow disk = checker.DiskOf(position);
        if (!IsMajorityIntact(log)) Array.Fill(_hasLostMajority, true);
        switch (happened.Stage)
        {
            case RecoveryStage.LossAccepted or RecoveryStage.LossOrdered:
                disk.IsLossAccepted = true;
                CheckLoss(position, node, log, happened);
                exemptions.Losses.OnAccepted(log, isRequestedByAdmin: happened.Stage == RecoveryStage.LossOrdered);
                break;
            case RecoveryStage.Filled:
                if (happened.Last == log.Last && disk.FindMissing(log) is { } missing)
                    throw new ViolationException($"REC {node} considers its log complete again up to {log.Last}, but lacks {missing}, which its disk had");
                disk.OnRecoveryEnded();
                break;
            case RecoveryStage.Ended:
                if (!disk.IsLossAccepted && directory is { } own && checker.IsVoter(own)) CheckEnd(disk, node, log);
                if (disk.IsLossAccepted && log.Last < happened.Required)
                {
                    throw new ViolationException(
                        $"REC {node} considers its recovery complete at {log.Last}, but other nodes have kept everything up to {happened.Required}");
                }
                disk.OnRecoveryEnded();
                break;
            default:
                break;
        }
    }

    private void CheckLoss(int position, NodeId node, RaftLog log, RecoveryEvent happened)
    {
        // Other nodes may have accepted the same loss during this node's incarnation, and may have recovered by now.
        bool isKnown = _accepted++ > _acceptedBefore[position];

        // The other nodes' responses were true when they were sent, during this node's incarnation. Some of those nodes may have recovered by now.
        bool wasDue = isKnown || _hasLostMajority[position];
        if (!wasDue && happened.Stage == RecoveryStage.LossAccepted && IsMajorityIntact(log))
            throw new ViolationException($"REC {node} accepts a loss although a majority of the voters has lost nothing");

        // The node with the longest log should become leader, and if it holds everything that was committed, nothing is lost after all. A node that got the
        // entries back from delayed messages after it responded to the others does not help them.
        if (checker.CommittedCount == 0) return;
        LogPosition last = checker.CommittedAt(checker.CommittedCount);
        int holder = Enumerable.Range(0, nodeCount).FirstOrDefault(i => IsKeptBy(checker.DiskOf(i), last), defaultValue: -1);
        if (holder < 0) return;

        // Entries that were committed without this node after the others responded are not part of its loss.
        if (happened.Stage == RecoveryStage.LossAccepted && LastLost(position) is var lost && lost > happened.Required)
        {
            throw new ViolationException(
                $"REC {node} accepts the loss of the entries after {happened.Required}, although it had {lost} and n{holder + 1} holds everything");
        }
    }

    /// <summary>
    /// Checks that a node that participates again has regained every committed entry that it had, because its acknowledgment may have been counted for that
    /// entry (Y1).
    /// </summary>
    private void CheckEnd(DurableShadow disk, NodeId node, RaftLog log)
    {
        for (long index = log.Base.Index + 1; index <= checker.CommittedCount; index++)
        {
            LogPosition committed = checker.CommittedAt(index);
            if (disk.HasLost(committed) && !log.Contains(committed))
                throw new ViolationException($"REC {node} considers its recovery complete, but lacks {committed}, which is committed and which its disk had");
        }
    }

    private static bool IsKeptBy(DurableShadow disk, LogPosition position) => disk.Holds(position) && !disk.HasRegained(position);

    /// <summary>Returns the last committed entry that a node had on its disk and may have lost.</summary>
    private LogPosition LastLost(int position)
    {
        DurableShadow disk = checker.DiskOf(position);
        for (long index = checker.CommittedCount; index >= 1; index--)
        {
            if (disk.HasLost(checker.CommittedAt(index))) return checker.CommittedAt(index);
        }

        return LogPosition.Origin;
    }

    /// <summary>
    /// Returns true if a majority of the voters have lost nothing. The voters are taken from the log, or are all nodes if no membership is known.
    /// </summary>
    private bool IsMajorityIntact(RaftLog log)
    {
        Membership? members = checker.MembershipIn(log)?.Membership ?? checker.Formed;
        if (members is not null) return Majorities.Agree(members, member => IsIntact((int)member.Id.Value - 1));
        return Enumerable.Range(0, nodeCount).Count(IsIntact) > nodeCount / 2;
    }

    private bool IsIntact(int position) => !checker.DiskOf(position).IsIncomplete;
}
