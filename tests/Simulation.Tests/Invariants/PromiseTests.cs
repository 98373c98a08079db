using DEngine.Core.Members;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Invariants.Responses;
using DEngine.Simulation.World.Disks;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>
/// Tests the checkers of what a node sends and relies on. A promise is a vote, vote request or acknowledgment, which a node may send only
/// after the matching write is durable. A tenure is the period in which a leader may run leader services.
/// </summary>
public sealed class PromiseTests
{
    [Fact]
    public void A_vote_or_acknowledgment_must_be_durable_before_it_is_sent_and_a_node_votes_once_per_term()
    {
        var stage = new Stage();
        PromiseChecker checker = stage.World.Promises;
        void Send(byte[] frame) => checker.OnSend(stage.Node(2), 1, N1, frame);
        Send(Frame(new AppendAccepted(1, new LogPosition(1, 1), 0)));
        Send(Frame(new VoteResponse(1, Granted: true, stage[1].Identity)));
        AssertViolation("PRM", "acknowledges entries up to", () => Send(Frame(new AppendAccepted(1, new LogPosition(1, 2), 0))));
        AssertViolation("PRM", "votes for n1 in term 2", () => Send(Frame(new VoteResponse(2, Granted: true, stage[1].Identity))));
        AssertViolation("ES", "has already voted for", () => Send(Frame(new VoteResponse(1, Granted: true, stage[3].Identity))));
    }

    [Fact]
    public void A_leader_counts_only_what_a_peer_holds()
    {
        var stage = new Stage("drop n1>n2; propose n1; wait 9ms");
        ReplicationProgressChecker checker = stage.World.ReplicationProgress;
        checker.Check(0, stage.Node(1));
        stage.Raft(1).OnAppendAccepted(N2, new AppendAccepted(1, new LogPosition(1, 2), 0, 0, stage[2].Identity), stage[1].Now);
        AssertViolation("ACC", "wrongly assumes that n2 has 2 entries", () => checker.Check(0, stage.Node(1)));
        AssertViolation("ACC", "its disk does not have", () => checker.Check(1, stage.Node(3)));
    }

    [Fact]
    public void A_node_that_exceeds_a_configured_limit_is_detected()
    {
        var stage = new Stage("isolate n1; propose n1 x3");
        stage.World.Limits.Observe(stage.Node(1));
        var strict = new LimitsChecker(stage.Plan with { Node = stage.Plan.Node with { PendingWritesMax = 1 } });
        AssertViolation("LIM", "3 write requests are pending", () => strict.Observe(stage.Node(1)));
        strict.OnEntries(stage.Node(1), [EntryAt(1, 1, bytes: 9000)]);
        AssertViolation("LIM", "bytes of entries are in one message", () => strict.OnEntries(stage.Node(1), [EntryAt(1, 1, bytes: 9000), EntryAt(1, 2)]));
    }

    [Fact]
    public void Passes_without_work_and_heavy_traffic_in_an_idle_cluster_are_detected()
    {
        var stage = new Stage();
        var checker = new PassChecker(stage.Plan);
        void Pass(TimeSpan now) => checker.OnPass(0, stage.Node(1), appliedBefore: 1, now);
        for (int i = 0; i < 3; i++) Pass(stage[1].Now);
        Pass(TimeSpan.MaxValue);
        AssertViolation("SPIN", "repeatedly runs passes", () => Pass(TimeSpan.MaxValue));
        Assert.Empty(checker.FindBusy(Ms(100)));
        for (int i = 0; i < 1000; i++) checker.OnFrame(1);
        AssertViolation("REST", "n2 has sent 1000 frames", checker.FindBusy(Ms(100)));
    }

    [Fact]
    public void A_read_needs_a_heartbeat_round_that_began_after_it()
    {
        var stage = new Stage();
        RoundChecker checker = stage.World.Rounds;
        checker.OnResponded(0, stage.Node(1), askedAt: Ms(20));
        AssertViolation("ROUND", "no round that began later", () => checker.OnResponded(0, stage.Node(1), stage.World.Queue.Now));
    }

    [Fact]
    public void Tenures_do_not_overlap()
    {
        var first = new Stage("wait 200ms");
        var second = new Stage("transfer n1 to n2; wait 200ms");
        var checker = new TenureChecker();
        checker.Observe(first[1], first.World.Queue.Now);
        AssertViolation("TEN", "that of term 1 lasts", () => checker.Observe(second[2], first.World.Queue.Now));
        checker.Observe(second[2], first.World.Queue.Now + Ms(100));
    }

    [Fact]
    public void A_witness_gets_no_data_and_a_server_gets_all_of_it()
    {
        var stage = new Stage(settings: "witnesses 1");
        var checker = new WitnessChecker(stage.World.Checker);
        checker.OnSent(stage.Raft(1), N3, [EntryAt(1, 1, EntryKind.Omitted)]);
        AssertViolation("WIT", "a witness", () => checker.OnSent(stage.Raft(1), N3, [EntryAt(1, 1, EntryKind.Command)]));
        AssertViolation("WIT", "before any server has it", () => checker.OnSent(stage.Raft(1), N3, [EntryAt(1, 2, EntryKind.Omitted)]));
        stage[1].Propose(1);
        stage.World.RunUntil(stage.World.Queue.Now + Ms(9), () => stage.Raft(1).DurableIndex == 2);
        AssertViolation("WIT", "does not report that it relies", () => checker.OnSent(stage.Raft(1), N3, [EntryAt(1, 2, EntryKind.Omitted)]));
        WitnessChecker.OnAppended(stage[3], BatchOf(EntryAt(1, 2, EntryKind.Omitted)));
        AssertViolation("WIT", "is not a witness", () => WitnessChecker.OnAppended(stage[2], BatchOf(EntryAt(1, 2, EntryKind.Omitted))));
    }

    [Fact]
    public void A_corrupted_snapshot_is_neither_sent_repeatedly_nor_removed_when_it_is_the_only_one()
    {
        const string File = "snapshot-0000000000000001-0000000000000001.snap";
        var checker = new CorruptedSnapshotChecker();
        var chunk = new SnapshotChunk(1, new SnapshotId(new LogPosition(1, 1), 2, 0), 0);
        checker.OnCorrupting(N1, File, [1, 2]);
        for (int i = 0; i < 9; i++) checker.CheckChunk(N1, chunk, [1, 2]);
        AssertViolation("SCRUB", "differ from what was written", () => checker.CheckChunk(N1, chunk, [1, 3]));
        CorruptedSnapshotChecker.CheckAfterScrub(N1, [File], [File]);
        AssertViolation("SCRUB", "has no other", () => CorruptedSnapshotChecker.CheckAfterScrub(N1, [File], []));
    }

    [Fact]
    public void A_log_prefix_is_not_dropped_before_the_entries_in_it_are_written()
    {
        var checker = new WriteOrderChecker(N1, () => 2);
        checker.OnSubmitted(BatchOf(EntryAt(1, 5)));
        checker.OnSubmitted(new PersistBatch { DropBefore = 6 });
        AssertViolation("ROOM", "waits for disk space", checker.OnRejected);
        checker.OnWrite(new PersistBatch { DropBefore = 5 });
        checker.OnRejected();
        AssertViolation("DUR", "has yet to write", () => checker.OnWrite(new PersistBatch { DropBefore = 6 }));
    }

    [Fact]
    public void A_quorum_of_a_joint_configuration_needs_a_majority_of_each_half()
    {
        var joint = new Membership([new Member(N1, MembershipRole.Leaving), new Member(N2, MembershipRole.Voter), new Member(N3, MembershipRole.Joining)]);
        Assert.True(Majorities.Agree(joint, _ => true));
        Assert.False(Majorities.Agree(joint, member => member.Id != N1));
        Assert.False(Majorities.Agree(joint, member => member.Id != N3));
    }
}
