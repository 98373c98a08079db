using DEngine.Core.Elections;
using DEngine.Core.Output;
using DEngine.Core.Raft;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Raft.Decisions.ScriptedRaft;

namespace DEngine.Core.Tests.Raft.Decisions;

/// <summary>Covers what a node does as time passes, and checks that it sets a deadline for each action (S4).</summary>
public sealed class TimerTests
{
    [Theory]
    [InlineData("1 2 3", true, 0, 1, true)]
    [InlineData("1", true, 0, 1, true)]
    [InlineData("1 (2)", true, 0, 1, false)]
    [InlineData("(1) 2 3", true, 0, 1, false)]
    [InlineData("1 2 3", false, 0, 1, false)]
    [InlineData("1 2 3", true, 1, 1, false)]
    [InlineData("1 2 3", true, 0, 2, false)]
    public void Only_the_first_voter_of_a_new_cluster_campaigns_at_short_intervals(string members, bool isInitial, long term, uint starts, bool isFounder)
    {
        ScriptedRaft node = Start(RaftSetup.Forming with { Members = members, IsInitial = isInitial, Term = term, Starts = starts });
        Assert.InRange(node.Raft.NextDeadline - node.Now, Ms(isFounder ? 100 : 1000), Ms(isFounder ? 100 : 2000));
    }

    [Fact]
    public void A_founder_that_has_voted_for_another_node_waits_a_full_timeout()
    {
        ScriptedRaft node = Start(RaftSetup.Forming).From(2, new VoteRequest(1, LogPosition.Origin, false, DirectoryOf(2)));
        Assert.InRange(node.Raft.NextDeadline - node.Now, Ms(1000), Ms(2000));
    }

    [Theory]
    [InlineData(4999, Role.Follower)]
    [InlineData(5000, Role.PreCandidate)]
    internal void A_restarted_node_does_not_campaign_until_the_leader_protection_time_of_its_previous_incarnation_has_passed(int ms, Role role) =>
        Assert.Equal(role, Start(new() { ProtectedMs = 5000 }).Wait(ms).Tick().Raft.Role);

    [Theory]
    [InlineData(3999, Role.PreCandidate)]
    [InlineData(4000, Role.Follower)]
    internal void A_node_whose_disk_has_hung_for_two_timeouts_does_not_campaign(int ms, Role role) =>
        Assert.Equal(role, Start().Append(2, At(2, 3), 0, Entries(4, 2)).Wait(ms).Tick().Raft.Role);

    [Theory]
    [InlineData("w1 2 3", 0)]
    [InlineData("x1 2 3", 0)]
    [InlineData("(1) 2 3", 2)]
    public void A_witness_and_a_removed_node_forget_a_silent_leader(string members, uint leader)
    {
        ScriptedRaft node = Start(new() { Members = members }).ReceiveFromLeader().TimeOut();
        Assert.Equal(new NodeId(leader), node.Raft.Leader);
        Assert.Empty(node.Sent);
    }

    /// <summary>Otherwise the node would advise its operator to wait for that leader, although a majority is lost.</summary>
    [Fact]
    public void A_recovering_node_forgets_a_silent_leader() =>
        Assert.Equal(NodeId.None, Start(new() { Recovery = RecoveryReason.Damaged }).ReceiveFromLeader().TimeOut().Raft.Leader);

    [Fact]
    public void A_voter_whose_removal_may_not_be_committed_keeps_campaigning()
    {
        ScriptedRaft node = Start(new() { Logged = (3, "x1 2 3") }).TimeOut().TimeOut();
        Assert.Equal([new RoleChange(Role.PreCandidate, Role.PreCandidate, 2, NodeId.None)], node.Events);
    }

    [Fact]
    public void A_leader_steps_down_as_soon_as_no_majority_has_responded_for_a_timeout()
    {
        ScriptedRaft node = Leading();
        Assert.Equal(node.Now + Ms(100), node.Raft.NextDeadline);
        Assert.True(node.Wait(1999).Tick().Raft.IsLeader);
        Assert.Equal(node.Now + Ms(1), node.Raft.NextDeadline);
        Assert.Equal(SteppingDown("a majority has not responded within an election timeout"), node.TimeOut().Events);
        Assert.InRange(node.Raft.NextDeadline - node.Now, Ms(1000), Ms(2000));
        Assert.Empty(node.Sent);
    }

    [Fact]
    public void A_leader_sends_heartbeats_during_a_transfer_and_wakes_to_abort_it()
    {
        ScriptedRaft node = Leading();
        Assert.True(node.Raft.TransferLeadership(N2, node.Now));
        Assert.Equal(node.Now + Ms(100), node.Pass().Raft.NextDeadline);
        Assert.Equal(N2, node.TickWithContact(1999).Raft.TransferTarget);
        Assert.Equal(node.Now + Ms(1), node.Raft.NextDeadline);
        Assert.Equal(NodeId.None, node.TickWithContact(1).Raft.TransferTarget);
        Assert.Empty(node.Sent);
    }

    [Fact]
    public void A_leader_whose_disk_hangs_hands_over_after_one_timeout()
    {
        ScriptedRaft node = Leading().Propose();
        Assert.Equal(node.Now + Ms(100), node.Raft.NextDeadline);
        Assert.False(HandsOver(node.TickWithContact(1999)));
        Assert.Equal(node.Now + Ms(1), node.Raft.NextDeadline);
        Assert.True(HandsOver(node.TickWithContact(1)));
        Assert.Equal(node.Now + Ms(99), node.Raft.NextDeadline);
    }

    [Fact]
    public void A_leader_whose_disk_hangs_steps_down_after_two_timeouts()
    {
        ScriptedRaft node = Leading().Propose().TickWithContact(3999);
        Assert.Single(node.SentTo<Heartbeat>(2));
        Assert.Equal(node.Now + Ms(1), node.Raft.NextDeadline);
        Assert.Equal(SteppingDown("this node's disk is not responding"), node.TickWithContact(1).Events.Where(reported => reported is not LeaderYields));
    }

    [Fact]
    public void The_only_voter_waits_for_its_disk_however_long_that_takes()
    {
        ScriptedRaft node = Leading(new() { Members = "1" }).Propose().Wait(1999).Tick();
        Assert.Equal(node.Now + Ms(100), node.Raft.NextDeadline);
        Assert.True(node.Wait(60_000).Tick().Raft.IsLeader);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_disk_hang_is_measured_from_the_older_of_a_write_and_a_snapshot_read(bool isReadFirst)
    {
        ScriptedRaft node = Start(new() { Compacted = 3 }).Win().Sync().Accepted(2);
        var lacksAll = new AppendRejected(3, 3, LogPosition.Origin, 0);
        if (isReadFirst) node.From(3, lacksAll).Wait(500).Propose();
        else node.Propose().Wait(500).From(3, lacksAll);
        Assert.False(HandsOver(node.TickWithContact(1499)));
        Assert.True(HandsOver(node.TickWithContact(1)));
    }

    [Fact]
    public void A_long_read_that_makes_progress_does_not_count_as_hanging()
    {
        ScriptedRaft node = Start(new() { Compacted = 3 }).Win().Sync().Accepted(2).From(3, new AppendRejected(3, 3, LogPosition.Origin, 0)).Wait(500);
        node.Raft.OnSnapshotReadProgress(node.Now);
        Assert.False(HandsOver(node.TickWithContact(1999)));
        Assert.True(HandsOver(node.TickWithContact(1)));
    }

    [Theory]
    [InlineData(true, 2000)]
    [InlineData(false, 500)]
    public void The_time_in_which_a_disk_was_full_does_not_count_as_hanging(bool wasFull, int leftMs)
    {
        ScriptedRaft node = Leading().Propose();
        node.Raft.IsStorageFull = wasFull;
        node.TickWithContact(1500).Raft.IsStorageFull = false;
        Assert.False(HandsOver(node.TickWithContact(leftMs - 1)));
        Assert.True(HandsOver(node.TickWithContact(1)));
    }

    [Theory]
    [InlineData(true, true, true)]
    [InlineData(false, true, false)]
    [InlineData(true, false, false)]
    public void A_leader_whose_disk_is_full_for_a_timeout_hands_over_if_the_others_have_committed_its_entries(bool haveSpace, bool staysFull, bool handsOver)
    {
        ScriptedRaft node = Leading().Propose();
        node.Raft.IsStorageFull = true;
        if (haveSpace) node.Accepted(2).Accepted(3);
        Assert.False(HandsOver(node.TickWithContact(1900)));
        node.Raft.IsStorageFull = staysFull;
        Assert.Equal(handsOver, HandsOver(node.TickWithContact(100)));
    }

    [Fact]
    public void A_leader_with_a_full_disk_retries_the_handover_after_ten_timeouts()
    {
        ScriptedRaft node = Leading().Propose().Accepted(2).Accepted(3);
        node.Raft.IsStorageFull = true;
        Assert.True(HandsOver(node.TickWithContact(2000)));
        Assert.False(HandsOver(node.TickWithContact(19_900)));
        Assert.True(HandsOver(node.TickWithContact(100)));
    }

    [Theory]
    [InlineData(2000, 50)]
    [InlineData(500, 100)]
    public void A_leader_wakes_for_the_next_bytes_of_a_throttled_snapshot_unless_a_heartbeat_comes_first(long bytesPerSecond, int ms)
    {
        ScriptedRaft node = Start(new() { Compacted = 3, Snapshots = new SnapshotPolicy { ChunkBytes = 100, BytesPerSecondMax = bytesPerSecond } }).Win();
        node.From(3, new AppendRejected(3, 3, LogPosition.Origin, 0)).From(3, new SnapshotProgress(3, node.Raft.Snapshot, 0));
        Assert.Equal(node.Now + Ms(ms), node.Raft.NextDeadline);
    }

    private static bool HandsOver(ScriptedRaft node) => !node.Raft.TransferTarget.IsNone;

    private static NodeEvent[] SteppingDown(string reason) => [new SteppedDown(reason), new RoleChange(Role.Leader, Role.Follower, 3, NodeId.None)];
}
