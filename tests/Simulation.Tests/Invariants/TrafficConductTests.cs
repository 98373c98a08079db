using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Conduct;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>n1 leads, all have five entries, and heartbeats are 20 ms apart.</summary>
public sealed class TrafficConductTests
{
    private static readonly SnapshotId Snapshot = new(new LogPosition(1, 5), 100, 0);

    private readonly Stage _stage = new("propose n1 x4; wait 9ms");
    private readonly PeerViews _peers;
    private readonly TrafficChecker _traffic;

    public TrafficConductTests()
    {
        _peers = new PeerViews(_stage.Raft(1));
        _peers.Refresh(Now);
        _traffic = new TrafficChecker(_stage.Raft(1), _stage.Options, _peers);
    }

    private TimeSpan Now => _stage[1].Now;

    [Fact]
    public void Entries_are_sent_again_only_after_a_refusal_and_never_once_they_are_acknowledged()
    {
        SendAll(N2, N3);
        _traffic.OnPass(Now);
        Red("COST", "without a refusal", () => SendAll(N2));
        _peers.OnFrame(_stage.From(2, new AppendRejected(1, 5, default, 0)), Now);
        SendAll(N2);
        _peers.OnFrame(_stage.From(2, new AppendAccepted(1, new LogPosition(1, 3), 0)), Now);
        Red("COST", "has acknowledged 3", () => SendAll(N2));
    }

    /// <summary>An empty append that was decided before the refusal leaves after it, and the entry itself only in a later pass.</summary>
    [Fact]
    public void A_refusal_pays_once_for_what_is_sent_again_passes_later()
    {
        RaftNode raft = _stage.Raft(1);
        void Pass(long previous, int count)
        {
            _traffic.OnAppend(N2, new AppendRequest(1, new LogPosition(1, previous), 5, 0, count), Now);
            _traffic.OnPass(Now);
        }

        for (int i = 0; i < 2; i++) raft.Propose(EntryKind.Noop, default, Now, out _);
        raft.FinishPass(Now);
        Pass(previous: 5, count: 2);
        var refusal = new AppendRejected(1, 6, new LogPosition(1, 5), 0, raft.Membership.IdentityOf(N2));
        raft.OnAppendRejected(N2, refusal, Now);
        _peers.OnFrame(_stage.From(2, refusal), Now);
        raft.OnAppendAccepted(N2, new AppendAccepted(1, new LogPosition(1, 6), 0, 0, refusal.Follower), Now);
        Pass(previous: 7, count: 0);
        Pass(previous: 6, count: 1);
        Red("COST", "without a refusal", () => Pass(previous: 6, count: 1));
    }

    [Fact]
    public void A_leader_keeps_back_neither_entries_nor_heartbeats()
    {
        SendAll(N2);
        Red("WAIT", "keeps entry 5 back from n3", () => _traffic.OnPass(Now));
        SendAll(N3);
        _traffic.OnPass(Now + Ms(20));
        Red("WAIT", "without a heartbeat", () => _traffic.OnPass(Now + Ms(21)));
    }

    [Fact]
    public void A_snapshot_goes_on_from_what_the_peer_has()
    {
        void Read(long offset, int length) => _traffic.OnSnapshotRead(new SnapshotRequest.Read(N2, 1, Snapshot, offset, length));
        Read(0, length: 0);
        _peers.OnFrame(_stage.From(2, new SnapshotProgress(1, Snapshot, 40)), Now);
        Red("COST", "from byte 0", () => Read(0, 10));
        Read(40, 10);
        Read(50, 10);
        Red("COST", "from byte 40", () => Read(40, 10));
        Red("COST", "gives up", () => _traffic.OnSnapshotRead(new SnapshotRequest.Read(N2, 1, Snapshot with { Bytes = 200 }, 0, 0)));
        _peers.OnFrame(_stage.From(2, new AppendAccepted(1, Snapshot.Last, 0)), Now);
        Red("COST", "although its log goes on", () => Read(60, 10));
    }

    [Fact]
    public void A_receiver_starts_over_only_where_the_snapshot_may_be_wrong()
    {
        static void StartOver(bool mayBeWrong)
        {
            var checker = new IntakeChecker(N2, _ => mayBeWrong);
            checker.OnResult(new SnapshotResult.Stored(Snapshot, 40));
            checker.OnResult(new SnapshotResult.Stored(Snapshot, 0));
        }

        StartOver(mayBeWrong: true);
        Red("COST", "asks for them again", () => StartOver(mayBeWrong: false));
    }

    [Fact]
    public void A_receiver_that_is_started_again_goes_on_behind_its_whole_chunks()
    {
        var stage = new Stage(
            "crash n3; propose n1 x9; wait 1s; snapshot n1; wait 50ms; restart n3; until n3>n1 sent SnapshotProgress >= 5",
            "retained-entries 0, snapshot-chunk 10, snapshot-window 10");
        void GoOn(long offset) =>
            new ResumeChecker(N3, stage[3].Disk).OnResult(new SnapshotResult.Stored(stage.Raft(1).Snapshot, offset), [stage[1].Disk]);
        GoOn(offset: 36);
        Red("COST", "has started with 36 sound bytes", () => GoOn(offset: 0));
    }

    [Fact]
    public void A_snapshot_is_written_for_a_reason_and_room_is_made_once_in_an_interval()
    {
        var save = new SnapshotRequest.Save(_stage.Node(1).Capture());
        SavingChecker Checker(int entriesMax) => new(_stage.Node(1), new SnapshotPolicy { EntriesMax = entriesMax, RetryInterval = Ms(100) });
        Checker(entriesMax: 5).OnRequest(save, isOwn: true, Now);
        Red("COST", "without a reason", () => Checker(entriesMax: 6).OnRequest(save, isOwn: true, Now));

        SavingChecker full = Checker(entriesMax: 6);
        _stage[1].SetStorageFull(true);
        full.OnRequest(new SnapshotRequest.MakeRoom(), isOwn: true, Now);
        full.OnPass(Now + Ms(99));
        Red("WAIT", "done nothing", () => full.OnPass(Now + Ms(100)));
        Red("COST", "more than once", () => full.OnRequest(new SnapshotRequest.MakeRoom(), isOwn: true, Now + Ms(99)));
    }

    [Fact]
    public void A_peer_is_answered_as_soon_as_the_disk_is_idle()
    {
        var disk = new DiskWait();
        var checker = new ReplyChecker(_stage.Raft(2), disk);
        checker.OnFrame(_stage.From(1, new AppendRequest(1, default, 0, 0, 0)), Stance.Of(_stage.Raft(2)), vote: null);
        disk.OnSubmitted(ticket: 1, Now);
        checker.OnPass();
        disk.OnDurable(ticket: 1);
        Red("WAIT", "owes n1 a AppendAccepted", checker.OnPass);
        checker.OnSent(N1, Frame(new AppendAccepted(1, default, 0)));
        checker.OnPass();
    }

    [Fact]
    public void A_request_neither_waits_for_a_timer_nor_fails_without_a_reason()
    {
        var checker = new RequestChecker(_stage.Node(1), _stage.Plan.Node, _stage[1], _peers);
        checker.OnAsked(token: 1, isRead: true, Now);
        checker.OnPass(Now + Ms(2.5));
        Red("WAIT", "begins no round", () => checker.OnPass(Now + Ms(2.6)));
        Red("WAIT", "fails a read", () => checker.OnAnswered(token: 1, isFailed: true, Now));
        checker.OnAsked(token: 2, isRead: false, Now);
        _stage[1].Propose(1);
        _stage.World.RunUntil(_stage.World.Queue.Now + Ms(9));
        Red("WAIT", "not answered its client", () => checker.OnPass(Now));
        checker.OnUpset();
        checker.OnAnswered(token: 2, isFailed: true, Now);
        checker.OnPass(Now);
    }

    [Fact]
    public void A_lease_read_that_waits_although_all_is_applied_needs_a_round()
    {
        var checker = new RequestChecker(_stage.Node(1), _stage.Plan.Node, _stage[1], _peers);
        checker.OnAsked(token: 1, isRead: true, Now, mayUseLease: true);
        Red("WAIT", "begins no round", () => checker.OnPass(Now + Ms(2.6)));
    }

    private void SendAll(params NodeId[] peers)
    {
        foreach (NodeId peer in peers) _traffic.OnAppend(peer, new AppendRequest(1, LogPosition.Origin, 5, 0, EntryCount: 5), Now);
    }
}
