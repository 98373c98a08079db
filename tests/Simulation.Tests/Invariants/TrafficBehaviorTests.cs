using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Simulation.Invariants.Behavior;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>
/// Tests the checkers of what nodes send, and when. In every test, n1 leads, all nodes have five entries, and election timeouts are 100 to
/// 200 ms.
/// </summary>
public sealed class TrafficBehaviorTests
{
    private static readonly SnapshotId Snapshot = new(new LogPosition(1, 5), 100, 0);

    private readonly Stage _stage = new("propose n1 x4; wait 9ms");
    private readonly PeerViews _peers;
    private readonly TrafficChecker _traffic;

    public TrafficBehaviorTests()
    {
        _peers = new PeerViews(_stage.Raft(1));
        _peers.Refresh(Now);
        _traffic = new TrafficChecker(_stage.Raft(1), _stage.Options, _peers);
    }

    private TimeSpan Now => _stage[1].Now;

    [Fact]
    public void Entries_that_a_peer_has_acknowledged_are_not_sent_again()
    {
        void Send() => _traffic.OnSent(N2, Frame(new AppendRequest(1, LogPosition.Origin, 5, 0, EntryCount: 1), new Attachment([EntryAt(1, 1)])), Now);
        Send();
        Send();
        _peers.OnFrame(_stage.From(2, new AppendAccepted(1, Snapshot.Last, 0)), Now);
        AssertViolation("COST", "has acknowledged 5", Send);
        AssertViolation("COST", "although its log continues", () => _traffic.OnSnapshotRead(new SnapshotRequest.Read(N2, 1, Snapshot, 0, 10)));
    }

    [Fact]
    public void A_leader_sends_each_peer_a_heartbeat_before_its_election_timeout_expires()
    {
        _traffic.OnPass(Now);
        _traffic.OnPass(Now + Ms(50));
        _traffic.OnSent(N2, Frame(new Heartbeat(1, 0, 1)), Now + Ms(50));
        AssertViolation("WAIT", "leaves n3 without a heartbeat", () => _traffic.OnPass(Now + Ms(120)));
    }

    [Fact]
    public void A_receiver_restarts_a_transfer_only_if_the_snapshot_may_be_wrong()
    {
        static void StartOver(bool mayBeWrong)
        {
            var checker = new SnapshotReceiveChecker(N2, _ => mayBeWrong);
            checker.OnResult(new SnapshotResult.Stored(Snapshot, 40));
            checker.OnResult(new SnapshotResult.Stored(Snapshot, 0));
        }

        StartOver(mayBeWrong: true);
        AssertViolation("COST", "asks for them again", () => StartOver(mayBeWrong: false));
    }

    [Fact]
    public void A_restarted_receiver_resumes_after_its_last_complete_chunk()
    {
        var stage = new Stage(
            "crash n3; propose n1 x9; wait 1s; snapshot n1; wait 50ms; restart n3; until n3>n1 sent SnapshotProgress >= 5",
            "retained-entries 0, snapshot-chunk 10, snapshot-window 10");
        void Resume(long offset) =>
            new ResumeChecker(N3, stage[3].Disk).OnResult(new SnapshotResult.Stored(stage.Raft(1).Snapshot, offset), [stage[1].Disk]);
        Resume(offset: 36);
        AssertViolation("COST", "has started with 36 intact bytes", () => Resume(offset: 0));
    }

    [Fact]
    public void A_node_writes_one_snapshot_at_a_time_and_waits_after_a_failure()
    {
        var checker = new SavingChecker(N1, new SnapshotPolicy { RetryInterval = Ms(100) });
        checker.OnSave(isOwn: true, Now);
        AssertViolation("COST", "while it writes one", () => checker.OnSave(isOwn: true, Now));
        checker.OnResult(new SnapshotResult.NotSaved(), Now);
        AssertViolation("COST", "retries immediately", () => checker.OnSave(isOwn: true, Now + Ms(1)));
        checker.OnSave(isOwn: true, Now + Ms(50));
    }

    [Fact]
    public void A_node_responds_to_a_peer_in_time_once_the_disk_is_idle()
    {
        var disk = new DiskWait();
        var checker = new ReplyChecker(_stage.Raft(2), _stage.Options, disk);
        checker.OnFrame(_stage.From(1, new Heartbeat(1, 0, 1)), RoleState.Of(_stage.Raft(2)), vote: null);
        disk.OnSubmitted(ticket: 1, Now);
        checker.OnPass(Now);
        disk.OnDurable(ticket: 1, Now);
        checker.OnPass(Now + Ms(1000));
        checker.OnPass(Now + Ms(1020));
        AssertViolation("WAIT", "owed n1 a HeartbeatResponse", () => checker.OnPass(Now + Ms(1200)));
        checker.OnSent(N1, MessageKind.HeartbeatResponse);
        checker.OnPass(Now + Ms(1200));
    }
}
