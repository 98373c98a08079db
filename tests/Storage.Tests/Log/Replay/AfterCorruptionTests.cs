using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>Data after a corrupted region is used only as far as it can be verified.</summary>
public sealed class AfterCorruptionTests
{
    private static readonly HardState Voted = new(2, new NodeId(3));

    /// <summary>The log is 1:1 to 1:5, 2:6, and four more; the snapshot ends at index 6.</summary>
    [Theory]
    [InlineData(6, 2, 2, true)]
    [InlineData(6, 3, 2, false)]
    [InlineData(6, 2, 1, false)]
    [InlineData(4, 3, 2, true)]
    [InlineData(4, 3, 3, false)]
    [InlineData(8, 2, 2, false)]
    public void A_snapshot_compensates_for_corruption_only_if_the_later_entries_provably_follow_it(
        long lost, long termBehind, long termOfSnapshot, bool isIntact)
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, LogCorruptor.OneSegment))
        {
            LogHarness.Append(log, 1, 1, 5);
            LogHarness.Append(log, 2, 6, 1);
            LogHarness.Append(log, termBehind, 7, 4);
        }

        LogCorruptor.Garble(disk, lost);
        LogRecovery found = LogCorruptor.Reopen(disk, out _, new LogPosition(termOfSnapshot, 6));
        Assert.Equal(isIntact ? (RecoveryReason.None, 10L) : (RecoveryReason.Damaged, lost - 1), (found.Recovery, found.LastPosition.Index));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_vote_after_the_corruption_is_certain_without_the_hard_state_file(int place)
    {
        using SimulatedDisk disk = VotingAfterEntryTen(LogCorruptor.OneSegment, entries: 20);
        LogCorruptor.Garble(disk, 5);
        LogCorruptor.LoseHardStateSlot(disk, place);
        LogRecovery found = LogCorruptor.Reopen(disk, out List<Entry> entries);
        Assert.Equal((Voted, RecoveryReason.Damaged, 4, false), (found.HardState, found.Recovery, entries.Count, found.MayBeFilled));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_segment_header_after_the_corruption_makes_the_vote_certain_without_the_hard_state_file(int place)
    {
        using SimulatedDisk disk = VotingAfterEntryTen(LogHarness.Tiny, entries: 50);
        LogCorruptor.Garble(disk, 15);
        LogCorruptor.LoseHardStateSlot(disk, place);
        LogRecovery found = LogCorruptor.Reopen(disk, out List<Entry> entries);
        Assert.Equal((Voted, RecoveryReason.Damaged, 14), (found.HardState, found.Recovery, entries.Count));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Corruption_after_the_last_vote_and_in_the_hard_state_file_leaves_a_log_that_opens_only_for_reading(int place)
    {
        using SimulatedDisk disk = VotingAfterEntryTen(LogCorruptor.OneSegment, entries: 20);
        LogCorruptor.Garble(disk, 15);
        LogCorruptor.LoseHardStateSlot(disk, place);
        Assert.Throws<StorageDamagedException>(() => LogCorruptor.Reopen(disk, out _));
        LogRecovery found = LogCorruptor.Reopen(disk, out List<Entry> entries, isForReading: true);
        Assert.Equal((RecoveryReason.Damaged, 14), (found.Recovery, entries.Count));
    }

    [Theory]
    [InlineData("index")]
    [InlineData("term")]
    [InlineData("vote")]
    [InlineData("life")]
    [InlineData("chain")]
    public void An_intact_header_that_contradicts_the_previous_segment_is_rejected(string field)
    {
        using SimulatedDisk disk = VotingAfterEntryTen(LogHarness.Tiny, entries: 50);
        byte[] bytes = disk.Peek(SegmentName.Of(2))[..SegmentHeader.Bytes];
        Assert.True(SegmentHeader.TryRead(bytes, out SegmentHeader header));
        SegmentHeader forged = field switch
        {
            "index" => header with { NextIndex = header.NextIndex + 1 },
            "term" => header with { HardState = new HardState(1, Voted.VotedFor) },
            "vote" => header with { HardState = new HardState(Voted.Term, NodeId.None) },
            "life" => header with { Incarnation = new LogIncarnation(7, RecoveryReason.None) },
            _ => header with { PreviousChecksum = ~header.PreviousChecksum },
        };
        forged.Write(bytes);
        disk.Poke(SegmentName.Of(2), 0, bytes);
        StorageDamagedException error = Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(disk));
        Assert.Contains("does not continue the previous segment", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_recovery_that_ended_before_the_corruption_does_not_discard_the_entries_kept_for_peers()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, LogCorruptor.OneSegment))
        {
            LogHarness.Append(log, 1, 1, 20);
            log.Write(new PersistBatch { Ticket = 1, Recovery = RecoveryReason.UnsyncedLost });
            log.Write(new PersistBatch { Ticket = 2, TruncateFrom = 15 });
            log.Write(new PersistBatch { Ticket = 3, Recovery = RecoveryReason.None });
            log.Sync();
        }

        LogCorruptor.Garble(disk, 5);
        LogRecovery found = LogCorruptor.Reopen(disk, out _);
        Assert.Equal(RecoveryReason.Damaged, found.Recovery);
        Assert.Equal([(15L, 20L), (6L, 14L)], found.Pieces!.Select(piece => (piece[0].Index, piece[^1].Index)));
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 4)]
    public void An_entry_that_overwrites_entries_before_a_gap_is_joined_to_the_prefix_only_after_a_repair(bool isFilled, int sound)
    {
        var log = new SparseLog();
        for (long index = 1; index <= 5; index++) log.Add(StorageUnderTest.MakeEntry(1, index));
        log.OnUnreadableRegion();
        log.WriterKnewAllCorruption = false;
        log.Add(StorageUnderTest.MakeEntry(2, 6));
        if (isFilled) log.Fill(StorageUnderTest.MakeEntry(1, 6));
        log.Add(StorageUnderTest.MakeEntry(3, 4));
        Assert.Equal((sound, isFilled), (log.BeforeFirstGap(1).Length, log.IsComplete(1)));
    }

    [Fact]
    public void A_repaired_gap_is_forgotten_when_its_last_segment_is_dropped()
    {
        var gaps = new FilledGaps();
        gaps.Open(1);
        gaps.EndRecovery(3);
        gaps.Drop(3);
        Assert.Equal(3, gaps.LastToRemove(1));
        gaps.Drop(4);
        Assert.Equal(1, gaps.LastToRemove(1));
    }

    [Theory]
    [InlineData(4, "the data after index 4")]
    [InlineData(5, "the data after index 4")]
    [InlineData(6, "entries 5 to 6")]
    public void Corruption_is_reported_as_a_range_only_if_several_entries_are_known_to_be_affected(long last, string words) =>
        Assert.Equal($"file is corrupted at offset 9: {words} cannot be read (it was)", LogErrors.Describe("file", 9, 5, last, "it was"));

    [Fact]
    public void A_corrupted_log_needs_as_many_reads_as_an_intact_one()
    {
        using SimulatedDisk intact = VotingAfterEntryTen(LogHarness.Tiny, entries: 80);
        using SimulatedDisk corrupted = intact.Copy();
        LogCorruptor.Garble(corrupted, 50);
        Assert.Equal(ReadsOfFirstSegment(intact), ReadsOfFirstSegment(corrupted));

        static int ReadsOfFirstSegment(SimulatedDisk disk)
        {
            var recorder = new OperationRecorder();
            disk.Faults = recorder;
            LogHarness.Recover(disk);
            return recorder.Operations.Count(operation => operation.Kind == DiskOperationKind.Read && operation.File == SegmentName.Of(1));
        }
    }

    private static SimulatedDisk VotingAfterEntryTen(WriteAheadLogOptions options, int entries)
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = LogHarness.Open(disk, options);
        LogHarness.Append(log, 1, 1, 10);
        log.Write(new PersistBatch { Ticket = 1, HardState = Voted });
        LogHarness.Append(log, 2, 11, entries - 10);
        return disk;
    }
}
