using DEngine.Core.Nodes;
using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Conduct;
using DEngine.Simulation.Invariants.Encodings;
using DEngine.Simulation.Invariants.Exchanges;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>n1 leads, and all have applied five entries.</summary>
public sealed class ExchangeTests
{
    private readonly Stage _stage = new("propose n1 x4; wait 9ms");

    [Fact]
    public void A_follower_answers_a_digest_with_its_own_and_doubts_itself_where_they_differ()
    {
        Node node = _stage.Node(2);
        var checker = new DigestAnswerChecker(node);
        var notice = new DigestNotice(1, 5, node.Digest, ByMajority: false);
        List<Sent> answer = [new(N1, Frame(new DigestReport(1, 5, node.Digest)))];
        checker.OnNotice(N1, notice, Footing.Of(node), answer);
        Red("DIG", "and owes", () => checker.OnNotice(N1, notice, Footing.Of(node), []));
        Red("DIG", "as doubtful", () => checker.OnNotice(N1, notice with { Digest = ~node.Digest }, Footing.Of(node), answer));
    }

    [Fact]
    public void A_leader_compares_with_every_peer()
    {
        Node node = _stage.Node(1);
        byte[] notice = Frame(new DigestNotice(1, 5, node.Digest, ByMajority: false));
        byte[] verdict = Frame(new DigestNotice(1, 1, new Stage().Node(1).Digest, ByMajority: true));
        List<Sent> To(NodeId peer) => node.ConfirmedDigestIndex == 1 ? [new(peer, notice), new(peer, verdict)] : [new(peer, notice)];
        void Compare(List<Sent> sent) => new DigestRoundChecker(node, _stage.Plan.Node).OnPass(Footing.Of(node), sent, _stage[1].Now);
        Compare([.. To(N2), .. To(N3)]);
        Red("DIG", "does not compare with n3", () => Compare(To(N2)));
        Red("COST", "without a cause", () => Compare([.. To(N2), .. To(N3), .. To(N3)]));
    }

    [Fact]
    public void A_peer_gives_what_it_has_of_a_gap()
    {
        var checker = new FillChecker(_stage.Node(1), _stage.Options);
        checker.OnFrame(_stage.From(2, new FillRequest(new LogPosition(2, 4), 1)), []);
        Red("WAIT", "does not give it", () => checker.OnFrame(_stage.From(2, new FillRequest(new LogPosition(1, 4), 1)), []));
    }

    [Fact]
    public void A_question_about_a_recovery_has_one_true_answer()
    {
        var question = new RecoveryNotice(1, RecoveryStep.Report, 7, default, RecoveryReason.Damaged, KnowsLeader: false, MayLead: true);
        RecoveryNotice answer = question with { Step = RecoveryStep.Answer, Last = _stage.Raft(2).Log.Last, Reason = RecoveryReason.None };
        void Answer(List<Sent> sent)
        {
            var checker = new RecoveryNoticeChecker(_stage.Raft(2), _stage.Options, Campaigns());
            checker.OnFrame(_stage.From(3, question), Stance.Of(_stage.Raft(2)), Footing.Of(_stage.Node(2)), _stage[2].Now);
            checker.OnPass(Footing.Of(_stage.Node(2)), sent, _stage[2].Now);
        }

        Answer([new(N3, Frame(answer))]);
        Red("WAIT", "owes n3 a notice", () => Answer([]));
        Red("COST", "untrue", () => Answer([new(N3, Frame(answer with { Last = default }))]));
    }

    [Fact]
    public void A_majority_is_lost_only_by_its_answers()
    {
        var checker = new PollChecker(_stage.Raft(2));
        var answer = new RecoveryNotice(1, RecoveryStep.Answer, 7, default, RecoveryReason.Damaged, KnowsLeader: false, MayLead: true);
        var told = new RecoveryEvent(RecoveryStage.MajorityLost, RecoveryReason.UnsyncedLost, default, default);
        checker.OnAsked(7);
        foreach (int peer in (int[])[1, 3]) checker.OnAnswer(_stage.From(peer, answer), answer);
        checker.OnConcluded(told);
        Red("REC", "without leader and damage", () => checker.OnConcluded(told with { Stage = RecoveryStage.LossAccepted }));
        checker.OnAsked(9);
        Red("REC", "that a majority is recovering", () => checker.OnConcluded(told));
    }

    [Fact]
    public void A_higher_term_is_adopted_and_an_append_is_acknowledged()
    {
        var checker = new FollowerChecker(_stage.Raft(2), Campaigns(), new DiskWait());
        void Hear(Heard heard) => checker.OnFrame(heard, Stance.Of(_stage.Raft(2)), Footing.Of(_stage.Node(2)), isRefused: false, _stage[2].Now);
        Red("TERM", "stays in 1", () => Hear(_stage.From(3, new StaleTerm(2))));
        Hear(_stage.From(1, new AppendRequest(1, new LogPosition(1, 5), 5, 3, 0)));
        Red("WAIT", "and owes", checker.OnPass);
        checker.OnSent(new AppendAccepted(1, new LogPosition(1, 5), 3));
        checker.OnPass();
    }

    [Fact]
    public void A_node_wakes_for_each_deadline_and_serves_a_read_only_by_its_leader()
    {
        TimeSpan now = _stage[2].Now;
        var checker = new DeadlineChecker(_stage.Node(2), _stage.Plan.Node);
        checker.OnOperation(1, now + Ms(1));
        Red("WAIT", "would sleep through", () => checker.OnPass(now));
        checker.OnAnswered(1);
        checker.OnPass(now);
        checker.OnRead(2, ReadConsistency.Linearizable);
        checker.OnSent(N1, new ReadIndexRequest(9, ReadConsistency.Linearizable), now);
        checker.OnResponse(N3, new ReadIndexResponse(9, 5), isValid: true, now);
        Red("FRESH", "has not answered", () => checker.OnAnswered(2, isServed: true));
        checker.OnResponse(N1, new ReadIndexResponse(9, 5), isValid: true, now);
        checker.OnAnswered(2, isServed: true);
    }

    [Fact]
    public void The_gate_admits_no_more_than_the_loop_serves()
    {
        GateChecker.Judge(_stage.Node(1), _stage[1].Now);
        _stage.Raft(1).TransferLeadership(N2, _stage[1].Now);
        Red("READ", "admits a Lease read", () => GateChecker.Judge(_stage.Node(1), _stage[1].Now));
    }

    [Fact]
    public void The_time_of_entries_goes_by_the_clock_of_their_leader()
    {
        var checker = new StampChecker(_stage.Raft(1));
        checker.OnAppended(Ms(10), Ms(100));
        checker.OnAppended(Ms(15), Ms(105.9));
        Red("TOLD", "off its clock", () => checker.OnAppended(Ms(15), Ms(106)));
    }

    [Fact]
    public void Only_voters_are_asked_for_votes()
    {
        var checker = new ExchangeChecker(_stage.Node(2), _stage.Plan.Node, _stage[2], Campaigns(), new DiskWait());
        byte[] request = Frame(new PreVoteRequest(2, default, default, default));
        checker.OnSent(N3, request, _stage[2].Now);
        Red("COST", "which has none", () => checker.OnSent(new NodeId(4), request, _stage[2].Now));
    }

    [Fact]
    public void A_snapshot_is_read_no_faster_than_its_rate()
    {
        var checker = new PaceChecker(_stage.Raft(1), new SnapshotPolicy { BytesPerSecondMax = 1000 });
        var read = new SnapshotRequest.Read(N2, 1, new SnapshotId(new LogPosition(1, 5), 1000, 0), 0, 100);
        checker.OnRead(read, Ms(0));
        Red("LIM", "before its rate allows", () => checker.OnRead(read, Ms(99)));
        checker.OnRead(read, Ms(101));
    }

    [Fact]
    public void A_log_keeps_just_the_entries_that_are_to_be_retained()
    {
        var stage = new Stage("propose n1 x9; wait 50ms", "snapshots yes, snapshot-entries 5, retained-entries 2");
        void Judge(long retained) =>
            new RetentionChecker(stage.Node(2), stage.Plan.Node with { Snapshots = stage.Plan.Node.Snapshots with { RetainedEntries = retained } })
                .OnPass(Footing.Of(stage.Node(2)) with { Base = 0 }, stage[2].Now);
        Judge(2);
        Red("LIM", "keeps entry", () => Judge(1));
        Red("COST", "which a peer may need", () => Judge(3));
    }

    [Fact]
    public void A_piece_that_is_written_is_well_formed()
    {
        void Judge(long version)
        {
            var random = new DeterministicRandom(1);
            byte[] record = [1, 0, 0, 0, 0, 0, 0, 0, .. BitConverter.GetBytes(2L), .. BitConverter.GetBytes(3L), .. BitConverter.GetBytes(version), (byte)'k'];
            new EncodingJudge(_stage.Plan, new LogPosition(1, 5)).Judge(SnapshotSection.State, record, ref random);
        }

        Judge(version: 2);
        Red("SNAP", "is malformed or refused", () => Judge(version: 0));
    }

    private CampaignChecker Campaigns() => new(_stage.Raft(2), _stage.Options, new DiskWait(), _stage[2].Now);
}
