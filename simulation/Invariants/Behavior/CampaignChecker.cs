using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;

namespace DEngine.Simulation.Invariants.Behavior;

/// <summary>
/// Checks that every new term has a cause, and that a voter does not wait forever for a silent leader. A pre-vote does not increase the term, so a node may
/// request one at any time.
/// </summary>
internal sealed class CampaignChecker(RaftNode raft, RaftOptions options, DiskWait disk, TimeSpan startedAt)
{
    private readonly HashSet<NodeId> _granted = [];

    /// <summary>
    /// When the node last heard from a leader. It starts as the startup time if the node has taken part in a term, because the node may have heard from its
    /// leader just before it went down (R3).
    /// </summary>
    private TimeSpan? _leaderContactAt = raft.Term > 0 ? startedAt : null;
    private TimeSpan _possibleLeaderContactAt = startedAt;

    /// <summary>The last time at which the election timeout may have been restarted.</summary>
    private TimeSpan _mayWaitSince = startedAt;

    /// <summary>Whether the node has had no reason to ignore an expired timeout since it last heard from its leader.</summary>
    private bool _mustTimeOut;

    /// <summary>
    /// Whether the node has yielded to another candidate. A follower that suspects its leader yields and restarts its timeout, at most once for each period of
    /// silence.
    /// </summary>
    private bool _hasYielded;

    private bool IsFitVoter =>
        raft is { IsMember: true, IsRecovering: false, IsWitness: false, Membership.IsInitial: false } && raft.Membership.IsVoter(raft.Id);

    /// <summary>Returns true if the node is the leader, or has heard from a leader within the minimum election timeout.</summary>
    public bool MustProtectLeader(in RoleState roleState, TimeSpan now) => roleState.Role == Role.Leader || now - _leaderContactAt < options.ElectionTimeoutMin;

    /// <summary>
    /// Returns true if the node may believe that it has to protect a leader.
    /// Unlike <see cref="MustProtectLeader"/>, this also counts its first startup and invalid frames.
    /// </summary>
    public bool MayProtectLeader(in RoleState roleState, TimeSpan now) =>
        roleState.Role == Role.Leader || now - _possibleLeaderContactAt < options.ElectionTimeoutMin;

    public void OnFrame(in ReceivedFrame received, in RoleState before, TimeSpan now)
    {
        if (received.IsLeaderMessage && received.Term >= before.Term) OnLeaderContact(received, before, now);
        else if (received.Kind == MessageKind.PreVoteResponse) OnPreVote(received, before);
        else if (received.Kind == MessageKind.VoteRequest) _mayWaitSince = now;
        else if (received.Kind == MessageKind.PreVoteRequest && !_hasYielded && !MustProtectLeader(before, now)) (_mayWaitSince, _hasYielded) = (now, true);
        if (raft.Term == before.Term) return;
        if (raft.Role == Role.Candidate) OnElection(isInvited: received.Kind == MessageKind.TimeoutNow && received.Term == before.Term);
        else if (!JustifiesTerm(received, before, now))
            throw TermViolation($"goes from term {before.Term} to {raft.Term} on a {received.Kind} from {received.From}, which does not justify that");
        _granted.Clear();
    }

    public void OnPass(in RoleState before, TimeSpan now)
    {
        if (raft.Term != before.Term)
        {
            OnElection(isInvited: false);
            _granted.Clear();
        }

        if (raft.IsLeader)
        {
            _leaderContactAt = null;
            return;
        }

        TimeSpan bound = Bounds.ForTimeout(options);
        if (raft.NextDeadline - now > bound) throw WaitViolation($"waits {(raft.NextDeadline - now).TotalMilliseconds} ms for a leader");
        if (raft.Leader.IsNone) return;
        bool followsOnly = raft.LacksData || raft.Membership.IsWitness(raft.Id) || raft.Membership.WasRemoved(raft.Id);
        _mustTimeOut &= followsOnly || (IsFitVoter && !disk.HasWaited(Bounds.MinWaitBeforeGivingUp(options), now));
        if (_mustTimeOut && now - _mayWaitSince > bound)
            throw WaitViolation($"has not heard from {raft.Leader} for {(now - _mayWaitSince).TotalMilliseconds} ms, but still considers it the leader");
    }

    private void OnLeaderContact(in ReceivedFrame received, in RoleState before, TimeSpan now)
    {
        _possibleLeaderContactAt = _mayWaitSince = now;
        _hasYielded = false;
        if (!received.IsValid || (received.Term == before.Term && !before.Leader.IsNone && before.Leader != received.From)) return;
        _leaderContactAt = now;
        _mustTimeOut = true;
        if (raft.Role != Role.Follower || raft.Leader != received.From || raft.Term != received.Term)
            throw WaitViolation($"receives a {received.Kind} from {received.From}, which leads term {received.Term}, but does not follow it");
    }

    private void OnPreVote(in ReceivedFrame received, in RoleState before)
    {
        PreVoteResponse response = received.As<PreVoteResponse>();
        if (response.Granted && response.Term == before.Term + 1 && response.Candidate == raft.Identity) _granted.Add(received.From);
    }

    private void OnElection(bool isInvited)
    {
        if (!isInvited && !Majorities.Agree(raft.Membership, member => member.Id == raft.Id || _granted.Contains(member.Id)))
            throw TermViolation($"begins term {raft.Term} without the pre-votes of a quorum, although no leader has asked it to");
    }

    /// <summary>
    /// Returns true if a message justifies the node's new term. A pre-vote is about a term that has not begun, and a candidate that no leader has invited must
    /// not disturb a leader that the node still hears from.
    /// </summary>
    private bool JustifiesTerm(in ReceivedFrame received, in RoleState before, TimeSpan now) => received.Term == raft.Term && received.Kind switch
    {
        MessageKind.PreVoteRequest => false,
        MessageKind.PreVoteResponse => !received.As<PreVoteResponse>().Granted,
        MessageKind.VoteRequest => received.As<VoteRequest>().LeadershipTransfer || !MustProtectLeader(before, now),
        _ => true,
    };

    private ViolationException TermViolation(string what) => new($"TERM {raft.Id} {what}");

    private ViolationException WaitViolation(string what) => new($"WAIT {raft.Id} {what}");
}
