using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Storage.Tests.Wal.Replay;

namespace DEngine.Storage.Tests.Wal.Calls;

/// <summary>Dropping a corrupted segment removes nothing that the next startup needs.</summary>
public sealed class DropAfterCorruptionTests : IDisposable
{
    private readonly LogBench _bench = new();

    /// <summary>Otherwise a node that also loses that snapshot starts empty, and considers its log complete (K2).</summary>
    [Fact]
    public void A_log_that_was_emptied_for_a_snapshot_still_records_that_after_the_scrub_drops_the_segment()
    {
        _bench.Begin(10);
        _bench.Commit(new PersistBatch { TruncateFrom = 1, RestartsAfter = 20 });
        LogCorruptor.Garble(_bench.Disk, 3);
        for (int step = 0; step < 10; step++) _bench.Log.Scrub(4096);
        Assert.Equal("2", _bench.Segments);
        Assert.Equal(21, _bench.Open().DroppedBefore);
    }

    /// <summary>Only the gap explains why the entries after it are not part of the log.</summary>
    [Fact]
    public void A_segment_with_a_gap_is_kept_as_long_as_the_segment_in_which_the_recovery_ended()
    {
        _bench.BeginWithGap(100, lost: 3);
        _bench.Commit(new PersistBatch { Recovery = RecoveryReason.None });
        _bench.Log.DropBefore(40);
        string left = _bench.Segments;
        Assert.Equal(left.Contains('4', StringComparison.Ordinal), left.Contains('1', StringComparison.Ordinal));
        Assert.Equal(RecoveryReason.None, _bench.Open(snapshot: 39).Recovery);
    }

    public void Dispose() => _bench.Dispose();
}
