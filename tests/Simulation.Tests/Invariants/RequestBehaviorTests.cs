using DEngine.Core.Recovery;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Behavior;
using DEngine.Simulation.Invariants.Encodings;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>Tests the checkers of how a node handles requests. In every test, n1 leads, and all nodes have applied five entries.</summary>
public sealed class RequestBehaviorTests
{
    private readonly Stage _stage = new("propose n1 x4; wait 9ms");

    [Fact]
    public void A_request_gets_a_response_within_a_time_bound()
    {
        var checker = new DeadlineChecker(_stage.Node(2), _stage.Plan.Node, _stage.ReadIndexes(2));
        void Wait(TimeSpan from, TimeSpan until)
        {
            for (TimeSpan now = from; now <= until; now += Ms(20)) checker.OnPass(now);
        }

        TimeSpan timeout = _stage.Plan.Node.ForwardTimeout;
        checker.OnRead(1, ReadConsistency.Linearizable);
        Wait(TimeSpan.Zero, timeout * 2);
        AssertViolation("WAIT", "whose deadline has long passed", () => Wait(timeout * 2, timeout * 50));
        checker.OnResponded(1);
        checker.OnPass(timeout * 50);
    }

    [Fact]
    public void A_node_concludes_that_a_majority_has_lost_data_only_from_recent_responses()
    {
        var checker = new RecoveryNoticeChecker(_stage.Raft(2));
        var question = new RecoveryNotice(1, RecoveryStep.Report, 7, default, RecoveryReason.Damaged, KnowsLeader: false, MayLead: true);
        var reported = new RecoveryEvent(RecoveryStage.MajorityLost, RecoveryReason.UnsyncedLost, default, default);
        checker.OnSent(N1, question);
        foreach (NodeId peer in (NodeId[])[N1, N3]) checker.OnReceived(peer, question with { Step = RecoveryStep.Answer });
        checker.OnConcluded(reported);
        AssertViolation("REC", "has no leader and no corruption", () => checker.OnConcluded(reported with { Stage = RecoveryStage.LossAccepted }));
        checker.OnSent(N1, question with { Id = 99 });
        AssertViolation("REC", "that a majority is recovering", () => checker.OnConcluded(reported));
    }

    [Fact]
    public void A_recovery_ends_in_the_term_of_its_leader()
    {
        var checker = new RecoveryNoticeChecker(_stage.Raft(1));
        var target = new RecoveryNotice(2, RecoveryStep.Target, 7, new LogPosition(2, 6), RecoveryReason.None, KnowsLeader: true, MayLead: true);
        checker.OnSent(N2, target);
        AssertViolation("REC", "before that term", () => checker.OnSent(N2, target with { Last = new LogPosition(1, 5) }));
    }

    [Fact]
    public void A_read_that_bypasses_the_loop_is_admitted_only_if_the_loop_would_serve_it()
    {
        GateChecker.Check(_stage.Node(1), _stage[1].Now);
        _stage.Raft(1).TransferLeadership(N2, _stage[1].Now);
        AssertViolation("READ", "admits a Lease read", () => GateChecker.Check(_stage.Node(1), _stage[1].Now));
    }

    [Fact]
    public void The_timestamps_of_entries_follow_the_clock_of_their_leader()
    {
        var checker = new StampChecker(_stage.Raft(1));
        checker.OnAppended(Ms(10), Ms(100));
        checker.OnAppended(Ms(15), Ms(105.9));
        AssertViolation("TOLD", "off its clock", () => checker.OnAppended(Ms(15), Ms(106)));
    }

    [Fact]
    public void A_written_snapshot_piece_must_be_well_formed()
    {
        void Check(long version)
        {
            var random = new DeterministicRandom(1);
            byte[] record = [1, 0, 0, 0, 0, 0, 0, 0, .. BitConverter.GetBytes(2L), .. BitConverter.GetBytes(3L), .. BitConverter.GetBytes(version), (byte)'k'];
            new SnapshotEncodingChecker(_stage.Plan, new LogPosition(1, 5)).Check(SnapshotSection.State, record, ref random);
        }

        Check(version: 2);
        AssertViolation("SNAP", "is malformed or rejected", () => Check(version: 0));
    }
}
