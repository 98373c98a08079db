using DEngine.Core.Persistence;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>Tests what each kind of record means to a replay. For the scripts, see <see cref="ScriptedSegments"/>.</summary>
public sealed class ReplayedRecordsTests
{
    [Theory]
    [InlineData("1:1 1:3", "contains entry 3 at offset 560, where entry 2 was expected")]
    [InlineData("1:1 1:0", "contains entry 0 at offset 560, where entry 2 was expected")]
    [InlineData("1:1 1:2? 1:3 1:5", "contains entry 5 at offset 656, where entry 4 was expected")]
    [InlineData("1:1 1:2! 1:3 @ well 1:3", "contains entry 3 at offset 704, where entry 2 was expected")]
    [InlineData("1:1 1:2! @ damaged 1:3", "contains entry 3 at offset 656, where entry 2 was expected")]
    public void An_entry_without_a_predecessor_is_rejected_unless_corruption_explains_it(string script, string message)
    {
        using var log = new ScriptedSegments(script);
        Assert.Contains(message, Assert.Throws<StorageDamagedException>(() => log.Replay()).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1:1 1:2 2:2", "1:1 2:2", 1, 2, 0)]
    [InlineData("1:1 1:2 cut=2", "1:1", 1, 1, 0)]
    [InlineData("1:1 cut=1 ^2:7 2:8", "2:7 2:8", 7, 8, 7)]
    [InlineData("1:1 1:2 1:3 drop=3=1", "1:3", 3, 3, 3)]
    [InlineData("1:1 1:2 drop=3=1 2:2", "2:2", 2, 2, 2)]
    [InlineData("1:1 1:2 1:3 drop=3=1 +1:2", "1:2 1:3", 2, 3, 3)]
    [InlineData("1:1 drop=5=1 +1:3", "1:3", 3, 3, 5)]
    [InlineData("1:1 1:2? 1:3", "1:1", 1, 1, 0)]
    [InlineData("1:1 1:2? 1:3 | drop=2=2", "", 2, 1, 2)]
    [InlineData("|? 1:5 1:6", "1:5 1:6", 5, 6, 0)]
    [InlineData("|! @ damaged 1:5", "1:5", 5, 5, 0)]
    public void The_extent_is_that_of_the_entries_before_the_first_gap(string script, string entries, long first, long last, long droppedBefore)
    {
        using var log = new ScriptedSegments(script);
        LogReplay replay = log.Replay();
        Assert.Equal((entries, new LogExtent(first, last), droppedBefore), (EntryText.Of(replay.Entries), replay.Extent, replay.DroppedBefore));
    }

    [Theory]
    [InlineData("1:1 1:2 | 1:3 | term=5", "2 3 0")]
    [InlineData("1:1 1:2 1:3 | 2:2", "1 2")]
    [InlineData("1:1 1:2 1:3 | cut=3", "2 0")]
    [InlineData("1:1 1:2 1:3 | cut=3 cut=2", "1 0")]
    [InlineData("1:1 1:2 1:3 | cut=1 ^2:9", "0 9")]
    [InlineData("1:1 1:2 1:3 drop=4=1 | ^2:2", "1 2")]
    [InlineData("1:1 1:2? 1:3 | +1:2", "3 2")]
    public void Entries_that_later_segments_have_replaced_do_not_keep_a_segment_from_being_dropped(string script, string highest)
    {
        using var log = new ScriptedSegments(script);
        Assert.Equal(highest, string.Join(' ', log.Replay().Segments.Select(segment => segment.HighestIndex)));
    }

    [Theory]
    [InlineData("1:1 1:2", 1, 560)]
    [InlineData("1:1 ~1:2", 1, 512)]
    [InlineData("1:1 1:2 |", 2, 512)]
    public void The_last_record_or_else_the_header_shows_how_far_the_log_was_synced(string script, long sequence, long offset)
    {
        using var log = new ScriptedSegments(script);
        LogReplay replay = log.Replay();
        Assert.Equal((LogAddress.At(sequence, offset), log.End, log.Chain), (replay.SyncedThrough, replay.End, replay.Chain));
        Assert.Equal(log.Regions.Count, replay.RecordCount);
    }

    [Theory]
    [InlineData("1:1 | 1:2 drop=2=2", false)]
    [InlineData("1:1 damaged | 1:2", false)]
    [InlineData("1:1 | term=1? 1:2", false)]
    [InlineData("1:1 | 1:2", true)]
    [InlineData("1:1 unsynced | 1:2", true)]
    public void A_first_segment_may_be_missing_only_if_it_was_dropped_or_its_drop_record_may_be_lost(string script, bool isRejected)
    {
        using var log = new ScriptedSegments(script);
        log.Disk.Delete(SegmentName.Of(1));
        if (!isRejected) Assert.Equal("1:2", EntryText.Of(log.Replay().Entries));
        else Assert.StartsWith($"{SegmentName.Of(1)} is missing", Assert.Throws<StorageDamagedException>(() => log.Replay()).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1:1 1:2! 1:3 @ well", "1:1", false)]
    [InlineData("1:1 1:2! 1:3 well @", "1:1 | 1:3", true)]
    [InlineData("1:1 1:2? 1:3 well", "1:1 | 1:3", true)]
    [InlineData("1:1 1:2! 1:3 @ damaged +1:2 well", "1:1 1:2 1:3", false)]
    [InlineData("1:1 2:2! 3:3 @ damaged +2:2 well", "1:1 2:2 3:3", false)]
    [InlineData("1:1 2:2! 3:3 @ damaged +2:2", "1:1 2:2 | 3:3", true)]
    [InlineData("1:1 2:2! 3:3 @ damaged +2:2 damaged", "1:1 2:2 | 3:3", true)]
    [InlineData("1:1 1:2! 1:3 @ unsynced +1:2", "1:1 1:2 | 1:3", true)]
    [InlineData("1:1 1:2! 1:3 term=1! @ damaged +1:2", "1:1 1:2 | 1:3", true)]
    [InlineData("1:1 1:2? 1:3 damaged 2:4", "1:1 | 1:3 | 2:4", true)]
    [InlineData("1:1 |! 1:2 @ well", "1:1 1:2", false)]
    [InlineData("1:1 |! 1:2 well @", "1:1 1:2", true)]
    [InlineData("|? 1:1 well", "1:1", true)]
    public void An_incarnation_record_applies_only_to_corruption_that_was_marked_before_it(string script, string entries, bool isCorrupted) =>
        Check(script, entries, isCorrupted);

    [Theory]
    [InlineData("1:1 1:2 cut=1 damaged", "| 1:1 1:2")]
    [InlineData("1:1 1:2 cut=1 damaged unsynced", "| 1:1 1:2")]
    [InlineData("1:1 1:2 cut=1 damaged drop=1=1", "| 1:1 1:2")]
    [InlineData("1:1 1:2 cut=1 damaged well", "")]
    [InlineData("1:1 1:2 cut=1 unsynced", "")]
    public void A_log_that_was_emptied_for_a_lost_snapshot_keeps_its_entries_for_peers_until_its_recovery_ends(string script, string entries) =>
        Check(script, entries, isCorrupted: false);

    [Theory]
    [InlineData("1:1 term=1? 1:2", "1:1 1:2")]
    [InlineData("1:1 term=1? 2:2", "1:1 | 2:2")]
    [InlineData("1:1 term=1! 2:2 @", "1:1 | 2:2")]
    [InlineData("1:1 term=1! @ 2:2", "1:1 2:2")]
    [InlineData("1:1? 1:2", "| 1:2")]
    [InlineData("1:1 1:2? 1:3 | 1:4 drop=4=2 term=1! @ 2:5", "1:4 2:5")]
    public void Entries_are_joined_across_a_lost_region_within_one_term_or_if_the_writer_knew_of_the_loss(string script, string entries) =>
        Check(script, entries, isCorrupted: true);

    [Theory]
    [InlineData("1:1 1:2? 1:3 | 1:4 drop=4=2", "1:4", 0)]
    [InlineData("1:1 1:2? 1:3 1:4 cut=4 | 1:4 drop=4=2", "1:4", 0)]
    [InlineData("|? 1:1 | 1:2 drop=2=2", "1:2", 0)]
    [InlineData("1:1 | 1:2? 1:3 drop=2=2", "| 1:3", 1)]
    [InlineData("1:1 1:2? 1:3 | 1:4? 1:5 drop=4=2", "| 1:5", 1)]
    public void Corruption_is_forgotten_when_its_segments_are_dropped(string script, string entries, int corruptions)
    {
        Check(script, entries, corruptions > 0);
        using var log = new ScriptedSegments(script);
        LogReplay replay = log.Replay();
        Assert.Equal((corruptions, corruptions, 0), (replay.Corruptions.Count, replay.Lost.Count, replay.LostHeaders.Count));
    }

    [Theory]
    [InlineData("1:1 | 1:2", 3, 1)]
    [InlineData("1:1 1:2? 1:3 | 1:4", 1, 1)]
    [InlineData("1:1 1:2? 1:3 | 1:4 drop=4=2", 3, 1)]
    [InlineData("1:1 1:2! 1:3 @ damaged | +1:2", 1, 2)]
    [InlineData("1:1 1:2! 1:3 @ damaged | well", 3, 2)]
    public void A_segment_with_a_gap_is_kept_while_the_gap_is_open_and_is_dropped_with_the_segment_that_closed_it(
        string script, long firstToKeep, long lastToLeave)
    {
        using var log = new ScriptedSegments(script);
        FilledGaps gaps = log.Replay().Gaps;
        Assert.Equal((firstToKeep, lastToLeave), (gaps.FirstToKeep(3), gaps.LastToRemove(1)));
    }

    private static void Check(string script, string entries, bool isCorrupted)
    {
        using var log = new ScriptedSegments(script);
        LogReplay replay = log.Replay();
        Assert.Equal((entries, isCorrupted, isCorrupted), (EntryText.Of(replay.Entries, replay.Pieces), replay.IsCorrupted, replay.Corruptions.Count > 0));
    }
}
