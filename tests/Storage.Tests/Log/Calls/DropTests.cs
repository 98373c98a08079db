using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Calls;

/// <summary>Tests which segments are dropped from the log, and when (D7).</summary>
public sealed class DropTests : IDisposable
{
    private readonly LogBench _bench = new();

    [Fact]
    public void The_drop_record_is_durable_before_a_segment_is_removed_and_a_spare_is_deleted_when_space_is_requested()
    {
        _bench.Begin(40);
        var journal = new DiskJournal(_bench.Disk);
        _bench.Log.GiveBack();
        _bench.Log.DropBefore(33);
        _bench.Log.GiveBack();
        Assert.Equal("write 2.log, sync 2.log, rename 1.log, sync ., delete 1.old, sync .", $"{journal}");
    }

    [Theory]
    [InlineData("vote")]
    [InlineData("opening")]
    [InlineData("recovery")]
    public void A_segment_is_kept_exactly_as_long_as_its_last_entry_is_needed(string then)
    {
        _bench.Begin(32);
        _bench.Commit(new PersistBatch { HardState = new HardState(2, default) });
        if (then == "recovery") _bench.Commit(new PersistBatch { Recovery = RecoveryReason.Damaged });
        if (then == "opening") _bench.Open();
        _bench.Log.DropBefore(32);
        Assert.Equal("1 2", _bench.Segments);
        _bench.Log.DropBefore(33);
        Assert.Equal("2", _bench.Segments);
    }

    [Theory]
    [InlineData(32, 10, "1 2")]
    [InlineData(32, 11, "2")]
    [InlineData(33, 10, "1 2")]
    [InlineData(33, 11, "2")]
    public void Truncated_entries_do_not_keep_a_segment_from_being_dropped(int entries, long dropBefore, string left)
    {
        _bench.Begin(entries);
        _bench.Commit(new PersistBatch { TruncateFrom = 11 });
        _bench.Commit(LogBench.Entry(11));
        _bench.Log.DropBefore(dropBefore);
        Assert.Equal(left, _bench.Segments);
    }

    [Fact]
    public void Repeating_a_drop_removes_a_segment_that_was_closed_in_the_meantime()
    {
        _bench.Begin(32);
        _bench.Log.DropBefore(33);
        _bench.Commit(LogBench.Entry(33));
        _bench.Log.DropBefore(33);
        Assert.Equal("2", _bench.Segments);
    }

    /// <summary>A new segment takes 4608 bytes. With a payload of 8560 bytes, the open segment has twice that, including the drop record.</summary>
    [Theory]
    [InlineData(8568, 3, 9217, "2")]
    [InlineData(8568, 3, (4 << 16) - 1, "2")]
    [InlineData(8568, 3, 4 << 16, "1")]
    [InlineData(8568, 3, 9216, "1")]
    [InlineData(8568, 2, 9217, "1")]
    [InlineData(8560, 3, 9217, "1")]
    public void The_open_segment_is_dropped_if_it_is_large_and_not_needed_and_free_space_is_low_but_sufficient(
        int payloadBytes, long dropBefore, long free, string left)
    {
        _bench.Options = LogHarness.Tiny with { SegmentBytes = 1 << 16 };
        _bench.Open();
        _bench.Commit(LogBench.Entry(1, payloadBytes: 0));
        _bench.Commit(LogBench.Entry(2, payloadBytes));
        _bench.LeaveFree(free);
        _bench.Log.DropBefore(dropBefore);
        Assert.Equal(left, _bench.Segments);
    }

    [Fact]
    public void Entries_in_the_same_batch_as_a_drop_of_the_open_segment_go_to_the_next_segment()
    {
        _bench.Options = LogHarness.Tiny with { SegmentBytes = 1 << 16 };
        _bench.Open();
        _bench.Commit(LogBench.Entry(1, payloadBytes: 9000));
        _bench.LeaveFree(1 << 16);
        PersistBatch batch = LogBench.Entry(2);
        batch.DropBefore = 2;
        _bench.Commit(batch);
        Assert.Equal("2", _bench.Segments);
        LogHarness.LoseEverythingUnsynced(_bench.Disk);
        LogRecovery found = _bench.Open(snapshot: 1);
        Assert.Equal((2, RecoveryReason.None), (found.LastPosition.Index, found.Recovery));
    }

    [Theory]
    [InlineData(150, 151, 4096, "6")]
    [InlineData(150, 151, 4095, null)]
    [InlineData(150, 150, 4096, null)]
    [InlineData(160, 160, 4096, null)]
    [InlineData(160, 161, 4096, "7")]
    public void The_segment_with_a_repair_is_closed_early_if_no_entry_is_needed_and_the_next_segment_fits(int entries, long dropBefore, long free, string? left)
    {
        _bench.BeginWithRepairedGap(entries, lost: 2);
        _bench.Log.DropBefore(dropBefore);
        _bench.LeaveFree(free);
        if (left is null)
        {
            AssertNothingIsFreed();
            return;
        }

        _bench.Log.GiveBack();
        Assert.Equal(left, _bench.Segments);
    }

    [Fact]
    public void A_spare_segment_provides_enough_space_to_close_the_segment_with_a_repair()
    {
        _bench.BeginWithRepairedGap(150, lost: 40);
        _bench.Log.DropBefore(151);
        Assert.Equal("2 3 4 5", _bench.Segments);
        _bench.LeaveFree(0);
        _bench.Log.GiveBack();
        Assert.Equal("hard-state 6.log", DiskJournal.FilesOf(_bench.Disk));
    }

    [Fact]
    public void A_segment_that_holds_back_no_other_is_not_closed_early()
    {
        _bench.Begin(10);
        _bench.Log.DropBefore(11);
        AssertNothingIsFreed();
    }

    [Fact]
    public void No_segment_is_closed_early_while_the_gap_is_open()
    {
        _bench.BeginWithGap(150, lost: 2);
        _bench.Log.DropBefore(151);
        AssertNothingIsFreed();
    }

    [Fact]
    public void No_segment_is_closed_early_in_a_log_that_is_not_based_on_a_snapshot()
    {
        _bench.BeginWithRepairedGap(150, lost: 2);
        _bench.Commit(new PersistBatch { TruncateFrom = 1 });
        AssertNothingIsFreed();
    }

    [Fact]
    public void No_segment_is_closed_early_in_a_log_that_has_failed()
    {
        _bench.BeginWithRepairedGap(150, lost: 2);
        _bench.Log.DropBefore(151);
        DiskJournal.Failing(_bench.Disk, "write", DiskFaultKind.IoError);
        Assert.Throws<IOException>(() => _bench.Log.Write(LogBench.Entry(151)));
        AssertNothingIsFreed();
    }

    [Fact]
    public void After_the_held_back_segments_are_dropped_later_segments_wait_for_a_drop_again()
    {
        _bench.Options = LogHarness.Tiny with { RecycledSegmentsMax = 0 };
        _bench.BeginWithRepairedGap(150, lost: 2);
        _bench.Log.DropBefore(151);
        _bench.Log.GiveBack();
        _bench.Commit(LogBench.Entry(151, payloadBytes: 3000));
        Assert.Equal("6 7", _bench.Segments);
        AssertNothingIsFreed();
    }

    [Fact]
    public void A_drop_whose_record_does_not_fit_on_the_disk_has_no_effect_and_is_written_when_retried()
    {
        _bench.Begin(10);
        DiskJournal.Failing(_bench.Disk, "write", DiskFaultKind.Full);
        Assert.Throws<DiskFullException>(() => _bench.Log.DropBefore(5));
        _bench.Disk.Faults = null;
        _bench.Log.DropBefore(5);
        Assert.Equal(5, _bench.Open().DroppedBefore);
    }

    public void Dispose() => _bench.Dispose();

    private void AssertNothingIsFreed()
    {
        var journal = new DiskJournal(_bench.Disk);
        _bench.Log.GiveBack();
        Assert.Empty(journal.Changes);
    }
}
