using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Behavior;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>Election timeouts are 100 to 200 ms.</summary>
public sealed class ElectionBehaviorTests
{
    private static readonly LogPosition First = new(1, 1);

    private readonly Stage _stage = new();
    private readonly DiskWait _disk = new();

    private TimeSpan Now => _stage[2].Now;

    private RoleState Follower => RoleState.Of(_stage.Raft(2));

    [Fact]
    public void A_follower_may_not_wait_for_a_silent_leader_for_ever()
    {
        CampaignChecker checker = Campaigns();
        checker.OnFrame(_stage.From(1, new Heartbeat(1, 0, 1)), Follower, Now);
        checker.OnPass(Follower, Now + Ms(400));
        AssertViolation("WAIT", "still considers it the leader", () => checker.OnPass(Follower, Now + Ms(1000)));
    }

    [Fact]
    public void A_new_term_needs_a_cause()
    {
        RoleState before = Follower with { Term = 0 };
        Campaigns().OnFrame(_stage.From(3, new StaleTerm(1)), before, Now);
        AssertViolation("TERM", "which does not justify that", () => Campaigns().OnFrame(_stage.From(3, new PreVoteRequest(1, First)), before, Now));
        AssertViolation("TERM", "without the pre-votes", () => Campaigns().OnPass(before, Now));
    }

    [Fact]
    public void A_higher_term_is_adopted()
    {
        var checker = new FollowerChecker(_stage.Raft(2), Campaigns());
        checker.BeforeFrame();
        checker.OnFrame(_stage.From(3, new StaleTerm(1)), Follower, isRejected: false, Now);
        AssertViolation("TERM", "stays in 1", () => checker.OnFrame(_stage.From(3, new StaleTerm(2)), Follower, isRejected: false, Now));
    }

    [Fact]
    public void A_vote_is_rejected_only_for_a_reason_and_is_not_granted_while_a_leader_is_active()
    {
        CampaignChecker campaigns = Campaigns();
        campaigns.OnFrame(_stage.From(1, new Heartbeat(1, 0, 1)), Follower, Now);
        var checker = new VoteChecker(_stage.Raft(2), campaigns);
        ReceivedFrame asked = _stage.From(3, new VoteRequest(2, First, LeadershipTransfer: false, Voter: _stage[2].Identity));
        void Respond(string? rejection, double after) =>
            checker.OnRequest(asked, Follower, new VoteDecided(N3, 2, IsPreVote: false, rejection), Now + Ms(after));
        Respond("no", after: 99);
        Respond(null, after: 100);
        AssertViolation("TERM", "disturbs a leader", () => Respond(null, after: 99));
        AssertViolation("WAIT", "without a valid reason", () => Respond("no", after: 100));
        AssertViolation("WAIT", "ignores", () => checker.OnRequest(asked, Follower, reported: null, Now + Ms(100)));
    }

    [Fact]
    public void A_leader_outlasts_neither_its_quorum_nor_its_disk()
    {
        (LeadershipChecker checker, RoleState led) = LeaderTerm();
        checker.OnPass(led, Ms(400));
        AssertViolation("WAIT", "continues to lead", () => checker.OnPass(led, Ms(1000)));
        _disk.OnSubmitted(ticket: 1, Ms(-1000));
        AssertViolation("WAIT", "a disk that hangs", () => checker.OnPass(led, Ms(10)));
    }

    private CampaignChecker Campaigns() => new(_stage.Raft(2), _stage.Options, _disk, Now - Ms(1000));

    /// <summary>Creates the checker for the leader n1, which last heard from its peers at 0 ms.</summary>
    private (LeadershipChecker Checker, RoleState Led) LeaderTerm()
    {
        RaftNode leader = _stage.Raft(1);
        var peers = new PeerViews(leader);
        peers.Refresh(TimeSpan.Zero);
        return (new LeadershipChecker(leader, _stage.Options, _disk, peers), RoleState.Of(leader));
    }
}
