using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Calls;

/// <summary>
/// Tests the completeness status in the hard-state file. The status says whether the log holds everything that the node has acknowledged, and
/// decides whether peers may repair a gap in it (Y5). Boot ID 0 stands for disk-first mode.
/// </summary>
public sealed class LogCompletenessTests : IDisposable
{
    private readonly LogBench _bench = new();

    [Theory]
    [InlineData(0, "Whole")]
    [InlineData(1, "WholeInMemory")]
    public void Each_Open_durably_marks_an_intact_log_as_complete(long boot, string completeness)
    {
        _bench.Options = LogBench.MemoryFirst(boot);
        _bench.Open();
        Assert.Equal(completeness, Durable());
        _bench.ChangeHardStateFile(completeness: LogCompleteness.Unknown);
        _bench.Open();
        Assert.Equal(completeness, Durable());
    }

    [Theory]
    [InlineData(0, "Whole", 0, false, "MayBeFilled")]
    [InlineData(0, "Whole", 1, false, "MayBeFilledInMemory")]
    [InlineData(0, "MayBeFilled", 0, false, "MayBeFilled")]
    [InlineData(0, "Incomplete", 0, false, "Incomplete")]
    [InlineData(0, "Unknown", 0, false, "Incomplete")]
    [InlineData(0, "WholeInMemory", 0, false, "Incomplete")]
    [InlineData(1, "WholeInMemory", 1, false, "MayBeFilledInMemory")]
    [InlineData(1, "WholeInMemory", 1, true, "Incomplete")]
    [InlineData(1, "WholeInMemory", 2, false, "Incomplete")]
    [InlineData(1, "MayBeFilledInMemory", 1, false, "MayBeFilledInMemory")]
    [InlineData(1, "MayBeFilledInMemory", 2, false, "Incomplete")]
    public void Peers_may_repair_a_gap_only_if_nothing_else_can_be_missing(long boot, string before, long nextBoot, bool hasFailed, string after)
    {
        Corrupt(boot, before);
        if (hasFailed) new UnsyncedLossMarker(_bench.Disk, null).Write();
        _bench.Options = LogBench.MemoryFirst(nextBoot);
        bool isFillable = after != "Incomplete";
        Assert.Equal((isFillable, after), (_bench.Open().MayBeFilled, Durable()));
        Assert.Equal(isFillable ? "Lost Life HardState" : "Lost Life HardState Truncate", _bench.ControlRecordKinds());
        Assert.Equal((isFillable, after), (_bench.Open().MayBeFilled, Durable()));
    }

    [Theory]
    [InlineData(0, "Whole", 0, RecoveryReason.None)]
    [InlineData(0, "Incomplete", 0, RecoveryReason.Damaged)]
    [InlineData(0, "WholeInMemory", 0, RecoveryReason.Damaged)]
    [InlineData(1, "WholeInMemory", 1, RecoveryReason.None)]
    [InlineData(1, "WholeInMemory", 2, RecoveryReason.UnsyncedLost)]
    public void A_snapshot_compensates_for_corruption_only_if_the_log_was_complete_before(long boot, string before, long nextBoot, RecoveryReason expected)
    {
        Corrupt(boot, before);
        _bench.Options = LogBench.MemoryFirst(nextBoot);
        Assert.Equal(expected, _bench.Open(snapshot: 5).Recovery);
    }

    [Fact]
    public void A_recovering_log_writes_a_lost_record_for_new_corruption_but_not_for_known_corruption()
    {
        _bench.BeginWithGap(10, lost: 3);
        _bench.Open();
        Assert.Equal("Lost Life HardState", _bench.ControlRecordKinds());
        LogCorruptor.Garble(_bench.Disk, 7);
        _bench.Open();
        Assert.Equal("Lost Lost Life HardState Life", _bench.ControlRecordKinds());
    }

    [Fact]
    public void A_recovering_log_records_that_a_snapshot_now_covers_its_gap()
    {
        _bench.BeginWithGap(10, lost: 3);
        _bench.ChangeHardStateFile(completeness: LogCompleteness.Incomplete);
        Assert.Equal(6, _bench.Open(snapshot: 5).DroppedBefore);
        Assert.Equal(6, _bench.Open().DroppedBefore);
    }

    [Theory]
    [InlineData("entry", true)]
    [InlineData("cut", true)]
    [InlineData("vote", false)]
    [InlineData("fill and entry", false)]
    public void The_repair_of_a_gap_is_durably_abandoned_before_anything_replaces_the_entries_after_it(string write, bool isGivenUp)
    {
        _bench.BeginWithGap(10, lost: 3);
        PersistBatch batch = write switch
        {
            "entry" => LogBench.Entry(3),
            "cut" => new PersistBatch { TruncateFrom = 2 },
            "vote" => new PersistBatch { HardState = new HardState(2, default) },
            _ => LogBench.Entry(11),
        };
        if (write == "fill and entry") batch.Fills.Add(StorageUnderTest.MakeEntry(1, 3, 40));
        batch.FilledThrough = 10;
        var journal = new DiskJournal(_bench.Disk);
        _bench.Log.Write(batch);
        Assert.Equal(isGivenUp ? "write hard-state, sync hard-state, write 1.log" : "write 1.log", $"{journal}");
        Assert.Equal(isGivenUp ? "Incomplete" : "MayBeFilled", Durable());
    }

    [Theory]
    [InlineData(0, "Whole")]
    [InlineData(1, "WholeInMemory")]
    public void The_hard_state_file_records_the_start_of_a_recovery_before_the_log_does_and_its_end_afterwards(long boot, string whole)
    {
        _bench.Options = LogBench.MemoryFirst(boot);
        _bench.Begin(3);
        _bench.Commit(new PersistBatch { Committed = 2 });
        Assert.Equal(2, _bench.Copy().Committed);
        _bench.Log.Write(new PersistBatch { Recovery = RecoveryReason.Damaged });
        Assert.Equal(("Incomplete", 0), (Durable(), _bench.Copy(isDurable: true).Committed));
        _bench.Log.Sync();
        _bench.Log.Write(new PersistBatch { Recovery = RecoveryReason.None });
        Assert.Equal((LogCompleteness.Incomplete, 0), (_bench.Copy().Completeness, _bench.Copy().Committed));

        // If the disk is too full to write the hard-state file, a later sync writes the status.
        DiskJournal.Failing(_bench.Disk, "write hard-state", DiskFaultKind.Full);
        _bench.Log.Sync();
        _bench.Disk.Faults = null;
        _bench.Log.Sync();
        Assert.Equal(whole, $"{_bench.Copy().Completeness}");
    }

    [Theory]
    [InlineData("MayBeFilled")]
    [InlineData("Incomplete")]
    public void Abandoned_entries_after_a_gap_do_not_keep_a_segment_from_being_dropped(string completeness)
    {
        _bench.Begin(100);
        _bench.ChangeHardStateFile(completeness: Enum.Parse<LogCompleteness>(completeness));
        LogCorruptor.Garble(_bench.Disk, 3);
        _bench.Open();
        LogHarness.Append(_bench.Log, 2, 3, 40);
        _bench.Log.DropBefore(40);
        Assert.Equal("5", _bench.Segments);
    }

    [Fact]
    public void Peers_do_not_repair_a_gap_with_no_entries_after_it()
    {
        _bench.Begin(10);
        _bench.Log.Finish();
        LogCorruptor.Garble(_bench.Disk, 10);
        Assert.Equal((false, "Incomplete"), (_bench.Open().MayBeFilled, Durable()));
    }

    public void Dispose() => _bench.Dispose();

    private string Durable() => $"{_bench.Copy(isDurable: true).Completeness}";

    private void Corrupt(long boot, string completeness)
    {
        _bench.Options = LogBench.MemoryFirst(boot);
        _bench.Begin(10);
        _bench.ChangeHardStateFile(completeness: Enum.Parse<LogCompleteness>(completeness));
        LogCorruptor.Garble(_bench.Disk, 3);
    }
}
