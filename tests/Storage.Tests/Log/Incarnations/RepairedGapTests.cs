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

namespace DEngine.Storage.Tests.Wal.Incarnations;

/// <summary>Tests a log after a gap has been repaired or abandoned, when the gap must no longer affect later records.</summary>
public sealed class RepairedGapTests
{
    private static readonly WriteAheadLogOptions Long = LogHarness.Tiny with { SegmentBytes = 1 << 16 };

    /// <summary>
    /// After a truncation, entry 7 of term 2 replaced entries 7 to 12 of term 1. Its record is corrupted, and so is that of entry 6.
    /// </summary>
    [Fact]
    public void A_repaired_gap_after_a_truncation_stays_repaired()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, Long))
        {
            LogHarness.Append(log, 1, 1, 12);
            var cut = new PersistBatch { Ticket = 1, HardState = new HardState(2, new NodeId(2)) };
            cut.Truncate(7);
            log.Write(cut);
            LogHarness.Append(log, 2, 7, 14);
            log.Finish();
        }

        Garble(disk, new LogPosition(1, 6));
        Garble(disk, new LogPosition(2, 7));
        using (WriteAheadLog log = Open(disk, Long, out LogRecovery found, out int entries))
        {
            Assert.Equal((RecoveryReason.Damaged, 5, 8L), (found.Recovery, entries, found.EntriesAfterGap![0].Index));
            var fill = new PersistBatch { Ticket = 1, Recovery = RecoveryReason.None, FilledThrough = 20 };
            fill.Fills.Add(StorageUnderTest.MakeEntry(1, 6, 40));
            fill.Fills.Add(StorageUnderTest.MakeEntry(2, 7, 40));
            log.Write(fill);
            log.Finish();
        }

        using WriteAheadLog again = Open(disk, Long, out LogRecovery intact, out int all);
        Assert.Equal((RecoveryReason.None, 20), (intact.Recovery, all));
    }

    /// <summary>Entries 31 to 35 were acknowledged with the repair, and a power loss has removed them all, so more than the gap is missing.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Peers_do_not_repair_a_gap_after_which_acknowledged_entries_are_missing(bool isIncarnationCorrupted)
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, MemoryFirst(boot: 1)))
        {
            LogHarness.Append(log, 1, 1, 30);
            log.Finish();
        }

        long end = Replay(disk).End.Offset;
        Garble(disk, new LogPosition(1, 10));
        using (WriteAheadLog log = Open(disk, MemoryFirst(boot: 1), out LogRecovery found, out int entries))
        {
            var batch = new PersistBatch { Ticket = 1, Recovery = RecoveryReason.None, FilledThrough = 30 };
            for (long index = entries + 1; index < found.EntriesAfterGap![0].Index; index++) batch.Fills.Add(StorageUnderTest.MakeEntry(1, index, 40));
            for (long index = 31; index <= 35; index++) batch.Add(StorageUnderTest.MakeEntry(1, index, 40));
            log.Write(batch);
        }

        LogHarness.LoseEverythingUnsynced(disk);
        if (isIncarnationCorrupted) disk.Poke(SegmentName.Of(1), end, [.. Enumerable.Repeat((byte)0xA7, 40)]);
        using WriteAheadLog again = Open(disk, MemoryFirst(boot: 2), out LogRecovery left, out _);
        Assert.Equal(RecoveryReason.Damaged, left.Recovery);
        Assert.Null(left.EntriesAfterGap);
    }

    /// <summary>
    /// The gap begins where the snapshot ends, peers may not repair it, and there is no leader yet. The entries after it may be the last copy.
    /// </summary>
    [Fact]
    public void Readable_entries_after_a_gap_are_not_deleted_to_free_space()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog first = LogHarness.Open(disk, MemoryFirst(boot: 1) with { SegmentBytes = LogHarness.Tiny.SegmentBytes }))
        {
            LogHarness.Append(first, 1, 1, 160);
            first.DropBefore(10);
        }

        Garble(disk, new LogPosition(1, 10));
        var files = new SegmentFiles(disk, LogHarness.Tiny);
        using var log = new WriteAheadLog(disk, MemoryFirst(boot: 2) with { SegmentBytes = LogHarness.Tiny.SegmentBytes });
        LogRecovery found = log.Open(_ => { }, new LogPosition(1, 9));
        Assert.Equal((false, 160L), (found.MayBeFilled, found.Pieces![^1][^1].Index));
        List<long> held = files.List();
        log.GiveBack();
        Assert.Equal(held, files.List());
    }

    /// <summary>A leader's entries have replaced the entries after the gap, and the node is still recovering (seed 15285).</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_abandoned_gap_does_not_hold_back_segments_during_the_recovery(bool restarts)
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog first = LogHarness.Open(disk, LogHarness.Tiny))
        {
            LogHarness.Append(first, 1, 1, 40);
            first.Finish();
        }

        var files = new SegmentFiles(disk, LogHarness.Tiny);
        Garble(disk, new LogPosition(1, 2));
        WriteAheadLog log = Open(disk, LogHarness.Tiny, out _, out int entries);
        LogHarness.Append(log, 1, entries + 1, 160 - entries);
        if (restarts)
        {
            log.Dispose();
            log = Open(disk, LogHarness.Tiny, out _, out _);
        }

        using (log)
        {
            LogHarness.Append(log, 1, 161, 160);
            log.DropBefore(320);
            Assert.InRange(files.List().Count, 1, 2);
        }

        using var again = new WriteAheadLog(disk, LogHarness.Tiny);
        List<Entry> left = [];
        LogRecovery found = again.Open(left.Add, new LogPosition(1, 319));
        Assert.Equal((RecoveryReason.Damaged, 320L), (found.Recovery, Assert.Single(left).Index));
        Assert.Null(found.EntriesAfterGap);
    }

    /// <summary>A snapshot covers all entries. The repair is in the open segment, and no command arrives that would cause it to be closed.</summary>
    [Fact]
    public void Segments_held_back_by_the_segment_with_the_repair_are_freed_when_space_is_low()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, LogHarness.Tiny))
        {
            LogHarness.Append(log, 1, 1, 160);
            log.Finish();
        }

        var files = new SegmentFiles(disk, LogHarness.Tiny);
        Garble(disk, new LogPosition(1, 2));
        using (WriteAheadLog log = Open(disk, LogHarness.Tiny, out LogRecovery found, out int entries))
        {
            var fill = new PersistBatch { Ticket = 1, Recovery = RecoveryReason.None, FilledThrough = 160 };
            for (long index = entries + 1; index < found.EntriesAfterGap![0].Index; index++) fill.Fills.Add(StorageUnderTest.MakeEntry(1, index, 40));
            log.Write(fill);
            log.DropBefore(160);
            List<long> held = files.List();
            Assert.True(held.Count > 2);

            // The first attempt frees nothing because an entry is still needed, and the second because a new segment does not fit.
            log.GiveBack();
            log.DropBefore(161);
            disk.CapacityBytes = disk.UsedBytes;
            log.GiveBack();
            Assert.Equal(held, files.List());

            disk.CapacityBytes = disk.UsedBytes + LogHarness.Tiny.SegmentBytes;
            log.GiveBack();
            Assert.Equal([held[^1] + 1], files.List());
            LogHarness.Append(log, 1, 161, 1);
            log.Finish();
        }

        using var again = new WriteAheadLog(disk, LogHarness.Tiny);
        List<Entry> left = [];
        Assert.Equal(RecoveryReason.None, again.Open(left.Add, new LogPosition(1, 160)).Recovery);
        Assert.Equal(161, Assert.Single(left).Index);
    }

    /// <summary>The segment with the gap is removed, but the segment with the repair cannot be.</summary>
    [Fact]
    public void A_log_opens_although_a_dropped_segment_that_repaired_a_gap_still_exists()
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog first = LogHarness.Open(disk, LogHarness.Tiny))
        {
            LogHarness.Append(first, 1, 1, 40);
            first.Finish();
        }

        Garble(disk, new LogPosition(1, 2));
        long next = 41;
        using (WriteAheadLog log = Open(disk, LogHarness.Tiny, out _, out _))
        {
            var fill = new PersistBatch { Ticket = 1, Recovery = RecoveryReason.None, FilledThrough = 40 };
            fill.Fills.Add(StorageUnderTest.MakeEntry(1, 2, 40));
            log.Write(fill);
            while (log.SegmentCount < 3) LogHarness.Append(log, 1, next++, 1);
            DiskJournal.Failing(disk, "rename 2.log", DiskFaultKind.Full);
            log.DropBefore(next - 1);
        }

        disk.Faults = null;
        Assert.Equal([2L, 3L], new SegmentFiles(disk, LogHarness.Tiny).List());
        Assert.Equal(next - 1, Assert.Single(LogHarness.Recover(disk).Entries).Index);
    }

    /// <summary>On some file systems, an overwrite needs free space, and so does a change of the directory (D7).</summary>
    [Theory]
    [InlineData(DiskOperationKind.Write)]
    [InlineData(DiskOperationKind.Delete)]
    public void Segments_whose_drop_failed_on_a_full_disk_are_freed_at_the_next_attempt(DiskOperationKind rejected)
    {
        using var disk = new SimulatedDisk();
        using (WriteAheadLog first = LogHarness.Open(disk, LogHarness.Tiny))
        {
            LogHarness.Append(first, 1, 1, 160);
            first.Finish();
        }

        var files = new SegmentFiles(disk, LogHarness.Tiny);
        Garble(disk, new LogPosition(1, 2));
        using WriteAheadLog log = Open(disk, LogHarness.Tiny, out LogRecovery found, out int entries);
        var fill = new PersistBatch { Ticket = 1, Recovery = RecoveryReason.None, FilledThrough = 160 };
        for (long index = entries + 1; index < found.EntriesAfterGap![0].Index; index++) fill.Fills.Add(StorageUnderTest.MakeEntry(1, index, 40));
        log.Write(fill);
        log.DropBefore(161);
        List<long> held = files.List();
        disk.CapacityBytes = disk.UsedBytes + LogHarness.Tiny.SegmentBytes;

        disk.Faults = new FullForSegments(rejected);
        log.GiveBack();
        log.GiveBack();
        Assert.Equal([.. held, held[^1] + 1], files.List());
        disk.Faults = null;
        log.GiveBack();
        Assert.Equal([held[^1] + 1], files.List());
    }

    private static WriteAheadLogOptions MemoryFirst(long boot) => Long with { AcknowledgesUnsynced = true, BootId = boot };

    private static WriteAheadLog Open(SimulatedDisk disk, WriteAheadLogOptions options, out LogRecovery found, out int entries)
    {
        var log = new WriteAheadLog(disk, options);
        List<Entry> given = [];
        found = log.Open(given.Add);
        entries = given.Count;
        return log;
    }

    private static void Garble(SimulatedDisk disk, LogPosition entry)
    {
        long offset = 0;
        Replay(disk, (in LoggedRecord record) => offset = record.IsEntry && record.Position == entry ? record.Offset : offset);
        disk.Poke(SegmentName.Of(1), offset + 4, [.. Enumerable.Repeat((byte)0xA7, 60)]);
    }

    private static LogReplay Replay(SimulatedDisk disk, LoggedRecordReader? onRecord = null)
    {
        var replay = new LogReplay(disk, default, new WriteAheadLogOptions()) { OnRecord = onRecord };
        replay.Run([1]);
        return replay;
    }

    /// <summary>Reports a full disk for one kind of operation on segments that have their final names.</summary>
    private sealed class FullForSegments(DiskOperationKind kind) : IDiskFaults
    {
        public DiskFault Before(in DiskOperation operation) =>
            operation.Kind == kind && SegmentName.TryParse(operation.File, out _) ? new DiskFault(DiskFaultKind.Full) : DiskFault.None;
    }
}
