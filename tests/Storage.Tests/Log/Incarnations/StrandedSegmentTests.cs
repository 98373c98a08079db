using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Storage.Tests.Wal.Calls;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>
/// Segment 2 begins with the repair of a gap in segment 1, and is inconsistent without that segment. Both were dropped, but only segment 1 was
/// removed. Segment 3 holds an entry and the drop record.
/// </summary>
public sealed class StrandedSegmentTests : IDisposable
{
    private const int Entry = SegmentHeader.Bytes, Drop = Entry + 88;

    private readonly LogBench _bench = new();
    private readonly long _last = 32;

    public StrandedSegmentTests()
    {
        _bench.BeginWithRepairedGap(32, lost: 2);
        while (_bench.Log.SegmentCount < 3) _bench.Commit(LogBench.Entry(++_last));
        DiskJournal.Failing(_bench.Disk, "rename 2.log", DiskFaultKind.Full);
        _bench.Log.DropBefore(_last);
        _bench.Log.Dispose();
        _bench.Disk.Faults = null;
        Assert.Equal("2 3", _bench.Segments);
    }

    public void Dispose() => _bench.Dispose();

    [Theory]
    [InlineData(Entry + 60)]
    [InlineData(Drop + 4)]
    [InlineData(Drop + 24)]
    public void A_flipped_bit_in_or_before_the_drop_is_repaired(int offset)
    {
        _bench.Disk.FlipBit(SegmentName.Of(3), offset, 1);
        LogState state = LogHarness.Recover(_bench.Disk, out LogRecovery found);
        Assert.Equal((RecoveryReason.None, _last), (found.Recovery, Assert.Single(state.Entries).Index));
    }

    [Fact]
    public void A_lost_record_before_the_drop_begins_a_recovery()
    {
        using (WriteAheadLog log = OpenAndKeepStranded()) LogHarness.Append(log, 1, _last + 1, 1);
        _bench.Disk.Poke(SegmentName.Of(3), Entry, new byte[RecordHeader.Bytes]);
        Assert.Equal(RecoveryReason.Damaged, _bench.Open(snapshot: _last - 1).Recovery);
    }

    [Fact]
    public void A_drop_record_after_an_incomplete_write_is_ignored()
    {
        using var log = new ScriptedSegments("1:1 1:5 | 1:6 drop=6=2 | 1:7? ~drop=8=3");
        LogRecovery found = LogCorruptor.Reopen(log.Disk, out List<Entry> entries, isForReading: true);
        Assert.Equal((RecoveryReason.None, "1:6"), (found.Recovery, EntryText.Of([.. entries])));
    }

    [Fact]
    public void An_inspection_reads_the_same_records_as_a_startup_and_reports_each_once()
    {
        List<long> offsets = [];
        LogInspection found = LogInspection.Read(_bench.Disk, (in LoggedRecord record) => offsets.Add(record.Offset));
        Assert.Equal(("", _last, _last), (found.Damage, found.FirstIndex, found.LastIndex));
        Assert.Equal([Entry, Drop], offsets);
    }

    /// <summary>Opens the log and restores segment 2, as a power loss may restore a file whose removal was not durable.</summary>
    private WriteAheadLog OpenAndKeepStranded()
    {
        byte[] stranded = _bench.Disk.Peek(SegmentName.Of(2));
        WriteAheadLog log = LogHarness.Open(_bench.Disk);
        _bench.Disk.Create(SegmentName.Of(2)).Dispose();
        _bench.Disk.Poke(SegmentName.Of(2), 0, stranded);
        return log;
    }
}
