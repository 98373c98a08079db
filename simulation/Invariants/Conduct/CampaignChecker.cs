using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Conduct;

/// <summary>
/// Every campaign and every term has a cause, and every cause has its campaign. So a fault costs the terms that it calls for and no other, however many faults
/// go on at once. Times are those of the node's own clock.
/// </summary>
internal sealed class CampaignChecker(RaftNode raft, RaftOptions options, DiskWait disk, TimeSpan startedAt)
{
    private readonly HashSet<NodeId> _granted = [];
    private readonly HashSet<NodeId> _validlyGranted = [];

    /// <summary>A node that has taken part in a term may have heard its leader just before it went down (R3).</summary>
    private TimeSpan? _leaderHeardAt = raft.Term > 0 ? startedAt : null;
    private TimeSpan _leaderMayBeHeardAt = startedAt;

    /// <summary>When the election timeout last had to begin anew.</summary>
    private TimeSpan _waitsSince = startedAt;

    /// <summary>When it last may have.</summary>
    private TimeSpan _mayWaitSince = startedAt;

    /// <summary>Since then the node has had no reason to let a timeout pass.</summary>
    private bool _mustTimeOut;

    /// <summary>Whether the node leads, or has heard a leader within the shortest election timeout.</summary>
    public bool MustProtect(in Stance stance, TimeSpan now) => stance.Role == Role.Leader || now - _leaderHeardAt < options.ElectionTimeoutMin;

    /// <summary>Whether it may think so: by its first start, or by a frame that is not valid.</summary>
    public bool MayProtect(in Stance stance, TimeSpan now) => stance.Role == Role.Leader || now - _leaderMayBeHeardAt < options.ElectionTimeoutMin;

    public void OnFrame(in Heard heard, in Stance before, TimeSpan now)
    {
        if (heard.IsOfLeader && heard.Term >= before.Term) OnLeaderHeard(heard, before, now);
        else if (heard.Kind == MessageKind.PreVoteResponse && before.Role == Role.PreCandidate) OnPreVote(heard, before);
        else if (heard.Kind == MessageKind.VoteResponse && before.Role == Role.Candidate) OnVote(heard, before);
        else if (heard.Kind == MessageKind.TimeoutNow) OnTimeoutNow(heard, before);
        else if (heard.Kind == MessageKind.VoteRequest) _mayWaitSince = now;
        if (raft.Term == before.Term) return;
        if (raft.Role == Role.Candidate) OnElection(isInvited: heard.Kind == MessageKind.TimeoutNow && heard.Term == before.Term, now);
        else if (!TellsOfTerm(heard, before, now)) throw Dear($"goes from term {before.Term} to {raft.Term} by a {heard.Kind} of {heard.From}, which is no reason");
    }

    /// <summary>It has given its vote, and leaves the candidate the time to win.</summary>
    public void OnVoted(TimeSpan now) => _waitsSince = now;

    /// <summary>It asks for pre-votes.</summary>
    public void OnCampaign(TimeSpan now)
    {
        // The first voter of a new cluster has no leader to wait for.
        if (now - _waitsSince < options.ElectionTimeoutMin && !raft.Membership.IsInitial)
            throw Dear($"campaigns {(now - _waitsSince).TotalMilliseconds} ms after its start, a leader's frame, a vote or its last campaign");
        if (disk.HasHung(options.ElectionTimeoutMax * 2, now)) throw Dear("campaigns on a disk that hangs");
        BeginCampaign(now);
    }

    public void OnPass(in Stance before, TimeSpan now)
    {
        if (raft.Term != before.Term) OnElection(isInvited: false, now);
        if (raft.IsLeader)
        {
            _leaderHeardAt = null;
            return;
        }

        if (raft.NextDeadline - now > options.ElectionTimeoutMax) throw Slow($"waits {(raft.NextDeadline - now).TotalMilliseconds} ms for a leader");
        if (raft.Role == Role.Candidate && !disk.IsWriting && IsQuorum(_validlyGranted) && !raft.Membership.IsInitial)
            throw Slow($"has the votes of a quorum in term {raft.Term}, and does not lead");
        if (raft.Leader.IsNone) return;
        bool followsOnly = raft.LacksData || raft.Membership.IsWitness(raft.Id) || raft.Membership.WasRemoved(raft.Id);
        _mustTimeOut &= followsOnly || (IsFitVoter && !disk.HasWaited(options.ElectionTimeoutMax * 2, now));
        if (_mustTimeOut && now - _mayWaitSince >= options.ElectionTimeoutMax)
            throw Slow($"has not heard {raft.Leader} for {(now - _mayWaitSince).TotalMilliseconds} ms, and still takes it for its leader");
    }

    private bool IsFitVoter =>
        raft is { IsMember: true, IsRecovering: false, IsWitness: false, Membership.IsInitial: false } && raft.Membership.IsVoter(raft.Id);

    private void OnLeaderHeard(in Heard heard, in Stance before, TimeSpan now)
    {
        _leaderMayBeHeardAt = _mayWaitSince = now;
        if (!heard.IsValid || (heard.Term == before.Term && !before.Leader.IsNone && before.Leader != heard.From)) return;
        _leaderHeardAt = _waitsSince = now;
        _mustTimeOut = true;
        if (raft.Role != Role.Follower || raft.Leader != heard.From || raft.Term != heard.Term)
            throw Slow($"has a {heard.Kind} of {heard.From}, which leads term {heard.Term}, and does not follow it");
    }

    private void OnPreVote(in Heard heard, in Stance before)
    {
        PreVoteResponse answer = heard.As<PreVoteResponse>();
        if (!answer.Granted || answer.Term != before.Term + 1 || answer.Candidate != raft.Identity) return;
        Count(heard);
        if (heard.IsValid && raft.Term == before.Term && IsQuorum(_validlyGranted) && !raft.Membership.IsInitial)
            throw Slow($"has the pre-votes of a quorum for term {answer.Term}, and does not ask for votes");
    }

    private void OnVote(in Heard heard, in Stance before)
    {
        VoteResponse answer = heard.As<VoteResponse>();
        if (answer.Granted && answer.Term == before.Term && answer.Candidate == raft.Identity) Count(heard);
    }

    private void OnTimeoutNow(in Heard heard, in Stance before)
    {
        if (heard.IsValid && heard.Term == before.Term && heard.From == before.Leader && IsFitVoter && raft.Role != Role.Candidate)
            throw Slow($"is told by its leader {heard.From} to take over, and does not");
    }

    private void OnElection(bool isInvited, TimeSpan now)
    {
        if (!isInvited && !IsQuorum(_granted)) throw Dear($"begins term {raft.Term} without the pre-votes of a quorum, and no leader has asked for that");
        BeginCampaign(now);
    }

    /// <summary>A pre-vote is about a term that has not begun, and a candidate that no leader has invited does not disturb one that is heard.</summary>
    private bool TellsOfTerm(in Heard heard, in Stance before, TimeSpan now) => heard.Term == raft.Term && heard.Kind switch
    {
        MessageKind.PreVoteRequest => false,
        MessageKind.PreVoteResponse => !heard.As<PreVoteResponse>().Granted,
        MessageKind.VoteRequest => heard.As<VoteRequest>().LeadershipTransfer || !MustProtect(before, now),
        _ => true,
    };

    private void BeginCampaign(TimeSpan now)
    {
        _waitsSince = now;
        _granted.Clear();
        _validlyGranted.Clear();
    }

    private void Count(in Heard heard)
    {
        _granted.Add(heard.From);
        if (heard.IsValid) _validlyGranted.Add(heard.From);
    }

    private bool IsQuorum(HashSet<NodeId> others) => Majorities.Agree(raft.Membership, member => member.Id == raft.Id || others.Contains(member.Id));

    private ViolationException Dear(string what) => new($"TERM {raft.Id} {what}");

    private ViolationException Slow(string what) => new($"WAIT {raft.Id} {what}");
}
