using DEngine.Core.Members;
using DEngine.Core.Nodes;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using static DEngine.Core.Tests.Nodes.Scripted.ScriptedNode;

namespace DEngine.Core.Tests.Nodes.Scripted;

/// <summary>Covers when a node saves a snapshot: because of the policy, to free space (D7), or to replace corrupt data (Y4).</summary>
public sealed class NodeSavingTests
{
    private static readonly SnapshotPolicy Policy = new() { RetainedEntries = 0, ReserveBytes = 1_000 };
    private static readonly SnapshotPolicy Disabled = Policy with { IsEnabled = false, EntriesMax = 1 };

    [Fact]
    public void A_snapshot_can_be_asked_for_when_there_is_something_new_and_none_is_being_written()
    {
        ScriptedNode node = Start(Policy);
        Assert.False(node.Node.SaveSnapshot());
        node.Apply();
        Assert.True(node.Node.SaveSnapshot());
        Assert.False(node.Node.SaveSnapshot());
        Assert.False(Assert.IsType<SaveRequest>(Assert.Single(node.Requests)).MayUseReserve);
        Assert.Equal(node.FinishSave(), node.Raft.Snapshot);
        Assert.False(node.Node.SaveSnapshot());
        Assert.Equal(1, node.Raft.Log.Base.Index);
    }

    [Fact]
    public void No_snapshot_is_saved_before_the_entry_that_names_the_members_is_applied()
    {
        var initial = new Membership(Voters(3).Members.ToArray(), isInitial: true);
        var directory = new DirectoryStamp(new NodeIdentity(1), new Incarnation(1, 1), HistoryId.None);
        ScriptedNode node = Following(1, members: initial, change: start => start with { Directory = directory });
        node.Node.OnLogDamaged(1, node.Now);
        node.Append(Voters(3));
        node.PumpAndPersist();
        Assert.False(node.Node.SaveSnapshot());
        Assert.Empty(node.Requests);
        node.Commit();
        AssertSaves(node, 2);
        Assert.True(Following(1, members: initial).Node.SaveSnapshot());
    }

    [Fact]
    public void The_entry_limit_triggers_a_snapshot_and_entries_applied_meanwhile_count_for_the_next()
    {
        ScriptedNode node = Start(Policy with { EntriesMax = 3 });
        node.Apply(2);
        AssertSaves(node);
        node.Apply();
        node.Apply(3);
        Assert.Equal(3, node.FinishSave().Last.Index);
        AssertSaves(node, 6);
    }

    [Theory]
    [InlineData(false, 3, 100)]
    [InlineData(true, 3, 4_000)]
    [InlineData(true, 8, 1_000)]
    [InlineData(true, 30, 100)]
    public void By_default_a_large_state_waits_for_twice_its_bytes_or_ten_times_the_entries(bool scalesWithState, int entries, int size)
    {
        ScriptedNode node = AfterLargeSnapshot(Policy with { EntriesMax = 3, ScalesWithState = scalesWithState });
        for (int i = 1; i < entries; i++) node.Apply(size: size);
        AssertSaves(node);
        node.Apply(size: size);
        AssertSaves(node, 1 + entries);
    }

    [Theory]
    [InlineData(2, 4_000)]
    [InlineData(50, 100)]
    public void A_shorter_interval_applies_only_while_snapshots_are_cheap(int entries, int size)
    {
        ScriptedNode node = AfterLargeSnapshot(Policy with { EntriesMax = 5, EntriesOfCheapSnapshot = 2, ScalesWithState = true });
        for (int i = 1; i < entries; i++) node.Apply(size: size);
        AssertSaves(node);
        node.Apply(size: size);
        AssertSaves(node, 1 + entries);
    }

    [Theory]
    [InlineData(false, 4)]
    [InlineData(true, 8)]
    public void By_default_the_log_may_grow_to_twice_the_snapshot(bool scalesWithState, int entries)
    {
        ScriptedNode node = AfterLargeSnapshot(Policy with { LogBytesMax = 10_000, ScalesWithState = scalesWithState });
        for (int i = 0; i < entries; i++) node.Apply(size: 1_000);
        AssertSaves(node);
        node.Apply(size: 1_000);
        AssertSaves(node, 2 + entries);
    }

    /// <summary>With a small snapshot the log may hold 1,000 bytes, and a new snapshot has to cover that many.</summary>
    [Theory]
    [InlineData(1_000, 0, false)]
    [InlineData(1_001, 0, true)]
    [InlineData(1_000, 1, true)]
    [InlineData(999, 1, false)]
    public void A_log_above_its_limit_calls_for_a_snapshot_that_covers_a_good_part_of_it(int appliedBytes, int uncommitted, bool saves)
    {
        ScriptedNode node = Start(Policy with { LogBytesMax = 4_000 });
        node.Apply(size: 500);
        node.Save();
        node.Apply(size: appliedBytes);
        node.Append(uncommitted);
        AssertSaves(node, saves ? [2] : []);
    }

    /// <summary>The first three entries begin a save. Once it has finished, the log may hold 4,000 bytes.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void Entries_that_a_snapshot_covers_do_not_bring_the_next_one_forward(int retainedEntries)
    {
        ScriptedNode node = Start(Policy with { LogBytesMax = 4_000, RetainedEntries = retainedEntries });
        node.Apply(3, size: 1_000);
        node.Apply(2, size: 1_000);
        node.FinishSave(4_000);
        AssertSaves(node);
        node.Apply(2, size: 1_000);
        AssertSaves(node);
        node.Apply(size: 1_000);
        AssertSaves(node, 8);
    }

    [Fact]
    public void Entries_that_a_received_snapshot_covers_do_not_count_for_the_next()
    {
        ScriptedNode node = Start(Policy with { LogBytesMax = 4_000 });
        node.Apply(size: 900);
        node.Install(new LogPosition(1, 5));
        node.Apply(size: 200);
        node.Append(size: 2_000);
        AssertSaves(node);
    }

    [Theory]
    [InlineData(EntryKind.Omitted, 255, false)]
    [InlineData(EntryKind.Omitted, 256, true)]
    [InlineData(EntryKind.Noop, 256, false)]
    public void A_witness_keeps_its_log_short(EntryKind kind, int entries, bool saves)
    {
        ScriptedNode node = Following(change: MayBeWitness);
        node.Apply(entries, kind: kind);
        AssertSaves(node, saves ? [entries] : []);
    }

    [Fact]
    public void A_snapshot_that_was_not_saved_is_tried_again_after_a_pause()
    {
        ScriptedNode node = Start(Policy with { EntriesMax = 1 });
        node.Apply();
        AssertSaves(node, 1);
        node.Node.OnSnapshot(new SnapshotResult.NotSaved(), node.Now);
        node.Now += Policy.RetryInterval - Instant;
        AssertSaves(node);
        node.Now += Instant;
        AssertSaves(node, 1);
    }

    [Fact]
    public void A_node_without_snapshots_saves_none_and_reserves_no_space_for_one()
    {
        ScriptedNode leader = Leading(DefaultOptions with { Snapshots = Disabled });
        leader.Node.OnRoom(0);
        leader.Submit(1);
        leader.Pump();
        Assert.Equal((0L, 0L, false), SpaceReservedBy(leader.Batches[^1]));
        leader.Node.IsStorageFull = true;
        leader.Acknowledge();
        Assert.Equal([(1, CommandStatus.Applied)], leader.Commands);
        Assert.Equal((0, false), (leader.Requests.Count, leader.Raft.IsRoomShort));
    }

    [Fact]
    public void A_disk_that_barely_accepts_new_data_does_not_trigger_a_save_after_every_write()
    {
        ScriptedNode node = AfterLargeSnapshot(Policy with { ReserveBytes = 30_000 });
        node.Apply(size: 100);
        node.Node.OnRoom(4_100 + 20_000 + 1_000);
        node.Pump();
        Assert.Equal((true, 0), (node.Raft.IsRoomShort, node.Requests.Count));
    }

    /// <summary>The next snapshot takes the 4,000 bytes of the last one and those of the log; 1,000 are in reserve.</summary>
    [Theory]
    [InlineData(1_001, 11_002, false, false)]
    [InlineData(1_001, 11_001, true, true)]
    [InlineData(1_000, 10_999, true, false)]
    [InlineData(1_000, 7_000, true, false)]
    [InlineData(1_000, 6_999, true, true)]
    public void Without_space_for_two_snapshots_one_is_saved_if_it_frees_enough_of_the_log_or_cannot_wait(int bytes, long free, bool isShort, bool saves)
    {
        ScriptedNode node = AfterLargeSnapshot(Policy);
        node.Apply(size: bytes);
        node.Node.OnRoom(free);
        node.Pump();
        Assert.Equal(isShort, node.Raft.IsRoomShort);
        Assert.Equal(saves ? [true] : [], node.TakeRequests<SaveRequest>().Select(save => save.MayUseReserve));
        Assert.Empty(node.Requests);
    }

    [Fact]
    public void A_full_disk_calls_for_any_snapshot_then_for_the_removal_of_older_ones_and_again_after_a_pause()
    {
        ScriptedNode node = AfterLargeSnapshot(Policy);
        node.Apply();
        node.Node.IsStorageFull = true;
        node.Pump();
        Assert.True(Assert.IsType<SaveRequest>(Assert.Single(node.Requests)).MayUseReserve);
        node.FinishSave(4_000);
        node.Pump();
        Assert.IsType<SnapshotRequest.MakeRoom>(Assert.Single(node.Requests));
        node.Requests.Clear();
        node.Now += Policy.RetryInterval - Instant;
        node.Pump();
        Assert.Empty(node.Requests);
        node.Now += Instant;
        node.Pump();
        Assert.IsType<SnapshotRequest.MakeRoom>(Assert.Single(node.Requests));
    }

    [Fact]
    public void With_nothing_new_to_save_the_node_frees_space_however_long_the_log_is()
    {
        ScriptedNode node = Start(Policy with { LogBytesMax = 1 });
        node.Append();
        node.Node.OnRoom(0);
        node.Node.IsStorageFull = true;
        node.Pump();
        Assert.IsType<SnapshotRequest.MakeRoom>(Assert.Single(node.Requests));
    }

    [Theory]
    [InlineData(nameof(SnapshotResult.Stored))]
    [InlineData(nameof(SnapshotResult.NotAgreed))]
    [InlineData(nameof(SnapshotResult.Received))]
    public void Space_counts_as_low_from_when_a_leaders_snapshot_does_not_fit_until_the_next_result_for_it(string news)
    {
        ScriptedNode node = Start(Policy);
        var snapshot = new SnapshotId(new LogPosition(1, 5), 100, 0);
        node.Node.OnSnapshot(new SnapshotResult.Stored(snapshot, 0) { IsFull = true }, node.Now);
        node.Pump();
        Assert.True(node.Raft.IsRoomShort);
        Assert.IsType<SnapshotRequest.MakeRoom>(Assert.Single(node.Requests));
        if (news == nameof(SnapshotResult.Received)) node.Install(snapshot.Last);
        else if (news == nameof(SnapshotResult.Stored)) node.Node.OnSnapshot(new SnapshotResult.Stored(snapshot, 50), node.Now);
        else node.Node.OnSnapshot(new SnapshotResult.NotAgreed(snapshot), node.Now);
        node.Pump();
        Assert.False(node.Raft.IsRoomShort);
    }

    /// <summary>
    /// The waiting entry counts twice, as a follower may also hold truncated entries of earlier leaders. Half of the reserve stays free too.
    /// </summary>
    [Theory]
    [InlineData(40, true)]
    [InlineData(39, false)]
    public void A_command_is_rejected_if_it_and_the_waiting_ones_would_use_the_space_for_the_next_snapshot(long beyondSnapshot, bool isTaken)
    {
        ScriptedNode leader = Leading();
        leader.Save(4_000);
        leader.Submit(1, bytes: 30);
        leader.Node.OnRoom(4_000 + leader.Raft.Log.Bytes + (2 * leader.Raft.Log[leader.Raft.Log.LastIndex].Size) + (4 << 20) + beyondSnapshot);
        leader.Submit(2, bytes: 40);
        Assert.Equal(isTaken ? [] : [(2, CommandStatus.StorageFull)], leader.Commands);
    }

    [Theory]
    [InlineData(3_000)]
    [InlineData(300_000)]
    public void The_log_keeps_the_reserve_of_its_node_and_no_other(long reserve)
    {
        ScriptedNode node = AfterLargeSnapshot(Policy with { ReserveBytes = reserve });
        node.Append();
        node.Pump();
        Assert.Equal((true, false), OnDisk(free: 4_200 + reserve));
        Assert.Equal((false, true), OnDisk(free: 4_000));

        (bool TakesCommand, bool IsFull) OnDisk(long free)
        {
            using var log = new Persistence.FreeSpaceLog { FreeSpace = free };
            var freeSpace = new LogFreeSpace(log, new LogWorkOptions());
            freeSpace.OnAdded(node.Batches[^1]);
            return (freeSpace.Admits(Persistence.Batches.Only("Command"), 100), freeSpace.IsFull);
        }
    }

    [Fact]
    public void Every_batch_carries_the_free_space_that_the_next_snapshot_needs()
    {
        ScriptedNode node = Start(Policy with { ReserveBytes = 0 });
        Assert.Equal((100L, 50L, false), AppendAndCommit());
        Assert.Equal((200L, 200L, false), AppendAndCommit());
        node.Save(4_000);
        Assert.Equal((4_100L, 4_000L, false), AppendAndCommit());
        Assert.True(node.Node.SaveSnapshot());
        Assert.Equal((4_200L, 4_200L, true), AppendAndCommit());

        (long, long, bool) AppendAndCommit()
        {
            node.Append();
            node.Commit();
            node.Pump();
            return SpaceReservedBy(node.Batches[^1]);
        }
    }

    [Fact]
    public void A_corrupt_snapshot_is_replaced_once_regardless_of_the_policy()
    {
        ScriptedNode node = Start(Disabled);
        node.Apply();
        Scrub(node, node.Save());
        node.PumpAndPersist();
        Assert.Equal(1, node.FinishSave().Last.Index);
        AssertSaves(node);
    }

    [Fact]
    public void A_scrub_triggers_no_snapshot_unless_the_newest_is_corrupt()
    {
        ScriptedNode node = Start(Policy);
        node.Apply();
        Scrub(node, default);
        AssertSaves(node);
        SnapshotId older = node.Save();
        node.Apply();
        node.Save();
        Scrub(node, older);
        AssertSaves(node);
    }

    [Fact]
    public void A_corrupt_snapshot_is_replaced_once_the_node_has_applied_all_entries_that_it_covers()
    {
        ScriptedNode node = Following(options: DefaultOptions with { ApplyEntriesMax = 1 });
        node.Append(2);
        Scrub(node, node.Install(new LogPosition(1, 2)));
        AssertSaves(node);
        AssertSaves(node, 2);
    }

    [Fact]
    public void An_older_snapshot_that_was_being_written_does_not_replace_a_corrupt_one()
    {
        ScriptedNode node = Following(entries: 1);
        Assert.True(node.Node.SaveSnapshot());
        Scrub(node, node.Install(new LogPosition(1, 5)));
        node.FinishSave();
        AssertSaves(node, 5);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_leaders_snapshot_replaces_a_corrupt_one_if_it_is_installed(bool isTaken)
    {
        ScriptedNode node = Following(entries: 1);
        Scrub(node, node.Save());
        node.Install(new LogPosition(1, 5), isVouchedFor: isTaken);
        AssertSaves(node, isTaken ? [] : [1]);
    }

    [Fact]
    public void A_corrupt_part_of_the_log_goes_into_a_snapshot_when_all_of_it_is_applied()
    {
        ScriptedNode node = Start(Disabled with { RetainedEntries = 100 });
        node.Append(3);
        node.Node.OnLogDamaged(3, node.Now);
        node.Node.OnLogDamaged(1, node.Now);
        node.Commit(2);
        AssertSaves(node);
        node.Commit(3);
        node.Pump();
        node.FinishSave();
        Assert.Equal(3, node.Raft.Log.Base.Index);
        AssertSaves(node);
    }

    private static ScriptedNode Start(SnapshotPolicy policy) => Following(options: new NodeOptions { Snapshots = policy });

    private static ScriptedNode AfterLargeSnapshot(SnapshotPolicy policy)
    {
        ScriptedNode node = Start(policy);
        node.Apply();
        node.Save(4_000);
        return node;
    }

    private static void Scrub(ScriptedNode node, SnapshotId corrupted) =>
        node.Node.OnSnapshot(new SnapshotResult.Scrubbed(new ScrubStep(1, EndsPass: true, DamagedSnapshot: corrupted)), node.Now);

    private static (long FullBelow, long LeavesFree, bool IsBeside) SpaceReservedBy(PersistBatch batch) =>
        (batch.FullBelow, batch.LeavesFree, batch.IsBesideSnapshot);

    /// <summary>Ends the pass, and asserts that the requested snapshots end at these indices.</summary>
    private static void AssertSaves(ScriptedNode node, params long[] indices)
    {
        node.Pump();
        Assert.Equal(indices, node.TakeRequests<SaveRequest>().Select(save => save.Capture.Last.Index));
    }
}
