using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Tests.Wal.Calls;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>
/// Tests a segment header that is unreadable after a lost entry. Open cannot derive such a header from the earlier records, so it writes a
/// guessed header, which records where the log ended at that time.
/// </summary>
public sealed class GuessedHeaderTests
{
    /// <summary>
    /// The log loses its tail, so it ends before the position that the guessed header records. The leader's entry 11 is then written before that
    /// position, and the record that ends the recovery is written after it.
    /// </summary>
    [Fact]
    public void Entries_written_after_the_log_lost_the_end_recorded_in_a_guessed_header_are_kept()
    {
        using var bench = new LogBench();
        bench.Begin(10);
        LogHarness.Append(bench.Log, 2, 11, 40);
        (string file, long end, _) = LogCorruptor.Find(bench.Disk, 41);
        LogCorruptor.Garble(bench.Disk, 11);
        LoseHeader(bench);
        bench.Open();

        bench.Disk.Poke(file, end, new byte[LogHarness.Tiny.SegmentBytes - end]);
        Assert.Equal(new LogPosition(1, 10), bench.Open().LastPosition);
        LogHarness.Append(bench.Log, 2, 11, 20);
        bench.Commit(new PersistBatch { Recovery = RecoveryReason.None });

        LogRecovery found = bench.Open();
        Assert.Equal((RecoveryReason.None, new LogPosition(2, 30)), (found.Recovery, found.LastPosition));
    }

    /// <summary>The second startup finds the guessed header, which is no evidence of the vote.</summary>
    [Fact]
    public void The_vote_is_known_without_the_hard_state_file_if_no_record_is_lost_between_it_and_the_header()
    {
        using var bench = new LogBench();
        var vote = new HardState(3, new NodeId(2));
        bench.BeginWithGap(10, lost: 5);
        bench.Commit(new PersistBatch { HardState = vote });
        LogHarness.Append(bench.Log, 1, 5, 30);
        Assert.Equal("1 2", bench.Segments);
        LoseHeader(bench);
        for (int start = 0; start < 2; start++)
        {
            bench.Log.Dispose();
            LogCorruptor.LoseHardStateSlot(bench.Disk, 0);
            Assert.Equal(vote, bench.Open().HardState);
        }
    }

    /// <summary>Only the header recorded that the file is not recycled, and therefore has no old bytes after its records.</summary>
    [Fact]
    public void An_older_vote_is_not_accepted_if_the_header_the_last_record_and_the_newer_hard_state_slot_are_unreadable()
    {
        using var bench = new LogBench();
        (string file, long vote) = VoteAndLoseItsCopy(bench);
        bench.Disk.Poke(file, vote, [.. Enumerable.Repeat((byte)0xA7, RecordHeader.Bytes)]);
        LoseHeader(bench);
        Assert.Throws<StorageDamagedException>(() => bench.Open());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    [InlineData(8)]
    [InlineData(47)]
    public void An_older_vote_is_not_accepted_if_the_segment_is_truncated_within_the_last_vote_and_its_copy_is_lost(int bytesLeft)
    {
        using var bench = new LogBench();
        (string file, long vote) = VoteAndLoseItsCopy(bench);
        bench.Disk.Truncate(file, vote + bytesLeft);
        Assert.Throws<StorageDamagedException>(() => bench.Open());
    }

    /// <returns>The position of the vote's record in the log.</returns>
    private static (string File, long Offset) VoteAndLoseItsCopy(LogBench bench)
    {
        bench.Begin(40);
        bench.Commit(new PersistBatch { HardState = new HardState(3, new NodeId(2)) });
        (string file, long offset, long length) = LogCorruptor.Find(bench.Disk, 40);
        bench.Log.Dispose();
        byte[] copy = bench.Disk.Peek(HardStateFile.Name);
        LogCorruptor.LoseHardStateSlot(bench.Disk, BitConverter.ToInt64(copy, 8) > BitConverter.ToInt64(copy, HardStateFile.SlotBytes + 8) ? 0 : 1);
        return (file, offset + length);
    }

    private static void LoseHeader(LogBench bench) => bench.Disk.Poke(SegmentName.Of(2), 0, new byte[SegmentHeader.Bytes]);
}
