using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Tests.Wal.Calls;
using DEngine.Storage.Wal.Format;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>
/// The first segment has all entries, and the second has corruption that the node has recovered from. Such corruption does not explain a missing
/// segment, because the startup that found it would have rewritten a lost drop record.
/// </summary>
public sealed class LostFirstSegmentTests
{
    [Theory]
    [InlineData(0, SegmentHeader.Bytes + RecordHeader.Bytes)]
    [InlineData(SegmentHeader.Bytes, RecordHeader.Bytes)]
    public void A_missing_first_segment_is_detected_despite_a_guessed_header_or_a_record_marked_as_lost(int offset, int bytes)
    {
        using var bench = new LogBench();
        BeginWithVotesInSecondSegment(bench);
        Recover(bench, offset, bytes);
        LogRecovery intact = bench.Open();
        Assert.Equal((RecoveryReason.None, 10), (intact.Recovery, intact.LastPosition.Index));

        bench.Log.Dispose();
        bench.Disk.Lose(SegmentName.Of(1));
        StorageDamagedException rejection = Assert.Throws<StorageDamagedException>(() => bench.Open());
        Assert.Contains($"{SegmentName.Of(1)} is missing", rejection.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_dropped_segment_is_not_reported_missing_if_corruption_has_destroyed_the_drop_record()
    {
        using var bench = new LogBench();
        BeginWithVotesInSecondSegment(bench);
        bench.Log.DropBefore(11);
        bench.Commit(new PersistBatch { HardState = new HardState(1000, NodeId.None) });
        Assert.Equal("2", bench.Segments);
        Recover(bench, SegmentHeader.Bytes, 4 * RecordHeader.Bytes);
        Assert.Equal(RecoveryReason.None, bench.Open().Recovery);
    }

    /// <summary>Creates a log whose second segment has three records.</summary>
    private static void BeginWithVotesInSecondSegment(LogBench bench)
    {
        bench.Begin(10);
        long term = 1;
        while (bench.Log.SegmentCount < 2) Vote();
        Vote();
        Vote();

        void Vote() => bench.Commit(new PersistBatch { HardState = new HardState(++term, NodeId.None) });
    }

    private static void Recover(LogBench bench, int offset, int bytes)
    {
        bench.Log.Dispose();
        bench.Disk.Poke(SegmentName.Of(2), offset, new byte[bytes]);
        Assert.Equal(RecoveryReason.Damaged, bench.Open().Recovery);
        bench.Commit(new PersistBatch { Recovery = RecoveryReason.None });
    }
}
