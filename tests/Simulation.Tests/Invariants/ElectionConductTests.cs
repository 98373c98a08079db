using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Conduct;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>Election timeouts are 100 to 200 ms.</summary>
public sealed class ElectionConductTests
{
    private static readonly LogPosition First = new(1, 1);

    private readonly Stage _stage = new();
    private readonly DiskWait _disk = new();

    private TimeSpan Now => _stage[2].Now;

    private Stance Follower => Stance.Of(_stage.Raft(2));

    [Fact]
    public void A_node_that_hears_only_parts_of_a_snapshot_may_not_campaign()
    {
        CampaignChecker checker = Campaigns();
        checker.OnFrame(_stage.From(1, new SnapshotChunk(1, new SnapshotId(First, 9, 0), 0)), Follower, Now);
        Red("TERM", "campaigns 99 ms after", () => checker.OnCampaign(Now + Ms(99)));
        checker.OnCampaign(Now + Ms(100));
    }

    [Fact]
    public void A_frame_that_is_not_valid_obliges_to_nothing()
    {
        CampaignChecker checker = Campaigns();
        checker.OnFrame(_stage.From(1, new Heartbeat(1, 0, 1)) with { IsValid = false }, Follower, Now);
        checker.OnCampaign(Now);
    }

    [Fact]
    public void A_follower_may_not_wait_for_a_silent_leader_beyond_the_timeout()
    {
        CampaignChecker checker = Campaigns();
        checker.OnFrame(_stage.From(1, new Heartbeat(1, 0, 1)), Follower, Now);
        checker.OnPass(Follower, Now + Ms(199));
        Red("WAIT", "still takes it for its leader", () => checker.OnPass(Follower, Now + Ms(200)));
    }

    [Fact]
    public void A_term_needs_a_cause()
    {
        Stance before = Follower with { Term = 0 };
        Campaigns().OnFrame(_stage.From(3, new StaleTerm(1)), before, Now);
        Red("TERM", "which is no reason", () => Campaigns().OnFrame(_stage.From(3, new PreVoteRequest(1, First)), before, Now));
        Red("TERM", "without the pre-votes", () => Campaigns().OnPass(before, Now));
    }

    [Fact]
    public void A_voter_must_take_over_when_its_leader_says_so()
    {
        Campaigns().OnFrame(_stage.From(3, new TimeoutNow(1)), Follower, Now);
        Red("WAIT", "to take over", () => Campaigns().OnFrame(_stage.From(1, new TimeoutNow(1)), Follower, Now));
    }

    [Fact]
    public void A_vote_is_refused_for_a_true_reason_and_not_granted_against_one()
    {
        CampaignChecker campaigns = Campaigns();
        campaigns.OnFrame(_stage.From(1, new Heartbeat(1, 0, 1)), Follower, Now);
        var checker = new VoteChecker(_stage.Raft(2), campaigns);
        Heard asked = _stage.From(3, new PreVoteRequest(2, First, Voter: _stage[2].Identity));
        void Answer(string? refusal, double after) => checker.OnRequest(asked, Follower, new VoteAnswered(N3, 2, IsPreVote: true, refusal), Now + Ms(after));
        Answer("has lately heard a leader", after: 99);
        Answer(null, after: 100);
        Red("TERM", "disturbs a leader", () => Answer(null, after: 99));
        Red("TOLD", "it is not so", () => Answer("has lately heard a leader", after: 100));
        Red("TOLD", "it is not so", () => Answer("the candidate's log is behind", after: 0));
        Red("TOLD", "does not say", () => checker.OnRequest(asked, Follower, told: null, Now));
    }

    [Fact]
    public void A_leader_steps_down_for_a_silent_quorum_or_a_hanging_disk_and_for_nothing_else()
    {
        (ReignChecker checker, Stance led) = Reign();
        _stage.Raft(1).OnStaleTerm(N2, new StaleTerm(2), _stage[1].Now);
        Red("TERM", "does not say why", () => checker.OnPass(led, told: null, Ms(200)));
        Red("TERM", "it is not so", () => checker.OnPass(led, new SteppedDown("no majority"), Ms(199)));
        checker.OnPass(led, new SteppedDown("no majority"), Ms(200));
        _disk.OnSubmitted(ticket: 1, TimeSpan.Zero);
        Red("TERM", "it is not so", () => checker.OnPass(led, new SteppedDown("its disk hangs"), Ms(399)));
        checker.OnPass(led, new SteppedDown("its disk hangs"), Ms(400));
    }

    [Fact]
    public void A_leader_neither_outlasts_its_quorum_nor_hands_over_unasked()
    {
        (ReignChecker checker, Stance led) = Reign();
        checker.OnPass(led, told: null, Ms(199));
        Red("WAIT", "goes on leading", () => checker.OnPass(led, told: null, Ms(200)));
        checker.JudgeSleep(Ms(199));
        Red("WAIT", "would sleep through", () => checker.JudgeSleep(Ms(200)));
        _stage.Raft(1).TransferLeadership(N2, _stage[1].Now);
        Red("TERM", "no one has asked", () => checker.OnPass(led, told: null, Ms(1)));
        checker.HasOrder = true;
        checker.OnPass(led, told: null, Ms(1));
    }

    private CampaignChecker Campaigns() => new(_stage.Raft(2), _stage.Options, _disk, Now - Ms(1000));

    /// <summary>Of n1, which last heard its peers at 0 ms.</summary>
    private (ReignChecker Checker, Stance Led) Reign()
    {
        RaftNode leader = _stage.Raft(1);
        var peers = new PeerViews(leader);
        peers.Refresh(TimeSpan.Zero);
        return (new ReignChecker(leader, _stage.Options, _disk, peers), Stance.Of(leader));
    }
}
