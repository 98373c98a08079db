using DEngine.Core.Members;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Raft;

/// <summary>The election timer, which decides when a node that does not lead starts to campaign (paper §5.2).</summary>
internal sealed partial class RaftNode
{
    /// <summary>When <see cref="Tick"/> next has work to do. After a pass, it is in the future (S4). An earlier call does no harm.</summary>
    public TimeSpan NextDeadline => _leadership?.NextDeadline ?? _election.Deadline;

    /// <summary>
    /// Whether this node is the first voter of a new cluster. No leader exists, and all voters must take part (<see cref="Membership.IsInitial"/>),
    /// so this node asks for pre-votes at short intervals until all have started. Its data directory must be new. An older copy may belong to a
    /// cluster that has a leader by now, and that leader needs time to contact this node (tests/scenarios/older-image-of-a-lone-voter.scenario).
    /// </summary>
    private bool IsFounder =>
        Term == 0 && Incarnation.Starts == 1 && Membership.IsInitial && Membership.Voters is [var first, ..] && first == Id && !MayHaveSuccessors;

    /// <summary>
    /// Whether this node is configured as the only voter, with learners. If its data directory was wiped, those learners may be the voters of a
    /// running cluster by now. This node could elect itself immediately, so it waits for a full election timeout to give their leader time to contact
    /// it.
    /// </summary>
    private bool MayHaveSuccessors => IsAlone && Membership.Members.Length > 1;

    /// <summary>Advances the clock, and handles the timers that have expired.</summary>
    public void Tick(TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (_leadership is null)
        {
            _runningSince ??= now;
            if (now >= _election.Deadline) OnElectionTimeout();
        }
        else if (!_leadership.Tick())
        {
            BecomeFollower(Term, NodeId.None);
        }
    }

    /// <summary>Whether this node has stepped down because of a stall, and leaves the next election to the others (E6).</summary>
    internal bool Abstains(TimeSpan now) => Leader.IsNone && now < _backoff.AbstainsUntil;

    /// <summary>
    /// Called when a connection from a peer has closed. If that peer is the leader, this node asks for pre-votes as soon as its promise to that leader has
    /// expired (R3), instead of at a random time. Safety does not depend on the suspicion: it only moves the timer, and the leader's next message moves it
    /// back.
    /// </summary>
    /// <remarks>
    /// All followers of a killed leader suspect it at the same time, so they take turns in the order of their ids. With a heartbeat every 30 ms, two followers
    /// ask 2 and 12 ms after the promise expires, and then every 20 ms. The first 2 ms allow for a voter that heard from the leader a little later.
    /// </remarks>
    internal void Suspect(NodeId peer, TimeSpan now)
    {
        _state.AdvanceTo(now);
        if (Role != Role.Follower || Leader.IsNone || Leader != peer || !MayCampaign) return;
        (int before, int candidates) = (0, 1);
        foreach (NodeId voter in Membership.Voters)
        {
            if (voter == peer || voter == Id || Membership.IsWitness(voter)) continue;
            candidates++;
            if (voter.Value < Id.Value) before++;
        }

        TimeSpan turn = Options.HeartbeatInterval / 3;
        _election.Suspect(now, (turn / 5) + (turn * before), turn * candidates);
    }

    private void OnElectionTimeout()
    {
        _election.OnTimeout(Now, RandomElectionTimeout());

        // A node that campaigns forgets its silent leader in StartPreVote.
        bool cannotCampaign = IsWitness || Membership.WasRemoved(Id) || !Counts || IsReplaced || Log.Last < RequiredLast;
        if (cannotCampaign && !Leader.IsNone) BecomeFollower(Term, NodeId.None);
        if (_election.IsBound(Now)) return;

        // A recovering member asks for the others' logs even if it cannot campaign, because an operator's accept-loss command relies on their responses (Y3).
        bool campaigns = MayCampaign || IsNeeded;
        if (IsRecovering && (campaigns || (IsMember && !Membership.WasRemoved(Id)))) RequestRecoveryReports();
        if (!campaigns || Abstains(Now)) return;
        if (WaitsForMembers)
        {
            ReportWaitingForMembers();
            return;
        }

        if (AwaitsHandshakes) return;

        // A node whose disk hangs would only raise the term again and again, and disrupt a slower candidate.
        if (_state.Disk.HungSince is { } since && (IsStoringVote || Now - since >= Options.ElectionTimeoutMax * 2)) return;
        if (Counts && Log.Last >= RequiredLast) StartPreVote();
    }

    /// <summary>
    /// Called after this node has granted a pre-vote. On slow links or busy machines, the turns of <see cref="Suspect"/> overlap, and two nodes that grant each
    /// other's pre-votes would split the vote. So only the one with the longer log, or else the lower id, continues.
    /// </summary>
    private void YieldIfSuspecting(NodeId candidate, LogPosition last)
    {
        bool goesFirst = Role == Role.PreCandidate && last == Log.Last && Id.Value < candidate.Value;
        if (!_election.IsSuspecting || goesFirst) return;
        _election.Yield();
        ResetElectionTimer();
    }

    private void ResetElectionTimer() => _election.ResetTimer(Now, RandomElectionTimeout());

    private TimeSpan RandomElectionTimeout() => IsFounder ? Options.HeartbeatInterval : _random.Between(Options.ElectionTimeoutMin, Options.ElectionTimeoutMax);
}
