using DEngine.Core.Raft;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.World;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

public sealed class TimeCheckerTests
{
    private const long HourMs = 3_600_000;

    [Fact]
    public void Cluster_time_must_not_run_ahead_of_real_time()
    {
        Append(Formed(), EntryKind.Command);
        AssertViolation("TIME", "ahead of the time", () => Append(Formed(), EntryKind.Command, ahead: Ms(10)));
    }

    [Fact]
    public void A_new_leader_continues_cluster_time_from_the_last_heartbeat()
    {
        ElectSecond(lost: TimeSpan.Zero);
        AssertViolation("TIME", "in which term 1 had a leader", () => ElectSecond(lost: Ms(500)));
    }

    [Fact]
    public void The_first_entry_of_a_term_must_have_a_wall_clock_timestamp() =>
        AssertViolation("TIME", "without a date", () => ElectSecond(TimeSpan.Zero, hasDate: false));

    [Theory]
    [InlineData("nodes 3", "only one clock is wrong")]
    [InlineData("nodes 2", "only one clock is wrong")]
    [InlineData("nodes 1", "off its own clock")]
    public void The_wall_clock_timestamp_of_an_entry_must_match_the_nodes_clocks(string settings, string reason)
    {
        Append(Formed(settings), EntryKind.Noop);
        AssertViolation("TIME", reason, () => Append(Formed(settings), EntryKind.Noop, dateErrorMs: -HourMs));
    }

    private static Stage Formed(string settings = "nodes 3") => new("wait 1s", $"{settings}, forming yes", election: "until n1 leads");

    private static void Append(Stage stage, EntryKind kind, TimeSpan ahead = default, long dateErrorMs = 0)
    {
        RaftNode leader = stage.Raft(1);
        byte[] payload = EntryDate.Append([], WallClocks.TrueDateMsAt(stage.World.Queue.Now) + dateErrorMs);
        var stamp = new EntryStamp(leader.ClusterTimeAt(stage[1].Now) + ahead, FeatureLevel.Fourth);
        leader.Log.Append(new Entry(new LogPosition(1, leader.Log.LastIndex + 1), kind, payload, stamp));
        RunChecker(stage, 1);
    }

    private static void ElectSecond(TimeSpan lost, bool hasDate = true)
    {
        Stage stage = Formed();
        (RaftNode raft, TimeSpan now) = (stage.Raft(2), stage[2].Now);
        raft.OnTimeoutNow(N1, new TimeoutNow(1), now);
        raft.SealPersist();
        raft.OnPersisted(raft.LastTicket, now);
        raft.OnVoteResponse(N3, new VoteResponse(2, Granted: true, raft.Identity, stage.Raft(3).Identity), now);
        Assert.True(raft.IsLeader);

        Entry first = raft.Log[raft.Log.LastIndex];
        raft.Log.TruncateFrom(first.Index);
        raft.Log.Append(first with { Payload = hasDate ? first.Payload : default, Stamp = new EntryStamp(first.Stamp.Time - lost, first.Stamp.Level) });
        RunChecker(stage, 2);
    }

    private static void RunChecker(Stage stage, int node)
    {
        TimeChecker checker = stage.World.Times;
        checker.Observe(stage[node], stage.World.Queue.Now);
    }
}
