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

/// <summary>Tests the last record of a log, which may have been acknowledged although nothing shows that it was synced (D5).</summary>
public sealed class TornOrCorruptedTests
{
    [Theory]
    [InlineData(40)]
    [InlineData(700)]
    [InlineData(1700)]
    public void A_flipped_bit_in_the_last_record_is_repaired_however_many_sectors_it_spans(int payloadBytes)
    {
        Entry last = StorageUnderTest.MakeEntry(1, 4, payloadBytes);
        using SimulatedDisk disk = EndingWith(last);
        (string file, long offset, long length) = LogCorruptor.Find(disk, 4);
        for (long at = 0; at < length; at += at < RecordHeader.Bytes ? 1 : 37)
        {
            using SimulatedDisk copy = disk.Copy();
            copy.FlipBit(file, offset + at, (int)(at % 8));
            LogRecovery found = LogCorruptor.Reopen(copy, out List<Entry> entries);
            Assert.Equal((at, 4, 1, 0L, RecoveryReason.None), (at, entries.Count, found.Repairs, found.TornBytes, found.Recovery));
            Assert.True(StorageUnderTest.Same(last, entries[^1]));
        }
    }

    [Fact]
    public void A_sector_that_was_never_written_is_a_torn_write_even_if_it_differs_in_only_one_bit()
    {
        byte[] payload = new byte[700];
        payload[600] = 1;
        using SimulatedDisk disk = EndingWith(new Entry(new LogPosition(1, 4), EntryKind.Command, payload));
        (string file, long offset, _) = LogCorruptor.Find(disk, 4);
        disk.FlipBit(file, offset + RecordHeader.Bytes + 600, 0);
        LogRecovery found = LogCorruptor.Reopen(disk, out List<Entry> entries);
        Assert.Equal((3, 0, RecoveryReason.None), (entries.Count, found.Repairs, found.Recovery));
        Assert.True(found.TornBytes > 0);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(8)]
    [InlineData(9)]
    [InlineData(600)]
    public void Torn_bytes_are_counted_up_to_the_last_byte_of_the_file(int fromEnd)
    {
        using SimulatedDisk disk = EndingWith(StorageUnderTest.MakeEntry(1, 4, 40));
        (string file, long offset, long length) = LogCorruptor.Find(disk, 4);
        int at = disk.Peek(file).Length - fromEnd;
        disk.Poke(file, at, [0xA7]);
        long wordEnd = (at / 8 * 8) + 8;
        Assert.Equal(wordEnd - offset - length, LogCorruptor.Reopen(disk, out List<Entry> entries).TornBytes);
        Assert.Equal(4, entries.Count);
        Assert.Equal(0, LogCorruptor.Reopen(disk, out _).TornBytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_torn_record_is_counted_in_a_new_file_and_in_a_recycled_one(bool isRecycled)
    {
        using SimulatedDisk disk = OneRecordInLastSegment(isRecycled, out long last);
        LogCorruptor.Garble(disk, last);
        LogRecovery found = LogCorruptor.Reopen(disk, out _);
        Assert.Equal((last - 1, RecoveryReason.None), (found.LastPosition.Index, found.Recovery));
        Assert.True(found.TornBytes > 0);
    }

    /// <summary>The lost hard-state slot may have shown that the record was durable, and the record may have been a vote.</summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(false, 1)]
    [InlineData(true, 0)]
    [InlineData(true, 1)]
    public void A_record_that_looks_torn_is_not_discarded_if_a_hard_state_slot_is_also_lost(bool isRecycled, int place)
    {
        using SimulatedDisk disk = OneRecordInLastSegment(isRecycled, out long last);
        LogCorruptor.Garble(disk, last);
        LogCorruptor.LoseHardStateSlot(disk, place);
        Assert.Throws<StorageDamagedException>(() => LogCorruptor.Reopen(disk, out _));
        Assert.Equal(RecoveryReason.Damaged, LogCorruptor.Reopen(disk, out _, isForReading: true).Recovery);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Old_content_of_a_recycled_file_is_not_counted_as_torn_even_if_a_hard_state_slot_is_lost(int place)
    {
        using SimulatedDisk disk = OneRecordInLastSegment(isRecycled: true, out long last);
        LogCorruptor.LoseHardStateSlot(disk, place);
        LogRecovery found = LogCorruptor.Reopen(disk, out _);
        Assert.Equal((last, 0L, RecoveryReason.Damaged), (found.LastPosition.Index, found.TornBytes, found.Recovery));
    }

    [Theory]
    [InlineData("1:1 1:2? ~1:3", false)]
    [InlineData("1:1 1:2? 1:3", true)]
    public void An_intact_record_after_a_bad_one_proves_corruption_only_if_there_was_a_sync_between_them(string script, bool isCorrupted)
    {
        using var segments = new ScriptedSegments(script);
        LogReplay replay = segments.Replay();
        Assert.Equal(("1:1", isCorrupted, !isCorrupted), (EntryText.Of(replay.Entries), replay.IsCorrupted, replay.TornBytes > 0));
    }

    /// <summary>The record's sectors of zeros look like a torn write, but a segment that has a successor was synced (D8).</summary>
    [Fact]
    public void A_flipped_bit_at_the_end_of_a_closed_segment_is_repaired_although_the_next_segment_is_unreadable()
    {
        using var disk = new SimulatedDisk();
        var zeros = new Entry(new LogPosition(1, 1), EntryKind.Command, new byte[2400]);
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            log.Write(LogHarness.Batch(zeros));
            log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(1, 2, 2400)));
            log.Sync();
        }

        disk.FlipBit(SegmentName.Of(1), SegmentHeader.Bytes + RecordHeader.Bytes, 0);
        disk.Poke(SegmentName.Of(2), 0, new byte[SegmentHeader.Bytes + RecordHeader.Bytes]);
        LogRecovery found = LogCorruptor.Reopen(disk, out List<Entry> entries);
        Assert.Equal((1, RecoveryReason.Damaged), (found.Repairs, found.Recovery));
        Assert.True(StorageUnderTest.Same(zeros, Assert.Single(entries)));
    }

    private static SimulatedDisk EndingWith(Entry last)
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, LogCorruptor.OneSegment))
        {
            LogHarness.Append(log, 1, 1, 3);
            log.Write(LogHarness.Batch(last));
            log.Sync();
        }

        // This also loses the hard-state file's record of how far the log is durable.
        LogHarness.LoseEverythingUnsynced(disk);
        return disk;
    }

    private static SimulatedDisk OneRecordInLastSegment(bool isRecycled, out long last)
    {
        var disk = new SimulatedDisk();
        last = 0;
        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny with { RecycledSegmentsMax = isRecycled ? 1 : 0 }))
        {
            while (log.SegmentCount < 2) LogHarness.Append(log, 1, ++last, 1);
            log.DropBefore(last);
            while (log.SegmentCount < 2) LogHarness.Append(log, 1, ++last, 1);
        }

        LogHarness.LoseEverythingUnsynced(disk);
        Assert.True(SegmentHeader.TryRead(disk.Peek(SegmentName.Of(3)), out SegmentHeader header));
        Assert.Equal(isRecycled, header.IsRecycled);
        return disk;
    }
}
