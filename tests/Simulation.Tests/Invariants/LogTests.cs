using DEngine.Core.Log;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Recovery;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Workload;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>The checkers of logs, commitment and recovery.</summary>
public sealed class LogTests
{
    [Fact]
    public void A_term_has_one_leader_and_a_position_has_one_entry()
    {
        var stage = new Stage("drop n1>n3 AppendRequest; propose n1; wait 9ms");
        SafetyChecker checker = stage.World.Checker;
        void Elect(int node, long term) => checker.OnRoleChange(stage.Node(node), new RoleChange(Role.Candidate, Role.Leader, term, stage[node].Id));
        AssertViolation("ES", "has two leaders", () => Elect(2, term: 1));
        Elect(2, term: 2);
        AssertViolation("LC", "n3 leads term 3 without", () => Elect(3, term: 3));
        checker.OnAppended(stage.Node(2), BatchOf(stage.Raft(1).Log[1]));
        AssertViolation("LM", "elsewhere it is", () => checker.OnAppended(stage.Node(2), BatchOf(EntryAt(1, 1, EntryKind.Command))));
        checker.Check(2, stage.Node(3));
        AssertViolation("MON", "commit index fell", () => checker.Check(1, stage.Node(3)));
    }

    [Fact]
    public void Committed_entries_are_on_a_quorum_and_a_snapshot_contains_only_committed_entries()
    {
        var stage = new Stage("drop n1>n2 n1>n3; propose n1; wait 9ms");
        SafetyChecker checker = stage.World.Checker;
        void Save(long index) => checker.OnSnapshot(0, N1, new SnapshotId(new LogPosition(1, index), 1, 0), isOwn: true);
        Save(1);
        AssertViolation("SNAP", "n1", () => Save(2));
        checker.Check(0, stage.Node(1));
        stage.Raft(1).OnAppendAccepted(N2, new AppendAccepted(1, new LogPosition(1, 2), 0, 0, stage[2].Identity), stage[1].Now);
        AssertViolation("CQ", "which only n1 hold", () => checker.Check(0, stage.Node(1)));
    }

    [Fact]
    public void Startup_recovers_everything_that_was_durable_and_nothing_that_was_not_submitted()
    {
        var stage = new Stage("propose n1; wait 9ms; disk n2 hangs; propose n1; wait 9ms");
        void Start(NodeRecovery found) => stage[2].Durable.Copy().OnRecovered(N2, found);
        Start(Found(stage, 1, 1));
        Start(Found(stage, 1, 1, 1));
        AssertViolation("DUR", "lost entry 1:2", () => Start(Found(stage, 1)));
        AssertViolation("ORD", "not a prefix", () => Start(Found(stage, 1, 1, 1, 1)));
        AssertViolation("DUR", "forgot its hard state", () => Start(Found(stage, 1, 1) with { HardState = default }));
    }

    [Theory]
    [InlineData(RecoveryReason.UnsyncedLost, "has not lost power")]
    [InlineData(RecoveryReason.Damaged, "has lost nothing")]
    public void Startup_may_report_only_a_loss_that_really_happened(RecoveryReason claimed, string reason)
    {
        var stage = new Stage();
        NodeRecovery found = Found(stage, 1);
        found = found with { Storage = found.Storage with { Recovery = claimed } };
        void Claim(bool isSo) => stage.World.Recoveries.CheckClaim(1, N2, found, hasLostPower: isSo, isCorrupted: isSo, corruptionKind: default);
        Claim(isSo: true);
        AssertViolation("REC", reason, () => Claim(isSo: false));
    }

    [Fact]
    public void A_recovery_ends_only_when_the_lost_entries_are_back_and_a_minority_accepts_no_loss()
    {
        var stage = new Stage("propose n1; wait 9ms; isolate n2; crash n2 losing what was not synced for 1ms; wait 9ms", "mem-first yes");
        void Report(RecoveryStage reported, RaftLog log) =>
            stage.World.Recoveries.OnRecovery(1, N2, stage[2].Identity, log, new RecoveryEvent(reported, RecoveryReason.UnsyncedLost, log.Last, log.Last));
        AssertViolation("REC", "but lacks", () => Report(RecoveryStage.Ended, stage.Raft(2).Log));
        Report(RecoveryStage.Ended, stage.Raft(1).Log);
        AssertViolation("REC", "a majority of the voters has lost nothing", () => Report(RecoveryStage.LossAccepted, stage.Raft(2).Log));
    }

    /// <summary>Returns the result of a startup of n2 that finds its vote, and entries with the given terms.</summary>
    private static NodeRecovery Found(Stage stage, params long[] terms)
    {
        using var disk = new SimulatedDisk();
        using var storage = new WriteAheadLog(disk);
        var log = new RaftLog();
        foreach (long term in terms) log.Append(EntryAt(term, log.LastIndex + 1));
        NodeRecovery empty = NodeRecovery.Read(storage, new SnapshotFiles(disk), new WorkloadStore(stage.Plan.TreeFill), stage.Plan.Node.Sessions);
        return empty with { Log = log, HardState = stage.Raft(2).HardState };
    }
}
