using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Simulation.Trials.RaftParts.RaftRule;

namespace DEngine.Simulation.Trials.BareRaft;

/// <summary>Which input changes role and term, which candidate gets a vote, and when a node campaigns: each if and only if it is due.</summary>
internal sealed class ElectionRules(RaftBench bench, StandingRules standing) : RaftRules(bench)
{
    private readonly TimeSpan _boundUntil = bench.Start.At + (bench.Start.Term > 0 && !bench.Raft.IsAlone ? bench.Start.ProtectedBefore : TimeSpan.Zero);
    private readonly HashSet<NodeId> _votes = [];
    private TimeSpan? _leaderHeardAt = bench.Start.Term > 0 ? bench.Start.At : null;
    private (Role Role, long Term, NodeId Leader, TimeSpan Deadline, LogPosition Last, Membership Members) _before;
    private (Role Role, long Term) _due = (Role.Follower, bench.Start.Term);
    private bool? _grants;
    private bool _isTimeout;
    private bool _wantsToLead;
    private bool _asksAround;
    private bool _isNeeded;
    private bool _isFormingTold;
    private long? _ownLoss;
    private long? _votersLoss;

    public bool ProtectsLeader => Raft.IsLeader || Now < _boundUntil || Now < _leaderHeardAt + Options.ElectionTimeoutMin;

    public override void Foresee()
    {
        _before = (Raft.Role, Raft.Term, Raft.Leader, Raft.IsLeader ? default : Raft.NextDeadline, Raft.Log.Last, Members);
        (_due, _grants, _isTimeout) = ((Raft.Role, Raft.Term), null, false);
        switch (Input)
        {
            case PreVoteRequest request:
                _grants = !ProtectsLeader && Deserves(request.Term, request.LastLog, request.Voter);
                LogPosition members = Raft.MembershipIndex > Raft.Log.Base.Index ? Raft.Log[Raft.MembershipIndex].Position : Raft.Log.Base;
                _isNeeded |= !ProtectsLeader && IsMeant(request.Voter) && members <= request.LastLog && request.LastLog < Raft.Log.Last;
                break;
            case VoteRequest request:
                bool disturbs = ProtectsLeader && !request.LeadershipTransfer;
                if (disturbs && request.Term > Raft.Term) break;
                _grants = (!disturbs || Raft.HardState.VotedFor == From) && Deserves(request.Term, request.LastLog, request.Voter);
                Adopt(request.Term);
                break;
            case PreVoteResponse { Granted: true } grant:
                if (Raft.Role == Role.PreCandidate && grant.Term == Raft.Term + 1 && grant.Candidate == Raft.Identity && Wins(From)) Campaign();
                break;
            case VoteResponse { Granted: true } grant when grant.Term == Raft.Term:
                if (Raft.Role != Role.Candidate || grant.Candidate != Raft.Identity) break;
                if (_votersLoss is null || grant.GivenUpTerm > _votersLoss) _votersLoss = grant.GivenUpTerm;
                if (Wins(From)) _due.Role = Role.Leader;
                break;
            case TimeoutNow order:
                if (order.Term == Raft.Term && !Bench.IsSecondLeader(order.Term) && Raft.Counts && !Members.IsInitial && standing.MayCampaign) Campaign();
                break;
            case RaftCall.Tick when !Raft.IsLeader && Now >= _before.Deadline:
                _isTimeout = true;
                _wantsToLead = Now >= _boundUntil && (standing.MayCampaign || (_isNeeded && Raft.Counts && Raft.IsMember && !Raft.IsWitness));
                _asksAround = Now >= _boundUntil && Raft.IsRecovering && (_wantsToLead || (Raft.IsMember && !Members.WasRemoved(Raft.Id)));
                break;
            default:
                Adopt(TermOfInput());
                bool isBarred = Input is PassEnd && (Raft.IsWitness || standing.IsOfOtherCluster);
                if (Bench.IsOfLeader || standing.Supersedes || isBarred) _due.Role = Role.Follower;
                break;
        }
    }

    public override void Judge()
    {
        NoteLoss();
        if (Bench.IsOfLeader) (_leaderHeardAt, _isNeeded) = (Now, false);
        if (Input is RaftCall.Persist && _before.Role == Role.Candidate && Bench.Durable == Raft.HardState && Wins(Raft.Id)) _due.Role = Role.Leader;
        if (_isTimeout) JudgeTimeout();

        // The rules of a leader's timers say when it steps down by itself.
        if (_before.Role == Role.Leader && Input is RaftCall.Tick or PassEnd && _due.Role == Role.Leader && !Raft.IsLeader) _due.Role = Role.Follower;
        Same((Raft.Role, Raft.Term), _due, "TERM: role and term change just when there is a cause");
        if (Raft.IsLeader && _before.Role != Role.Leader) JudgeVictory();
        Same(Raft.ProtectsLeader(), ProtectsLeader, "LEASE: a leader is protected for an election timeout, also over a restart");
        bool? granted = Bench.Said<PreVoteResponse>()?.Granted ?? Bench.Said<VoteResponse>()?.Granted;
        Same(granted, _grants, "TERM: a vote goes to a candidate that means this directory, is not behind, and disturbs no leader");
        if (!Raft.IsLeader) JudgeTimer();
    }

    private long TermOfInput() => Input switch
    {
        Append append when Bench.IsOfLeader => append.Request.Term,
        Heartbeat m => m.Term,
        PreVoteResponse m => m.Term,
        VoteResponse m => m.Term,
        StaleTerm m => m.Term,
        AppendAccepted m => m.Term,
        AppendRejected m => m.Term,
        HeartbeatResponse m => m.Term,
        RecoveryNotice { Step: not RecoveryStep.Target } m => m.Term,
        _ => 0,
    };

    private void Adopt(long term)
    {
        if (term > Raft.Term) _due = (Role.Follower, term);
    }

    private bool IsMeant(NodeIdentity voter) => voter == Raft.Identity || (voter.IsNone && Members.IdentityOf(Raft.Id).IsNone);

    private bool Deserves(long term, LogPosition last, NodeIdentity voter)
    {
        if (!Raft.Counts || term < Raft.Term || last < Raft.Log.Last || !IsMeant(voter)) return false;
        bool isFree = term > Raft.Term || (Raft.HardState.VotedFor.IsNone && Raft.Leader.IsNone);
        bool formsCluster = voter != Raft.Identity;
        return formsCluster ? isFree && !standing.IsExcluded : isFree || Raft.HardState.VotedFor == From;
    }

    /// <summary>Counts a vote by the members before the input: a new leader may have named others.</summary>
    private bool Wins(NodeId voter)
    {
        _votes.Add(voter);
        return _before.Members.IsInitial ? _votes.IsSupersetOf(_before.Members.Voters.ToArray()) : _before.Members.IsQuorum(_votes.Contains);
    }

    private void Campaign()
    {
        (_due, _votersLoss) = ((Role.Candidate, _before.Term + 1), _ownLoss);
        _votes.Clear();
    }

    private void NoteLoss()
    {
        foreach (NodeEvent told in Raft.Effects.Events)
        {
            if (told is RecoveryEvent { Stage: RecoveryStage.LossOrdered }) _ownLoss = Bench.Start.Term;
            else if (told is RecoveryEvent { Stage: RecoveryStage.LossAccepted }) _ownLoss ??= 0;
        }

        if (!Raft.IsRecovering) _ownLoss = null;
    }

    private void JudgeTimeout()
    {
        bool campaigns = _wantsToLead && Raft.Counts && !(Now >= Bench.WritingSince + (Options.ElectionTimeoutMax * 2));
        if (campaigns)
        {
            _due.Role = Role.PreCandidate;
            _votes.Clear();
            if (Wins(Raft.Id)) Campaign();
        }

        bool forgetsLeader = campaigns || Raft.IsWitness || Members.WasRemoved(Raft.Id);
        bool reportsForming = campaigns && Members.IsInitial && !Raft.IsAlone && Now >= Bench.Start.At + (Options.ElectionTimeoutMax * 5);
        Same(Raft.Leader, forgetsLeader ? NodeId.None : _before.Leader, "TERM: a silent leader is forgotten by a candidate, a witness or a removed node");
        Same(Bench.HasSaid(RecoveryStep.Report), _asksAround && !Raft.Peers.IsEmpty, "REC: a recovering member without a leader asks the others");
        Same(Bench.HasTold(MembershipStage.Forming), reportsForming && !_isFormingTold, "TOLD: a cluster that is slow to form is reported once");
        _isFormingTold |= reportsForming;
    }

    private void JudgeVictory()
    {
        (_leaderHeardAt, _isNeeded) = (null, false);
        Membership before = _before.Members;
        bool branches = _votersLoss is not null && before.History.IsFormed;
        EntryKind kind = branches || before.IsInitial ? EntryKind.Membership : EntryKind.Noop;
        Same(Raft.Log[Raft.Log.LastIndex].Kind, kind, "REC: a leader begins with the members if it forms a cluster, or if a voter has accepted a loss");
        if (before.IsInitial) Same(Members.IdentityOf(Raft.Id), Raft.Identity, "IDN: the first members name their leader's directory");
        if (!branches) return;
        long term = Math.Min(_votersLoss!.Value, Raft.Term - 1);
        Holds(Members.History.Branch != before.History.Branch, "REC: an accepted loss begins a branch of the history");
        Same(Members.Losses, term > 0 ? before.Losses.With(new AcceptedLoss(term, _before.Last)) : before.Losses, "REC: the members name what was given up");
    }

    private void JudgeTimer()
    {
        bool restarts = Input is RaftCall.Start || _isTimeout || Bench.IsOfLeader || (Input is VoteRequest && _grants == true)
            || Raft.Role != _before.Role || (Raft.Role == Role.Candidate && Raft.Term != _before.Term);
        TimeSpan wait = Raft.NextDeadline - Now;
        bool isFirstStart = Raft.Term == 0 && Raft.Incarnation.Starts == 1 && Members.IsInitial;
        if (!restarts)
        {
            Same(Raft.NextDeadline, _before.Deadline, "TERM: only a leader, a vote and a new role put a campaign off");
        }
        else if (isFirstStart && Members.Voters[0] == Raft.Id && (Members.Voters.Length > 1 || Members.Members.Length == 1))
        {
            Same(wait, Options.HeartbeatInterval, "WAIT: the first voter of a new cluster asks at short intervals");
        }
        else
        {
            Holds(wait >= Options.ElectionTimeoutMin && wait <= Options.ElectionTimeoutMax, "TERM: a node waits an election timeout before it campaigns");
        }
    }
}
