using DEngine.Core.Elections;
using DEngine.Core.Leaders;
using DEngine.Core.Log;
using DEngine.Core.Members;
using DEngine.Core.Output;
using DEngine.Core.Replication;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>Leader election (paper §5.2), with a pre-vote before each election (thesis §9.6).</summary>
internal sealed partial class RaftNode
{
    private readonly Election _election;
    private TimeSpan _preVotingSince;

    /// <summary>
    /// Whether this node must campaign although its own log says that it is a learner. A candidate with a shorter log has asked for its vote, so that candidate
    /// knows it as a voter, and possibly no other node can be elected (tests/scenarios/learner-is-ahead.scenario).
    /// </summary>
    private bool IsNeeded => _election.IsNeeded && Counts && IsMember && !IsWitness;

    /// <summary>
    /// Whether the term or the vote is still being written. Meanwhile the node neither requests nor grants pre-votes, so that no new term overtakes an election
    /// that is only waiting for slow disks (tests/scenarios/election-on-slow-disks.scenario).
    /// </summary>
    private bool IsStoringVote => Tickets.DurableHardState != HardState;

    /// <summary>For diagnostics: whether this node is asking for pre-votes, and the peer has not responded for a long time.</summary>
    public bool IsSilent(NodeId peer, TimeSpan now) =>
        Role == Role.PreCandidate && now - _preVotingSince > Options.ElectionTimeoutMin / 2 && Gate.IsSilent(peer, now - (Options.ElectionTimeoutMin / 2));

    /// <summary>For diagnostics: whether this node is asking for pre-votes, and the peer last responded from an empty data directory.</summary>
    public bool IsWiped(NodeId peer) =>
        Role == Role.PreCandidate && !Membership.IdentityOf(peer).IsNone
        && StampOf(peer) is { Directory.IsNone: false, History.IsFormed: false } reported && !IsKnownAs(peer, reported.Directory);

    public void OnPreVoteRequest(NodeId from, in PreVoteRequest request, TimeSpan now)
    {
        _state.AdvanceTo(now);

        // A pre-vote never changes the term. It changes the election timer only if a suspicion has shortened it (BUGS P5).
        VoteDecision decision = ClassifyVote(from, request.Term, request.LastLog, request.Voter, ProtectsLeader());
        bool granted = decision == VoteDecision.Granted;
        ReportVote(from, request.Term, isPreVote: true, decision);
        bool isShorter = request.LastLog < Log.Last && !ProtectsLeader();
        if (isShorter && request.LastLog >= MembershipPosition && IsAddressed(request.Voter)) _election.OnShorterCandidate();
        Effects.Outbox.Send(from, new PreVoteResponse(granted ? request.Term : Term, granted, request.Candidate) { Clocks = _time.Clocks });
        if (isShorter && IsWitness) RespondToShorterCandidate(from, request.LastLog);
        if (granted) YieldIfSuspecting(from, request.LastLog);
        else NotifyIfNotMember(from, request.Candidate);
    }

    public void OnPreVoteResponse(NodeId from, in PreVoteResponse response, TimeSpan now)
    {
        _state.AdvanceTo(now);
        OnVoterClocks(from, response.Clocks);
        if (!response.Granted)
        {
            if (response.Term > Term) BecomeFollower(response.Term, NodeId.None);
            return;
        }

        if (Role != Role.PreCandidate || response.Term != Term + 1 || !IsResponseToThisDirectory(response.Candidate)) return;
        if (IsOutdated(from)) _state.ReportOutdated(from);
        else if (!_election.HasYielded && _election.CountPreVote(from, Membership)) StartElection(leadershipTransfer: false);
    }

    public void OnVoteRequest(NodeId from, in VoteRequest request, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (request.Term > Term)
        {
            // A live leader (thesis §4.2.3) and its lease (R3) are protected from disruptive candidates, unless that leader has asked for this election.
            if (ProtectsLeader() && !request.LeadershipTransfer) return;
            BecomeFollower(request.Term, NodeId.None);
        }

        // The protection also applies if the term is not new, because this node may have learned it just after confirming the leader's lease. A vote that was
        // already granted can always be repeated.
        bool isLeaderProtected = ProtectsLeader() && !request.LeadershipTransfer && HardState.VotedFor != from;
        VoteDecision decision = ClassifyVote(from, request.Term, request.LastLog, request.Voter, isLeaderProtected);
        ReportVote(from, request.Term, isPreVote: false, decision);
        if (decision != VoteDecision.Granted)
        {
            Effects.Outbox.Send(from, new VoteResponse(Term, Granted: false, request.Candidate, Identity));
            return;
        }

        SetHardState(new HardState(Term, from));
        ResetElectionTimer();
        var vote = new VoteResponse(Term, Granted: true, request.Candidate, Identity, _recovery.GivenUpTerm) { Clocks = _time.Clocks };
        Effects.AfterPersist.Send(from, vote);
    }

    public void OnVoteResponse(NodeId from, in VoteResponse response, TimeSpan now)
    {
        _state.AdvanceTo(now);
        OnVoterClocks(from, response.Clocks);
        if (response.Term > Term)
        {
            BecomeFollower(response.Term, NodeId.None);
            return;
        }

        bool awaitsVotes = Role == Role.Candidate || _election.IsOpen;
        if (!awaitsVotes || response.Term != Term || !response.Granted || !IsResponseToThisDirectory(response.Candidate)) return;
        if (IsOutdated(from)) _state.ReportOutdated(from);
        else if (_election.CountVote(from, response.Voter, Membership, response.GivenUpTerm)) BecomeLeader();
    }

    public void OnStaleTerm(NodeId from, in StaleTerm message, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (message.Term > Term) BecomeFollower(message.Term, NodeId.None);
    }

    /// <summary>Starts an election immediately, because the leader is transferring leadership to this node (thesis §3.10).</summary>
    public void OnTimeoutNow(NodeId from, in TimeoutNow message, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (IsSecondLeader(from, message.Term)) Refuse(from, ImpossibleMessage.SecondLeader, message.Term, Leader.Value);
        else if (message.Term == Term && !IsLeader && MayCampaign && Counts && !Membership.IsInitial) StartElection(leadershipTransfer: true);
    }

    /// <summary>Whether this node leads, or has heard from a leader so recently that no other node may be elected.</summary>
    internal bool ProtectsLeader() => IsLeader || _election.HasRecentLeader(Now);

    /// <summary>Decides on a vote or a pre-vote, without changing anything.</summary>
    /// <param name="candidate">The node that asks. It need not be a voter in this node's configuration, because it may know a newer one (BUGS M5).</param>
    /// <param name="term">The term that the candidate wants to win.</param>
    /// <param name="last">The end of the candidate's log.</param>
    /// <param name="voter">The data directory that the candidate knows this node by.</param>
    /// <param name="isLeaderProtected">Whether a recent leader rules out this election.</param>
    private VoteDecision ClassifyVote(NodeId candidate, long term, LogPosition last, NodeIdentity voter, bool isLeaderProtected)
    {
        if (term < Term) return VoteDecision.StaleTerm;
        if (!Counts) return VoteDecision.NotCounting;
        if (isLeaderProtected) return VoteDecision.LeaderProtected;
        if (last < Log.Last || last < RequiredLast) return VoteDecision.LogOutOfDate;
        if (term > Term && IsStoringVote) return VoteDecision.StoringVote;
        return IsVoteAvailable(candidate, term, voter) ? VoteDecision.Granted : VoteDecision.VoteUnavailable;
    }

    /// <summary>
    /// Whether the request is addressed to this data directory, and the vote in that term is unused or already the candidate's. While a cluster forms, a vote
    /// is never repeated, because the candidate may have been wiped in between. A node that has heard of an existing cluster does not help to form another.
    /// </summary>
    private bool IsVoteAvailable(NodeId candidate, long term, NodeIdentity voter)
    {
        bool isForming = voter.IsNone && !Identity.IsNone;
        if (!IsAddressed(voter) || (isForming && IsExcluded)) return false;
        return term > Term || (HardState.VotedFor == candidate && !isForming) || (HardState.VotedFor.IsNone && Leader.IsNone);
    }

    private void ReportVote(NodeId candidate, long term, bool isPreVote, VoteDecision decision) =>
        _state.Report(new VoteDecided(candidate, term, isPreVote, decision switch
        {
            VoteDecision.Granted => null,
            VoteDecision.StaleTerm => "the candidate's term is stale",
            VoteDecision.NotCounting => "this node does not count toward a quorum, or is recovering",
            VoteDecision.LeaderProtected => "this node is the leader, has recently heard from a leader, or has just started",
            VoteDecision.LogOutOfDate => "the candidate's log is behind",
            VoteDecision.StoringVote => "this node is still writing its term or vote to disk",
            _ => "this node has already voted, or the request was addressed to a different data directory",
        }));

    private void OnVoterClocks(NodeId voter, in VoterClocks clocks)
    {
        if (!IsLeader) _time.OnVoterTime(clocks);
        if (_time.RecordVoterDate(voter, clocks.DateMs)) _leadership?.OnFirstVoterDate();
    }

    private void StartPreVote()
    {
        Role before = Role;
        if (before != Role.PreCandidate) _preVotingSince = Now;
        Role = Role.PreCandidate;
        Leader = NodeId.None;
        _time.OnVotesRequested();
        _election.BeginPreVote();
        ReportIfForming();
        _state.Report(new RoleChange(before, Role.PreCandidate, Term, NodeId.None));
        if (_election.CountPreVote(Id, Membership))
        {
            StartElection(leadershipTransfer: false);
            return;
        }

        foreach (PeerProgress peer in Peers)
        {
            if (!Membership.IsVoter(peer.Id)) continue;
            Gate.OnAsked(peer.Id, Now);
            Effects.Outbox.Send(peer.Id, new PreVoteRequest(Term + 1, Log.Last, Identity, Membership.IdentityOf(peer.Id)));
        }
    }

    private void StartElection(bool leadershipTransfer)
    {
        Role before = Role;
        SetHardState(new HardState(Term + 1, Id));
        Role = Role.Candidate;
        Leader = NodeId.None;
        _time.OnVotesRequested();
        _election.Begin(_recovery.GivenUpTerm);
        ResetElectionTimer();
        _state.Report(new RoleChange(before, Role.Candidate, Term, NodeId.None));

        // The requests wait until the vote and the log are durable. Otherwise a crash could shorten a log that has already won votes, and elect a node that
        // lacks committed entries (E3). The candidate counts its own vote at the same moment, in OnPersisted.
        foreach (PeerProgress peer in Peers)
        {
            if (Membership.IsVoter(peer.Id))
                Effects.AfterPersist.Send(peer.Id, new VoteRequest(Term, Log.Last, leadershipTransfer, Identity, Membership.IdentityOf(peer.Id)));
        }
    }

    private void CountOwnVoteIfDurable()
    {
        if (Role != Role.Candidate || IsStoringVote) return;
        if (_election.CountVote(Id, Identity, Membership)) BecomeLeader();
    }

    private void BecomeLeader()
    {
        Role before = Role;
        Invariant.Holds(before is Role.Candidate or Role.PreCandidate && HardState.VotedFor == Id, "a new leader was a candidate and voted for itself (E1)");
        Invariant.Holds(Tickets.DurableHardState == HardState, "a leader's term is durable (E4, BUGS D20)", Tickets.DurableHardState, HardState);
        Role = Role.Leader;
        Leader = Id;
        _peers = new ProgressTracker(Id, Options);
        UpdatePeers();
        _leadership = new LeaderState(_state, this, _time, _backoff, _peers, Term);
        _state.Report(new RoleChange(before, Role.Leader, Term, Id));

        // The term's first entry forms a new cluster, or starts a new branch of the history if a voter has accepted a data loss (Y3). Otherwise it is a no-op.
        if (Membership.IsInitial) _leadership.Members.Append(CreateFirstConfiguration());
        else if (_election.GivenUpTerm is { } givenUp && Membership.History.IsFormed) _leadership.Members.Append(CreateConfigurationAfterLoss(givenUp));
        else _leadership.AppendNoop();
        _election.Win();
    }
}
