using DEngine.Core.Members;
using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Elections;

/// <summary>
/// A node's election state (paper §5.2): when it campaigns, when it last heard from a leader, and the votes it was granted.
/// Invariant: it has votes only while it campaigns. They stay while it asks for pre-votes for the next term, for the missing ones may wait for a slow disk.
/// </summary>
/// <param name="leaderProtection">How long no other node may be elected after a leader has been heard from (thesis §4.2.3, R3).</param>
internal sealed class Election(TimeSpan leaderProtection)
{
    /// <summary>An early pre-vote is refused by a voter that heard the leader a little later, so it is tried this often.</summary>
    private const int EarlyTries = 3;

    private readonly Dictionary<NodeId, NodeIdentity> _votes = [];
    private readonly HashSet<NodeId> _preVotes = [];
    private TimeSpan? _leaderContact;
    private TimeSpan _boundUntil = TimeSpan.MinValue;
    private int _earlyTriesLeft;
    private TimeSpan _earlyInterval;

    /// <summary>When the election timeout ends.</summary>
    public TimeSpan Deadline { get; private set; }

    /// <summary>
    /// Since a leader was last heard, a node that holds less has asked for this one's vote: it may be that no other node can be elected.
    /// </summary>
    public bool IsNeeded { get; private set; }

    /// <summary>
    /// Null, or a node that has voted has accepted a loss (Y3), this one included. Committed entries of this term and before may be given up that another node
    /// holds (Y7); 0: there are none.
    /// </summary>
    public long? GivenUpTerm { get; private set; }

    /// <summary>The node campaigns early, or is about to, because it suspects its leader.</summary>
    public bool IsSuspecting { get; private set; }

    /// <summary>The node leaves the next term to another one: pre-votes that it has asked for start no election.</summary>
    public bool HasGivenWay { get; private set; }

    /// <summary>Whether a leader was heard from so recently that no other node may be elected (R3).</summary>
    public bool HasRecentLeader(TimeSpan now) => IsBound(now) || (_leaderContact is { } contact && now - contact < leaderProtection);

    /// <summary>Whether the node may still have promised a leader, before it was started, to vote for no other one.</summary>
    public bool IsBound(TimeSpan now) => now < _boundUntil;

    /// <summary>The node has been started, and protected leaders for longer before.</summary>
    public void BindUntil(TimeSpan end) => _boundUntil = end;

    /// <summary>The election timeout begins anew.</summary>
    public void ResetTimer(TimeSpan now, TimeSpan timeout)
    {
        Invariant.Holds(timeout > TimeSpan.Zero, "an election timeout takes time", timeout, now);
        Deadline = now + timeout;
        (IsSuspecting, _earlyTriesLeft) = (false, 0);
    }

    /// <summary>The election timeout has ended. The next one is short while the leader is suspected.</summary>
    public void OnTimeout(TimeSpan now, TimeSpan timeout)
    {
        (bool isEarly, int triesLeft) = (_earlyTriesLeft > 0, Math.Max(_earlyTriesLeft - 1, 0));
        ResetTimer(now, triesLeft > 0 && _earlyInterval < timeout ? _earlyInterval : timeout);
        (IsSuspecting, _earlyTriesLeft) = (isEarly, triesLeft);
    }

    /// <summary>The leader may be gone: the timeout ends sooner, but not while that leader is protected (R3). <see cref="ResetTimer"/> undoes this.</summary>
    /// <param name="now">The instant of the suspicion.</param>
    /// <param name="delay">From the end of the protection to the first try.</param>
    /// <param name="interval">Between tries.</param>
    public void Suspect(TimeSpan now, TimeSpan delay, TimeSpan interval)
    {
        TimeSpan free = _boundUntil > now ? _boundUntil : now;
        if (_leaderContact + leaderProtection is { } end && end > free) free = end;
        if (free + delay < Deadline) Deadline = free + delay;
        (IsSuspecting, _earlyTriesLeft, _earlyInterval) = (true, EarlyTries, interval);
    }

    /// <summary>Holds until the node campaigns again.</summary>
    public void GiveWay() => HasGivenWay = true;

    /// <summary>A leader has been heard from.</summary>
    public void OnLeaderContact(TimeSpan now)
    {
        Invariant.Holds(_leaderContact is null || now >= _leaderContact, "the monotonic clock does not go back", now, _leaderContact);
        _leaderContact = now;
        IsNeeded = false;
    }

    /// <summary>A node that holds less has asked for a vote, and there is no leader.</summary>
    public void OnShorterCandidate() => IsNeeded = true;

    /// <summary>The node has voted for itself in its term, and can still win it.</summary>
    public bool IsOpen => _votes.Count > 0;

    /// <summary>The node asks for pre-votes: those of before do not count.</summary>
    public void BeginPreVote()
    {
        HasGivenWay = false;
        _preVotes.Clear();
    }

    /// <summary>Counts a pre-vote, as <see cref="Count"/> does a vote.</summary>
    public bool CountPreVote(NodeId voter, Membership membership)
    {
        _preVotes.Add(voter);
        return Suffices(membership, _preVotes.Contains);
    }

    /// <summary>The node campaigns in a new term: votes of before do not count.</summary>
    public void Begin(long? givenUpTerm)
    {
        HasGivenWay = false;
        _votes.Clear();
        GivenUpTerm = givenUpTerm;
    }

    /// <summary>
    /// Counts a vote, however often it arrives once; true when a quorum has granted. A cluster is formed by all its voters, see
    /// <see cref="Membership.IsInitial"/>.
    /// </summary>
    public bool Count(NodeId voter, NodeIdentity directory, Membership membership, long? givenUpTerm = null)
    {
        Invariant.Holds(!voter.IsNone, "a vote has a voter");
        _votes[voter] = directory;
        if (givenUpTerm is not null) GivenUpTerm = Math.Max(givenUpTerm.Value, GivenUpTerm ?? 0);
        return Suffices(membership, _votes.ContainsKey);
    }

    /// <summary>The directory that a voter has voted on; none: it has not voted.</summary>
    public NodeIdentity DirectoryOf(NodeId voter) => _votes.GetValueOrDefault(voter);

    /// <summary>The node leads: it protects no other leader any more.</summary>
    public void Win()
    {
        Invariant.Holds(_votes.Count > 0, "a leader was elected");
        _leaderContact = null;
        IsNeeded = false;
        End();
    }

    /// <summary>The node campaigns no more.</summary>
    public void End() => _votes.Clear();

    /// <summary>Called at the end of every pass.</summary>
    public void CheckInvariants(Role role, TimeSpan now)
    {
        bool isCampaigning = role is Role.PreCandidate or Role.Candidate;
        Invariant.Holds(isCampaigning || _votes.Count == 0, "only a candidate counts votes", role, _votes.Count);
        Invariant.Holds(role != Role.Leader || _leaderContact is null, "a leader follows no other", role, _leaderContact);
        Invariant.Holds(_leaderContact is null || _leaderContact <= now, "a leader was heard from in the past", _leaderContact, now);
    }

    private static bool Suffices(Membership membership, Func<NodeId, bool> hasGranted)
    {
        if (!membership.IsInitial) return membership.IsQuorum(hasGranted);
        foreach (NodeId voter in membership.Voters)
        {
            if (!hasGranted(voter)) return false;
        }

        return true;
    }
}
