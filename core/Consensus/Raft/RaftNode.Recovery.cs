using DEngine.Core.Recovery;
using DEngine.Core.Replication;
using DEngine.Core.Witnesses;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>
/// Recovery. A node may lose entries that it has acknowledged, through a power loss under memory-first persistence or through a corrupted log. It must not help
/// to elect a leader that lacks them. So it does not vote, campaign, or count toward commits or leases until it has reached its recovery target, and that
/// target has been committed without it. The target is the end of the leader's log when the leader first heard of the recovery (Y1).
/// </summary>
internal sealed partial class RaftNode
{
    private readonly RecoveryReports _reports = new();
    private readonly RecoveryState _recovery = new();

    /// <summary>Why this node may have lost data that it acknowledged, or none if it has not.</summary>
    public RecoveryReason Recovery => _recovery.Reason;

    public bool IsRecovering => _recovery.IsRecovering;

    /// <summary>
    /// The members that have long been silent and without which no leader can be elected, while this node waits for a leader to restore its log. The list is
    /// empty if there are no such members, or if this node is not waiting.
    /// </summary>
    public IReadOnlyList<NodeId> MissingMembers => FindMissing();

    /// <summary>Whether this node counts toward a quorum: it is not abandoned, and it has either lost nothing or accepted the loss.</summary>
    public bool Counts => _recovery.Counts;

    /// <summary>
    /// The position that a candidate's log must reach to get this node's vote after an accepted data loss, so that no further entries are lost. Only an
    /// operator can give up entries that a running node still holds.
    /// </summary>
    private LogPosition RequiredLast =>
        !_recovery.IsLossAccepted ? LogPosition.Origin
        : _recovery.IsLossAcceptedByOperator ? _reports.LongestOfVoters(Membership)
        : _reports.LongestOfMembers(Membership);

    /// <summary>Whether this node would campaign as soon as it counts toward a quorum.</summary>
    private bool MayLead => MayCampaign && !IsAbandoned && Recovery != RecoveryReason.Superseded;

    /// <summary>Whether a learner's log is longer than every voter's. Only an operator may give up entries that a running node holds (Y3).</summary>
    private bool IsHeldByLearner => _reports.LongestOfMembers(Membership) > _reports.LongestOfVoters(Membership);

    /// <summary>
    /// The recovery id that acknowledgments carry, or 0 if this node counts toward a quorum. It tells the leader which acknowledgments it may count.
    /// </summary>
    private ulong RecoveryIdForAcks => Counts ? 0 : _recovery.Id;

    /// <summary>
    /// Returns the round number for a response. Leases and reads rely on confirmed rounds, so a node that does not count toward a quorum negates the number.
    /// That shows that it has received the round, without confirming it.
    /// </summary>
    private long RoundForResponse(long round) => Counts ? round : -round;

    /// <summary>
    /// Handles an operator's accept-loss command: this node continues with the data that is left, although acknowledged entries may be lost. The longest log
    /// that has been reported to it still wins, except for the log of a node that has long been silent. If such a log is longer than all remaining ones, the
    /// command must name its node, because that node may only be paused or partitioned.
    /// </summary>
    /// <param name="now">The time of the command.</param>
    /// <param name="givenUp">The nodes whose longer logs the operator declares to be permanently lost.</param>
    public LossDecision AcceptLoss(TimeSpan now, params ReadOnlySpan<NodeId> givenUp)
    {
        _state.AdvanceTo(now);
        LossDecision preview = PreviewLoss(Log.Last, givenUp);
        if (preview.Outcome != LossOutcome.Accepted) return preview;
        _reports.GiveUp();
        AcceptLoss(RecoveryStage.LossOrdered);
        return preview;
    }

    /// <summary>Returns the result that an accept-loss command would have if this node's log ended at <paramref name="own"/>.</summary>
    internal LossDecision PreviewLoss(LogPosition own, ReadOnlySpan<NodeId> givenUp)
    {
        if (!IsRecovering || Recovery == RecoveryReason.Superseded) return new LossDecision(LossOutcome.NothingToAccept);
        AddOwnReport();
        if (_reports.FindGivenUp(Membership, givenUp) is { Node.IsNone: false } more)
            return new LossDecision(LossOutcome.WouldGiveUpMore, more.Node, more.Last);
        (NodeId longest, LogPosition last) = _reports.FindLongestKept(Membership);

        // The operator repeats the command on the node that the result names. So a learner or a witness names itself only if it knows of no voter's log.
        bool isOwn = MayLead ? own >= last : longest.IsNone;
        return isOwn ? new LossDecision(LossOutcome.Accepted, Id, own) : new LossDecision(LossOutcome.Accepted, longest, last);
    }

    /// <summary>Handles a message about a peer's recovery or this node's.</summary>
    public void OnRecoveryNotice(NodeId from, in RecoveryNotice notice, TimeSpan now)
    {
        _state.AdvanceTo(now);
        switch (notice.Step)
        {
            case RecoveryStep.Request or RecoveryStep.Over or RecoveryStep.Abandoned:
                RouteResponse(notice.Term, now)?.OnRecoveryNotice(from, notice);
                break;
            case RecoveryStep.Target:
                OnRecoveryTarget(from, notice);
                break;
            case RecoveryStep.Contradiction:
                OnContradiction(from, notice);
                break;
            case RecoveryStep.Witnessed:
                if (Leader.IsNone && notice.Last > Log.Last) _state.Report(new WitnessEvent(WitnessStage.Ahead, from, notice.Last.Index));
                break;
            case RecoveryStep.Report:
                Effects.Outbox.Send(from, Report(RecoveryStep.Answer, notice.Id));
                break;
            case RecoveryStep.Answer:
                // Until the configuration records the members' data directories, a report from any directory is accepted.
                if (Membership.IsInitial || IsKnownAs(from, notice.Sender))
                    _reports.Add(from, unchecked((long)(notice.Id - _recovery.Id)), notice);
                if (IsRecovering) EvaluateReports();
                break;
            default:
                Invariant.Broken($"unknown step {notice.Step}");
                break;
        }
    }

    private void OnRecoveryTarget(NodeId from, in RecoveryNotice notice)
    {
        if (notice.Term != Term || from != Leader || Role != Role.Follower) return;
        if (notice.Id != _recovery.Id && !Counts)
        {
            // The target is for the recovery of an earlier incarnation. That recovery must not be reported as over, so the current one replaces it.
            RequestRecovery();
            return;
        }

        if (Counts)
        {
            // A delayed copy of an old request has made the leader believe that this node is still recovering.
            Effects.Outbox.Send(from, Notice(RecoveryStep.Over, notice.Id, Log.Last));
            return;
        }

        BeginRecoveryUnderLeader();
        _recovery.SetTarget(notice.Last.Index);
        EndRecoveryIfDone();
    }

    /// <summary>Asks the leader for a recovery target. The request is repeated with every heartbeat, because it or its response may be lost.</summary>
    private void RequestRecovery()
    {
        if (Counts) return;
        BeginRecoveryUnderLeader();
        Effects.Outbox.Send(Leader, Notice(RecoveryStep.Request, _recovery.Id, Log.Last) with { Reason = Recovery });
    }

    /// <summary>
    /// On the first contact with a term's leader, discards the previous leader's recovery target and, unless a loss has been accepted, the members' reports.
    /// </summary>
    private void BeginRecoveryUnderLeader()
    {
        if (_recovery.BeginTerm(Term) && !_recovery.IsLossAccepted) _reports.Clear();
    }

    private void EndRecoveryIfDone()
    {
        if (!IsRecovering || Recovery == RecoveryReason.Superseded || !(_recovery.IsLossAccepted ? IsRemainingLogCommitted() : HasReachedTarget())) return;
        EndRecovery(RecoveryStage.Ended);
    }

    private void BeginRecovery(RecoveryReason reason)
    {
        _recovery.Begin(reason, 1 + (_random.NextUInt64() >> 1), Term);
        if (reason != RecoveryReason.Superseded) ReportRecovery(RecoveryStage.Began);
    }

    private void EndRecovery(RecoveryStage stage)
    {
        ReportRecovery(stage);
        if (Role != Role.Leader && !Leader.IsNone && !_recovery.IsLossAccepted)
            Effects.Outbox.Send(Leader, Notice(RecoveryStep.Over, _recovery.Id, Log.Last));
        _recovery.End();
        Effects.Persist.Recovery = RecoveryReason.None;
    }

    private bool HasReachedTarget() => _recovery.HasReachedTarget(Term, Math.Min(AgreedIndex, Math.Min(CommitIndex, DurableIndex)));

    /// <summary>
    /// Whether a leader has committed all entries that survived the accepted loss. A delayed message from the leader before the loss does not prove that
    /// (late-news-after-accepted-loss.scenario).
    /// </summary>
    private bool IsRemainingLogCommitted() =>
        HasSeenCommitInTerm() && DurableIndex >= CommitIndex && new LogPosition(Term, CommitIndex) >= RequiredLast;

    /// <summary>
    /// Whether the leader of this term, which may be this node, is known to have committed an entry of the term. A commit index that the log remembers from
    /// before a restart is not enough: this node must have heard from that leader since it started.
    /// </summary>
    private bool HasSeenCommitInTerm() =>
        Log.TryTermAt(CommitIndex, out long term) && term == Term && (Role == Role.Leader || AgreedIndex >= CommitIndex);

    /// <summary>
    /// Asks all members for the state of their logs, to find out whether any node can be elected. A recovering node does this after each election timeout.
    /// </summary>
    private void RequestRecoveryReports()
    {
        _reports.BeginRequest();
        EvaluateReports();
        foreach (PeerProgress peer in Peers) Effects.Outbox.Send(peer.Id, Report(RecoveryStep.Report, _recovery.Id + (ulong)_reports.RequestNumber));
        ReportMissingMembers();
    }

    private NodeId[] FindMissing()
    {
        if (Recovery == RecoveryReason.Superseded || IsAbandoned || ProtectsLeader()) return [];
        if (!Counts) return _reports.FindMissing(Membership);
        return _recovery.IsLossAccepted ? _reports.FindMissingBeyond(Log.Last, Membership) : [];
    }

    /// <summary>
    /// Reports each change in the set of missing members, including when it becomes empty. It decides nothing, because a silent node may hold the entries that
    /// would be given up (Y3).
    /// </summary>
    private void ReportMissingMembers()
    {
        NodeId[] missing = FindMissing();
        if (_recovery.TryMarkReported(missing))
            _state.Report(new RecoveryEvent(RecoveryStage.MembersMissing, Recovery, Log.Last, LogPosition.Origin, missing));
    }

    private void EvaluateReports()
    {
        // An abandoned node never counts toward a quorum, so it would accept the loss again with every report
        // (tests/scenarios/abandoned-node-accepts-no-loss.scenario).
        if (ProtectsLeader() || IsAbandoned) return;
        AddOwnReport();
        if (Counts)
        {
            if (_recovery is { IsLossAccepted: true, IsLossAcceptedByOperator: false } && IsHeldByLearner) ReportHeldByLearner();
            return;
        }

        // If nothing was ever committed, nothing was lost. That cannot be concluded if the log names no members: the corrupted part may have named them, and a
        // node that responds may have been wiped since.
        if (!Membership.IsInitial && _reports.IsNothingCommitted(Membership) && Recovery != RecoveryReason.Superseded)
        {
            EndRecovery(RecoveryStage.Ended);
            return;
        }

        if (!_reports.IsMajorityLost(Membership)) return;
        if (_recovery.TryMarkReported(RecoveryStage.MajorityLost)) ReportRecovery(RecoveryStage.MajorityLost);

        // A node that is not a voter according to its own log may not know all members (tests/scenarios/outsider-accepts-no-loss-by-itself.scenario).
        bool mayDecide = Recovery != RecoveryReason.Superseded && (MayCampaign || Membership.IsVoter(Id));
        if (!mayDecide || !_reports.IsComplete(Membership)) return;
        if (IsHeldByLearner) ReportHeldByLearner();
        else AcceptLoss(RecoveryStage.LossAccepted);
    }

    private void ReportHeldByLearner()
    {
        if (_recovery.TryMarkReported(RecoveryStage.HeldByLearner))
            _state.Report(new RecoveryEvent(RecoveryStage.HeldByLearner, Recovery, Log.Last, _reports.LongestOfMembers(Membership)));
    }

    private void AcceptLoss(RecoveryStage stage)
    {
        AddOwnReport();
        _recovery.AcceptLoss(isByOperator: stage == RecoveryStage.LossOrdered);
        ReportRecovery(stage);
    }

    private void AddOwnReport() => _reports.Add(Id, _reports.RequestNumber, Report(RecoveryStep.Answer, 0));

    private RecoveryNotice Report(RecoveryStep step, ulong question) => new(Term, step, question, Log.Last, Recovery, ProtectsLeader(), MayLead, Identity);

    private RecoveryNotice Notice(RecoveryStep step, ulong id, LogPosition last) =>
        new(Term, step, id, last, RecoveryReason.None, KnowsLeader: true, MayLead, Identity);

    private void ReportRecovery(RecoveryStage stage)
    {
        // This node's own log counts too, even if that log says that the node is no longer a voter.
        LogPosition required = RequiredLast;
        if (_recovery.IsLossAccepted && Log.Last > required) required = Log.Last;
        _state.Report(new RecoveryEvent(stage, Recovery, Log.Last, required));
    }
}
