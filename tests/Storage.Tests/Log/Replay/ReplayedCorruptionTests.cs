using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>Tests what a replay reports about unreadable regions. For the scripts, see <see cref="ScriptedSegments"/>.</summary>
public sealed class ReplayedCorruptionTests
{
    private const string UpToBorder = "1:1 1:2 1:3 1:4 1:5 1:6 1:7 1:8 1:9 1:10";

    [Theory]
    [InlineData("1:1 term=1? 1:2", "0:0", true)]
    [InlineData("1:1 term=1? term=2", "0:0", false)]
    [InlineData("1:1 1:2 term=1! @ cut=2", "0:0", false)]
    [InlineData("1:1 1:2? 1:3", "0:0", false)]
    [InlineData("1:1 1:2? 1:3", "1:2", true)]
    [InlineData("|? 1:3", "1:2", true)]
    [InlineData("|? 1:3", "1:1", false)]
    public void A_corrupted_log_is_complete_if_it_ends_in_an_entry_and_lacks_only_entries_that_the_snapshot_covers(
        string script, string snapshot, bool isIntact)
    {
        using var log = new ScriptedSegments(script);
        Assert.Equal(isIntact, log.Replay(snapshot: EntryText.Position(snapshot)).IsComplete);
    }

    [Fact]
    public void A_snapshot_that_covers_the_gap_makes_the_log_begin_after_the_snapshot()
    {
        using var log = new ScriptedSegments("1:1 1:2? 1:3 1:4 1:5");
        LogReplay replay = log.Replay(snapshot: new LogPosition(1, 3));
        Assert.Equal((4L, 4L, new LogExtent(4, 5)), (replay.CoveredBefore, replay.DroppedBefore, replay.Extent));
        Assert.Equal("1:4 1:5", EntryText.Of(replay.Entries, replay.Pieces));
    }

    [Fact]
    public void A_header_is_rebuilt_without_loss_if_the_first_record_of_its_segment_continues_the_chain()
    {
        using var log = new ScriptedSegments("1:1 term=2 |? 2:2");
        LogReplay replay = log.Replay();
        Assert.Equal(log.Headers[1] with { IsRecycled = true }, Assert.Single(replay.Headers));
        Assert.Equal(("1:1 2:2", false, 0), (EntryText.Of(replay.Entries), replay.IsCorrupted, replay.LostHeaders.Count));
    }

    [Theory]
    [InlineData("1:1 |?", false)]
    [InlineData("1:1 |? 1:2? 1:3", false)]
    [InlineData("1:1 term=1? 1:2 |? 1:3", false)]
    [InlineData("1:1 1:2? term=1 |? 1:3", true)]
    [InlineData("1:1 |! 1:2", false)]
    public void A_header_is_a_guess_that_records_the_end_of_the_log_if_the_chain_index_or_term_is_uncertain(string script, bool isVoteCertain)
    {
        using var log = new ScriptedSegments(script);
        LogReplay replay = log.Replay();
        SegmentHeader guess = Assert.Single(replay.LostHeaders);
        Assert.Equal((2L, log.End.Packed, log.Headers[1].PreviousChecksum), (guess.Sequence, guess.GuessedAt, guess.PreviousChecksum));
        Assert.Equal([log.Headers[0], guess], replay.Segments.Select(segment => segment.Header));
        Assert.Equal((true, isVoteCertain, 0), (replay.IsCorrupted, replay.IsHardStateCertain, replay.Headers.Count));
    }

    /// <summary>
    /// The second segment's header shows that entry 2 is lost. If the replay ignored that, it would record nothing, and the first startup that
    /// begins with the second segment would find the remaining entries after a gap.
    /// </summary>
    [Fact]
    public void The_header_of_a_segment_reveals_its_lost_first_entry_even_if_the_first_header_of_the_log_is_a_guess()
    {
        using var log = new ScriptedSegments("1:1! @ well drop=2=1 | 1:2? 1:3 1:4");
        log.Write(log.Headers[0] with { GuessedAt = 1 });
        LogReplay replay = log.Replay(snapshot: new LogPosition(1, 3));
        Assert.Equal((true, 4L), (replay.IsComplete, replay.CoveredBefore));
    }

    [Theory]
    [InlineData("1:1 1:2 1:3 cut=2? | drop=2=2")]
    [InlineData("1:1 1:2 1:3 cut=2? | drop=2=2 |")]
    public void Truncated_entries_do_not_reappear_if_the_truncate_record_is_lost_in_a_dropped_segment_that_still_exists(string script)
    {
        using var log = new ScriptedSegments(script);
        LogRecovery found = LogCorruptor.Reopen(log.Disk, out List<Entry> entries, isForReading: true);
        Assert.Equal((RecoveryReason.None, 0), (found.Recovery, entries.Count));
    }

    [Theory]
    [InlineData("1:1! 1:2 ^2:2! 2:3 @ damaged +2:2 well", "2:2 2:3")]
    [InlineData("1:1! 1:2 2:2! 2:3! 2:4 @ damaged +2:3", "2:3 2:4")]
    [InlineData("|! 1:2! @ damaged +1:2 1:3", "1:2 1:3")]
    public void A_log_that_had_no_entry_before_its_gap_begins_with_the_first_repaired_entry(string script, string entries)
    {
        using var log = new ScriptedSegments(script);
        Assert.Equal(entries, EntryText.Of(log.Replay().Entries));
    }

    [Fact]
    public void A_segment_without_a_header_is_rejected_if_it_does_not_continue_the_previous_one()
    {
        using var log = new ScriptedSegments("1:1 1:2 |? 1:3");
        log.CutFile(log.Regions[1].Address);
        Assert.Contains("or rebuilt from the previous segment", Assert.Throws<StorageDamagedException>(() => log.Replay()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_header_that_disagrees_with_an_intact_previous_segment_is_rejected()
    {
        using var log = new ScriptedSegments("1:1 term=2 unsynced |");
        SegmentHeader right = log.Headers[1];
        SegmentHeader[] wrong =
            [right with { NextIndex = 3 }, right with { HardState = default }, right with { Incarnation = default }, right with { PreviousChecksum = 1 }];
        foreach (SegmentHeader header in wrong)
        {
            log.Write(header);
            Assert.Contains("does not continue", Assert.Throws<StorageDamagedException>(() => log.Replay()).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_guessed_header_counts_as_corruption_and_is_not_trusted()
    {
        using var log = new ScriptedSegments("1:1 term=2 |! 1:2 @");
        LogReplay replay = log.Replay();
        Assert.Equal((2L, false), (replay.HardState.Term, replay.IsHardStateCertain));
        Assert.EndsWith("(the segment header had to be rebuilt)", Assert.Single(replay.Corruptions), StringComparison.Ordinal);
    }

    [Fact]
    public void The_next_header_restores_a_lost_term_and_a_lost_incarnation()
    {
        using var log = new ScriptedSegments("1:1 term=2? unsynced? 1:2 | 1:3");
        LogReplay replay = log.Replay();
        Assert.Equal((2L, true, RecoveryReason.UnsyncedLost), (replay.HardState.Term, replay.IsHardStateCertain, replay.Incarnation.Recovery));
    }

    [Theory]
    [InlineData("1:1 1:2? 1:3", 1)]
    [InlineData("1:1 1:2? | 1:3", 1)]
    [InlineData("1:1 1:2? ~1:3", 1)]
    [InlineData("1:1 |? 1:2? 1:3", 1)]
    [InlineData("1:1 1:2! 1:3", 1)]
    [InlineData("1:1 1:2! 1:3 @", -1)]
    [InlineData("1:1 1:2! 1:3 @ 1:4", -1)]
    [InlineData("1:1 1:2! 1:3 | 1:4 drop=4=2", -1)]
    [InlineData("1:1 1:2! 1:3 | 1:4? 1:5 drop=4=2", 3)]
    public void A_region_must_be_marked_as_lost_if_it_is_unreadable_or_its_mark_records_a_log_end_that_is_gone(string script, int record)
    {
        using var log = new ScriptedSegments(script);
        LogReplay replay = log.Replay(reach: log.End);
        LostRegion[] expected = record < 0 ? [] : [log.Regions[record]];
        Assert.Equal(expected, replay.Lost);
        Assert.Equal((log.End, log.Chain, false), (replay.End, replay.Chain, replay.IsTailLost));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_log_that_ends_before_its_durable_end_has_lost_its_tail_and_has_no_region_to_mark(bool isCut)
    {
        using var log = new ScriptedSegments("1:1 1:2?");
        if (isCut) log.CutFile(log.Regions[1].Address);
        LogReplay replay = log.Replay(reach: log.End);
        Assert.Equal((true, false, log.Regions[1].Address, 0L, 0), (replay.IsTailLost, replay.IsComplete, replay.End, replay.TornBytes, replay.Lost.Count));
        Assert.Contains("durable up to offset 608", Assert.Single(replay.Corruptions), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("1:1 1:2?", false, false)]
    [InlineData("1:1 1:2?", true, true)]
    [InlineData("1:1", true, false)]
    public void A_torn_end_is_a_lost_tail_only_if_the_hard_state_file_may_have_recorded_it_as_durable(string script, bool isReachUncertain, bool isLost)
    {
        using var log = new ScriptedSegments(script);
        LogReplay replay = log.Replay(reach: LogAddress.At(1, 560), isReachUncertain: isReachUncertain);
        Assert.Equal((isLost, isLost, "1:1"), (replay.IsTailLost, replay.IsCorrupted, EntryText.Of(replay.Entries)));
    }

    [Fact]
    public void Data_after_corruption_in_an_earlier_segment_is_not_counted_as_a_torn_end_of_a_full_last_segment()
    {
        using var log = new ScriptedSegments("1:1 1:2? 1:3 | 1:4");
        log.CutFile(log.End);
        Assert.Equal(0, log.Replay().TornBytes);
    }

    [Theory]
    [InlineData("1:11", "the data after index 10")]
    [InlineData("1:11 ~well", "the data after index 10")]
    [InlineData("^1:20", "entries 11 to 20")]
    [InlineData("+1:20", "entries 11 to 20")]
    [InlineData("cut=20", "the data after index 10")]
    public void A_last_record_that_spans_two_sectors_of_a_recycled_file_and_has_one_flipped_bit_counts_as_lost(string last, string range)
    {
        using var log = new ScriptedSegments($"{UpToBorder} {last}");
        log.Write(log.Headers[0] with { IsRecycled = true });
        log.Write(LogAddress.At(1, log.Regions[10].Address.Offset + 40), [1]);
        LogReplay replay = log.Replay();
        Assert.Equal(log.Regions[10], Assert.Single(replay.Lost));
        Assert.Equal((UpToBorder, log.End, log.Chain, 0), (EntryText.Of(replay.Entries), replay.End, replay.Chain, replay.Repairs.Count));
        Assert.EndsWith($"{range} cannot be read (the record is intact except for one bit)", Assert.Single(replay.Corruptions), StringComparison.Ordinal);
    }
}
