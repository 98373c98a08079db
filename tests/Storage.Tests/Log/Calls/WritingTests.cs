using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Tests.Wal.Files;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Calls;

/// <summary>Tests where records are written, when the hard-state file is synced, and the state after a device failure.</summary>
public sealed class WritingTests : IDisposable
{
    private readonly LogBench _bench = new();

    [Theory]
    [InlineData("vote", 48)]
    [InlineData("recovery", 48)]
    [InlineData("fill", 88)]
    [InlineData("entry", 88)]
    public void A_batch_goes_into_the_next_segment_if_it_would_use_the_space_reserved_for_control_records(string part, int bytes)
    {
        foreach (int beyond in new[] { 0, 8 })
        {
            using var bench = new LogBench();
            bench.Open();
            bench.Commit(LogBench.Entry(1, payloadBytes: 2816 - 48 - bytes + beyond));
            bench.Commit(part switch
            {
                "vote" => new PersistBatch { HardState = new HardState(2, default) },
                "recovery" => new PersistBatch { Recovery = RecoveryReason.None },
                "fill" => new PersistBatch { Fills = { StorageUnderTest.MakeEntry(1, 1, 40) }, FilledThrough = 1 },
                _ => LogBench.Entry(2),
            });
            Assert.Equal(beyond == 0 ? 1 : 2, bench.Log.SegmentCount);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_segment_accepts_sixteen_drop_or_truncate_records(bool isCut)
    {
        _bench.Begin(32);
        for (int i = 1; i <= 17; i++)
        {
            _bench.Commit(isCut ? new PersistBatch { TruncateFrom = 33 - i } : new PersistBatch { DropBefore = 1 + i });
            Assert.Equal(i <= 16 ? 1 : 2, _bench.Log.SegmentCount);
        }
    }

    [Fact]
    public void A_full_segment_on_a_full_disk_accepts_the_record_that_starts_a_recovery()
    {
        _bench.Begin(32);
        _bench.LeaveFree(0);
        _bench.Commit(new PersistBatch { Recovery = RecoveryReason.Damaged });
        Assert.Equal(RecoveryReason.Damaged, _bench.Open().Recovery);
    }

    [Fact]
    public void No_segment_is_closed_while_it_contains_the_remains_of_a_rejected_write()
    {
        _bench.Begin(1);
        DiskJournal.Failing(_bench.Disk, "write 1.log", DiskFaultKind.Full, keptBytes: 20);
        Assert.Throws<DiskFullException>(() => _bench.Log.Write(LogBench.Entry(2)));
        Assert.Throws<DiskFullException>(() => _bench.Log.Write(LogBench.Entry(2, payloadBytes: 3000)));
        Assert.Equal("1", _bench.Segments);
    }

    [Fact]
    public void A_log_keeps_two_files_open_and_none_when_it_is_closed()
    {
        _bench.Begin(70);
        Assert.Equal((3, 2), (_bench.Log.SegmentCount, _bench.Disk.OpenFiles));
        _bench.Log.Dispose();
        Assert.Equal((0, 0), (_bench.Log.SegmentCount, _bench.Disk.OpenFiles));
        Assert.Throws<IOException>(_bench.Log.Sync);
    }

    [Theory]
    [InlineData((1 << 20) - 8, false)]
    [InlineData(1 << 20, true)]
    public void The_hard_state_file_is_synced_after_each_mebibyte_of_log(int bytes, bool isSynced)
    {
        _bench.Options = LogHarness.Tiny with { SegmentBytes = 2 << 20 };
        _bench.Begin(1);
        _bench.Commit(LogBench.Entry(2, bytes - 48));
        Assert.Equal(isSynced, !_bench.Disk.HasUnsynced);
    }

    [Fact]
    public void The_log_fails_if_the_disk_is_too_full_to_store_a_vote_in_the_hard_state_file()
    {
        _bench.Begin(1);
        DiskJournal.Failing(_bench.Disk, "write hard-state", DiskFaultKind.Full);
        _bench.Commit(LogBench.Entry(2));
        Assert.Throws<IOException>(() => _bench.Commit(new PersistBatch { HardState = new HardState(2, new NodeId(1)) }));
    }

    [Theory]
    [InlineData(0, false, false)]
    [InlineData(1, true, false)]
    [InlineData(1, false, true)]
    public void A_failure_writes_the_loss_marker_only_if_acknowledged_entries_are_not_synced(long boot, bool isSynced, bool isMarkerWritten)
    {
        _bench.Options = LogBench.MemoryFirst(boot);
        _bench.Open();
        _bench.Log.Write(LogBench.Entry(1));
        if (isSynced) _bench.Log.Sync();
        DiskJournal.Failing(_bench.Disk, "write", DiskFaultKind.IoError);
        Assert.Throws<IOException>(() => _bench.Log.Write(LogBench.Entry(2)));
        Assert.Equal(isMarkerWritten, _bench.Disk.Exists(UnsyncedLossMarker.Name));
    }

    [Theory]
    [InlineData("rotation")]
    [InlineData("drop")]
    [InlineData("spare")]
    [InlineData("held back")]
    [InlineData("scrub")]
    public void A_failure_at_any_disk_change_makes_the_log_unusable_and_writes_the_loss_marker_at_most_once(string call)
    {
        for (int failing = 1; ; failing++)
        {
            var note = new CountingLossMarker();
            using var bench = new LogBench { Options = LogBench.MemoryFirst(boot: 1) with { MachineNote = note } };
            Action act = Prepare(bench, call);
            int count = 0;
            bench.Disk.Faults = new DiskJournal(bench.Disk, _ => ++count == failing ? new DiskFault(DiskFaultKind.IoError) : DiskFault.None);
            Exception? error = Record.Exception(act);
            if (count < failing)
            {
                Assert.Null(error);
                Assert.True(count > 1);
                return;
            }

            Assert.IsType<IOException>(error);
            Assert.Contains("has failed", Assert.Throws<IOException>(bench.Log.Sync).Message, StringComparison.Ordinal);
            Assert.InRange(note.Writes, 0, 1);
        }
    }

    [Theory]
    [InlineData("delete 1.old")]
    [InlineData("sync .")]
    public void A_failure_while_deleting_a_spare_to_free_space_makes_the_log_unusable_and_writes_the_loss_marker(string failing)
    {
        var note = new CountingLossMarker();
        _bench.Options = LogBench.MemoryFirst(boot: 1) with { MachineNote = note };
        _bench.Begin(40);
        _bench.Log.DropBefore(33);
        _bench.Log.Write(LogBench.Entry(41));
        _bench.Disk.Faults = new DiskJournal(_bench.Disk, change =>
            new DiskFault(change == failing ? DiskFaultKind.IoError : change == "write 2.log" ? DiskFaultKind.Full : DiskFaultKind.None));
        Assert.Throws<IOException>(() => _bench.Log.Write(LogBench.Entry(42)));
        Assert.Equal(1, note.Writes);
        Assert.Throws<IOException>(_bench.Log.Sync);
    }

    [Fact]
    public void A_failure_while_recording_a_graceful_shutdown_makes_the_log_unusable()
    {
        _bench.Begin(1);
        DiskJournal.Failing(_bench.Disk, "write 1.log", DiskFaultKind.IoError);
        Assert.Throws<IOException>(_bench.Log.Finish);
        Assert.Throws<IOException>(_bench.Log.Sync);
    }

    [Fact]
    public void An_inspection_reports_the_content_of_each_record()
    {
        _bench.Begin(1);
        _bench.Commit(new PersistBatch { DropBefore = 2, TruncateFrom = 2, Recovery = RecoveryReason.Damaged });
        List<(long, long, string, RecoveryReason?, string)> reported = [];
        LogInspection.Read(_bench.Disk, (in LoggedRecord record) =>
            reported.Add((record.Offset, record.Length, Convert.ToHexString(record.Payload), record.Recovery, record.Describe())));
        Assert.Equal(
            [
                (512, 88, Convert.ToHexString(StorageUnderTest.MakeEntry(1, 1, 40).Payload.Span), null, ""),
                (600, 48, "", null, $"entries before 2 and segments before {SegmentName.Of(1)} are no longer needed"),
                (648, 48, "", null, "entries from 2 onward are truncated"),
                (696, 48, "", RecoveryReason.Damaged, "all acknowledged entries are fsynced; recovering: Damaged"),
            ],
            reported);
    }

    public void Dispose() => _bench.Dispose();

    private static Action Prepare(LogBench bench, string call)
    {
        if (call == "held back") bench.BeginWithRepairedGap(40, lost: 2);
        else bench.Begin(40);
        if (call is "spare" or "held back") bench.Log.DropBefore(41);
        if (call == "scrub") bench.Disk.FlipBit(SegmentName.Of(1), 570, 3);
        return call switch
        {
            "rotation" => () => bench.Commit(LogBench.Entry(41, payloadBytes: 3000)),
            "drop" => () => bench.Log.DropBefore(41),
            "scrub" => () => bench.Log.Scrub(4096),
            _ => bench.Log.GiveBack,
        };
    }
}
