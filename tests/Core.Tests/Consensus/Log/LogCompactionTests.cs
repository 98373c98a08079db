using DEngine.Core.Log;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Tests.Snapshots;

public sealed class LogCompactionTests
{
    [Theory]
    [InlineData(0, 250)]
    [InlineData(600, 600)]
    [InlineData(5000, 1000)]
    public void The_byte_limit_of_the_log_is_lower_with_a_small_snapshot(long snapshotBytes, long logBytes) =>
        Assert.Equal(logBytes, new LogCompaction(new SnapshotPolicy { LogBytesMax = 1000 }).BytesMax(snapshotBytes, isSendingSnapshot: false));

    private const long NoTransfer = long.MaxValue;

    private readonly RaftLog _log = new();
    private readonly LogCompaction _compaction = new(new SnapshotPolicy { RetainedEntries = 10, LogBytesMax = 1000 });

    public LogCompactionTests()
    {
        for (long index = 1; index <= 100; index++) _log.Append(new Entry(new LogPosition(1, index), EntryKind.Noop, default));
    }

    [Fact]
    public void Entries_a_little_before_the_snapshot_are_kept()
    {
        Assert.True(Compact(snapshotIndex: 50));
        Assert.Equal(41, _log.FirstIndex);
    }

    [Theory]
    [InlineData(50, 0, 51)]
    [InlineData(51, 0, 41)]
    [InlineData(21, 20, 51)]
    [InlineData(20, 20, 41)]
    public void Corruption_forces_compaction_only_if_it_lies_between_the_start_of_the_log_and_the_end_of_the_snapshot(
        long corrupted, long dropped, long firstIndex)
    {
        if (dropped > 0) _log.DropThrough(dropped);
        _compaction.CorruptedThrough = corrupted;
        Compact(snapshotIndex: 50);
        Assert.Equal(firstIndex, _log.FirstIndex);
    }

    [Fact]
    public void Nothing_is_kept_before_the_snapshot_when_free_space_is_low()
    {
        Assert.True(Compact(snapshotIndex: 50, keepsLeast: true));
        Assert.Equal(51, _log.FirstIndex);
    }

    [Fact]
    public void Entries_after_a_snapshot_in_transit_to_a_peer_are_kept()
    {
        Assert.True(Compact(snapshotIndex: 50, transferIndex: 20));
        Assert.Equal(21, _log.FirstIndex);
    }

    [Fact]
    public void Entries_that_are_not_applied_are_kept()
    {
        Assert.True(Compact(snapshotIndex: 50, appliedIndex: 30));
        Assert.Equal(31, _log.FirstIndex);
    }

    [Fact]
    public void A_corrupt_part_is_dropped_as_soon_as_a_snapshot_covers_it()
    {
        _compaction.CorruptedThrough = 45;
        Compact(snapshotIndex: 44);
        Assert.Equal(35, _log.FirstIndex);
        Compact(snapshotIndex: 46);
        Assert.Equal(47, _log.FirstIndex);
    }

    [Fact]
    public void The_disk_is_notified_at_startup_after_a_truncation_and_when_entries_are_dropped()
    {
        Assert.True(Compact(snapshotIndex: 5));
        Assert.False(Compact(snapshotIndex: 5));
        _compaction.OnTruncated();
        Assert.True(Compact(snapshotIndex: 5));
        Assert.False(Compact(snapshotIndex: 5));
        Assert.True(Compact(snapshotIndex: 11));
    }

    [Fact]
    public void The_log_may_grow_while_a_snapshot_is_sent() =>
        Assert.True(_compaction.BytesMax(long.MaxValue, isSendingSnapshot: true) > _compaction.BytesMax(long.MaxValue, isSendingSnapshot: false));

    private bool Compact(long snapshotIndex, long transferIndex = NoTransfer, long appliedIndex = 100, bool keepsLeast = false) =>
        _compaction.Compact(_log, snapshotIndex, transferIndex, appliedIndex, keepsLeast);
}
