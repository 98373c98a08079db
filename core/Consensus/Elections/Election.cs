using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Elections;

/// <summary>
/// A node's election state (paper §5.2): when it campaigns, when it last heard from a leader, and which votes it has been granted. Invariant: it has votes only
/// while it campaigns. It keeps them while it asks for pre-votes for the next term, because the missing votes may only be waiting for a slow disk.
/// </summary>
/// <param name="leaderProtection">How long after contact with a leader this node helps to elect no other (thesis §4.2.3, R3).</param>
internal sealed class Election(TimeSpan leaderProtection)
{
    /// <summary>The number of early pre-vote attempts. One is not enough, because a voter that heard from the leader slightly later denies it.</summary>
    private const int EarlyTries = 3;

    private readonly Dictionary<NodeId, NodeIdentity> _votes = [];
    private readonly HashSet<NodeId> _preVotes = [];
    private TimeSpan? _leaderContact;
    private TimeSpan _boundUntil = TimeSpan.MinValue;
    private int _earlyTriesLeft;
    private TimeSpan _earlyInterval;

    /// <summary>When the election timeout expires.</summary>
    public TimeSpan Deadline { get; private set; }

    /// <summary>
    /// Whether a candidate with a shorter log has asked for this node's vote since the last contact with a leader. If so, this may be the only node that can be
    /// elected.
    /// </summary>
    public bool IsNeeded { get; private set; }

    /// <summary>
    /// Null unless one of the voters in this election, including this node, has accepted a data loss (Y3). Otherwise the highest term in which committed
    /// entries may have been given up although another node still holds them (Y7), or 0 if there are no such entries.
    /// </summary>
    public long? GivenUpTerm { get; private set; }

    /// <summary>Whether this node is campaigning early, or is about to, because it suspects that its leader has failed.</summary>
    public bool IsSuspecting { get; private set; }

    /// <summary>
    /// Whether this node is leaving the next term to another candidate, so that the pre-votes that it has already requested start no election.
    /// </summary>
    public bool HasYielded { get; private set; }

    /// <summary>Whether this node has heard from a leader so recently that it must not help to elect another (R3).</summary>
    public bool HasRecentLeader(TimeSpan now) => IsBound(now) || (_leaderContact is { } contact && now - contact < leaderProtection);

    /// <summary>Whether this node may still be bound by a promise, made to a leader before the last restart, not to vote for another node.</summary>
    public bool IsBound(TimeSpan now) => now < _boundUntil;

    /// <summary>
    /// Called at startup with the time at which the previous incarnation's promise to a leader expires. That incarnation may have had a longer election
    /// timeout.
    /// </summary>
    public void BindUntil(TimeSpan end) => _boundUntil = end;

    /// <summary>Restarts the election timeout, and ends any suspicion of the leader.</summary>
    public void ResetTimer(TimeSpan now, TimeSpan timeout)
    {
        Invariant.Holds(timeout > TimeSpan.Zero, "an election timeout is positive", timeout, now);
        Deadline = now + timeout;
        (IsSuspecting, _earlyTriesLeft) = (false, 0);
    }

    /// <summary>Restarts the election timeout after it has expired. The next one is short if the leader is suspected and early attempts are left.</summary>
    public void OnTimeout(TimeSpan now, TimeSpan timeout)
    {
        (bool isEarly, int triesLeft) = (_earlyTriesLeft > 0, Math.Max(_earlyTriesLeft - 1, 0));
        ResetTimer(now, triesLeft > 0 && _earlyInterval < timeout ? _earlyInterval : timeout);
        (IsSuspecting, _earlyTriesLeft) = (isEarly, triesLeft);
    }

    /// <summary>
    /// Shortens the election timeout because the leader may have failed, but not into the period in which that leader is protected (R3).
    /// <see cref="ResetTimer"/> undoes this.
    /// </summary>
    /// <param name="now">The time of the suspicion.</param>
    /// <param name="delay">The time from the end of the protection to the first attempt.</param>
    /// <param name="interval">The time between attempts.</param>
    public void Suspect(TimeSpan now, TimeSpan delay, TimeSpan interval)
    {
        TimeSpan free = _boundUntil > now ? _boundUntil : now;
        if (_leaderContact + leaderProtection is { } end && end > free) free = end;
        if (free + delay < Deadline) Deadline = free + delay;
        (IsSuspecting, _earlyTriesLeft, _earlyInterval) = (true, EarlyTries, interval);
    }

    /// <summary>Leaves the next term to another candidate, until this node starts a new pre-vote or election.</summary>
    public void Yield() => HasYielded = true;

    /// <summary>Records contact with a leader, which restarts the period in which that leader is protected.</summary>
    public void OnLeaderContact(TimeSpan now)
    {
        Invariant.Holds(_leaderContact is null || now >= _leaderContact, "the monotonic clock never goes backward", now, _leaderContact);
        _leaderContact = now;
        IsNeeded = false;
    }

    /// <summary>Records that a candidate with a shorter log has asked for a pre-vote while there is no leader.</summary>
    public void OnShorterCandidate() => IsNeeded = true;

    /// <summary>Whether this node has campaigned in its current term and has votes, so that it can still win that term.</summary>
    public bool IsOpen => _votes.Count > 0;

    /// <summary>Starts a pre-vote, and discards the pre-votes of earlier attempts.</summary>
    public void BeginPreVote()
    {
        HasYielded = false;
        _preVotes.Clear();
    }

    /// <summary>Counts a pre-vote, and returns whether there are enough to start an election. The rules are those of <see cref="CountVote"/>.</summary>
    public bool CountPreVote(NodeId voter, Membership membership)
    {
        _preVotes.Add(voter);
        return HasEnoughVotes(membership, _preVotes.Contains);
    }

    /// <summary>Starts an election in a new term, and discards the votes of earlier terms.</summary>
    public void Begin(long? givenUpTerm)
    {
        HasYielded = false;
        _votes.Clear();
        GivenUpTerm = givenUpTerm;
    }

    /// <summary>
    /// Counts a vote, and returns whether the election is won. A duplicate counts only once. Winning takes a quorum, or all voters if the election forms a new
    /// cluster: see <see cref="Membership.IsInitial"/>.
    /// </summary>
    public bool CountVote(NodeId voter, NodeIdentity directory, Membership membership, long? givenUpTerm = null)
    {
        Invariant.Holds(!voter.IsNone, "a vote has a voter");
        _votes[voter] = directory;
        if (givenUpTerm is not null) GivenUpTerm = Math.Max(givenUpTerm.Value, GivenUpTerm ?? 0);
        return HasEnoughVotes(membership, _votes.ContainsKey);
    }

    /// <summary>Returns the data directory from which a voter granted its vote, or none if it has not voted.</summary>
    public NodeIdentity DirectoryOf(NodeId voter) => _votes.GetValueOrDefault(voter);

    /// <summary>Ends the election because this node has won. It no longer protects any other leader.</summary>
    public void Win()
    {
        Invariant.Holds(_votes.Count > 0, "a leader was elected");
        _leaderContact = null;
        IsNeeded = false;
        End();
    }

    /// <summary>Ends the campaign, and discards its votes.</summary>
    public void End() => _votes.Clear();

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(Role role, TimeSpan now)
    {
        bool isCampaigning = role is Role.PreCandidate or Role.Candidate;
        Invariant.Holds(isCampaigning || _votes.Count == 0, "only a candidate counts votes", role, _votes.Count);
        Invariant.Holds(role != Role.Leader || _leaderContact is null, "a leader does not follow another leader", role, _leaderContact);
        Invariant.Holds(_leaderContact is null || _leaderContact <= now, "the last contact with a leader is not in the future", _leaderContact, now);
    }

    private static bool HasEnoughVotes(Membership membership, Func<NodeId, bool> hasGranted)
    {
        if (!membership.IsInitial) return membership.IsQuorum(hasGranted);
        foreach (NodeId voter in membership.Voters)
        {
            if (!hasGranted(voter)) return false;
        }

        return true;
    }
}
