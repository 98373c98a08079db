using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;

namespace DEngine.Storage.Tests.Wal.Files;

/// <summary>Tests the arithmetic of addresses, of a log's index range, and of the segments that must be dropped together.</summary>
public sealed class LogBoundsTests
{
    [Theory]
    [InlineData(1, 0, true)]
    [InlineData(int.MaxValue, uint.MaxValue, true)]
    [InlineData(0, 0, false)]
    [InlineData(int.MaxValue + 1L, 0, false)]
    [InlineData(1, -1, false)]
    [InlineData(1, uint.MaxValue + 1L, false)]
    public void An_address_fits_its_packed_form_or_is_rejected(long sequence, long offset, bool fits)
    {
        if (fits) Assert.Equal(new LogAddress(sequence, offset), LogAddress.Unpack(LogAddress.At(sequence, offset).Packed));
        else Assert.Throws<InvariantViolationException>(() => LogAddress.At(sequence, offset));
    }

    [Theory]
    [InlineData(20, 5, 9, false)]
    [InlineData(6, 5, 5, false)]
    [InlineData(5, 5, 4, true)]
    [InlineData(2, 2, 1, true)]
    public void A_truncation_before_the_first_entry_also_moves_the_first_index(long from, long first, long last, bool isEmpty)
    {
        var extent = new LogExtent(5, 9);
        extent.Truncate(from);
        Assert.Equal((first, last, isEmpty), (extent.First, extent.Last, extent.IsEmpty));
    }

    [Fact]
    public void An_entry_follows_the_last_one_or_begins_an_empty_log()
    {
        Assert.Throws<InvariantViolationException>(() => new LogExtent(5, 5).Append(7));
        Assert.Throws<InvariantViolationException>(() => new LogExtent(5, 5).Restart(7));
        Assert.Throws<InvariantViolationException>(() => LogExtent.New.Restart(0));
        LogExtent extent = LogExtent.New;
        extent.Restart(7);
        extent.Append(8);
        Assert.Equal(new LogExtent(7, 8), extent);
        extent = new LogExtent(5, 4);
        extent.Append(5);
        Assert.Equal(new LogExtent(5, 5), extent);
    }

    [Theory]
    [InlineData(2, 2, 2)]
    [InlineData(3, 3, 5)]
    [InlineData(4, 3, 5)]
    [InlineData(5, 3, 5)]
    [InlineData(6, 6, 6)]
    public void Segments_from_a_gap_to_its_last_repair_are_dropped_together(long sequence, long firstToKeep, long lastToLeave)
    {
        var gaps = new FilledGaps();
        gaps.Open(4);
        gaps.Open(3);
        gaps.Open(4);
        gaps.Fill(4);
        gaps.EndRecovery(5);
        Assert.Equal((firstToKeep, lastToLeave), (gaps.FirstToKeep(sequence), gaps.LastToRemove(sequence)));
    }

    [Fact]
    public void Overlapping_gaps_are_dropped_together()
    {
        var gaps = new FilledGaps();
        gaps.Open(2);
        gaps.EndRecovery(4);
        gaps.Open(4);
        gaps.GiveUp(6);
        Assert.Equal((2, 6), (gaps.FirstToKeep(6), gaps.LastToRemove(2)));
    }

    [Fact]
    public void The_end_of_a_recovery_without_a_gap_keeps_no_segment()
    {
        var gaps = new FilledGaps();
        gaps.EndRecovery(5);
        Assert.Equal((4, 2), (gaps.FirstToKeep(4), gaps.LastToRemove(2)));
    }

    [Theory]
    [InlineData(3, 3)]
    [InlineData(4, 9)]
    public void An_open_gap_keeps_every_later_segment_until_its_own_segment_is_dropped(long firstNeeded, long firstToKeep)
    {
        var gaps = new FilledGaps();
        gaps.Open(3);
        gaps.Drop(firstNeeded);
        Assert.Equal((2, firstToKeep), (gaps.FirstToKeep(2), gaps.FirstToKeep(9)));
    }

    [Theory]
    [InlineData(5, 3)]
    [InlineData(6, 5)]
    public void A_repaired_gap_is_forgotten_when_its_last_segment_is_dropped(long firstNeeded, long firstToKeep)
    {
        var gaps = new FilledGaps();
        gaps.Open(3);
        gaps.EndRecovery(5);
        gaps.Drop(firstNeeded);
        Assert.Equal(firstToKeep, gaps.FirstToKeep(5));
    }
}
