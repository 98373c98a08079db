using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using DEngine.Testing;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;
using Xunit.Abstractions;

namespace DEngine.Storage.Tests.Wal;

/// <summary>The scrub detects and removes corruption in the log of a running node, and no crash during that process hides it (Y4).</summary>
public sealed class LogScrubTests(ITestOutputHelper output)
{
    private const int Piece = 700;

    [Fact]
    public void An_intact_log_is_read_from_start_to_end_and_nothing_is_changed()
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = Filled(disk);
        long durable = 0;
        for (long sequence = 1; disk.Exists(SegmentName.Of(sequence)); sequence++) durable += disk.Peek(SegmentName.Of(sequence)).Length;

        // Only durable content of the hard-state file is checked, so the first pass syncs it.
        Pass(log);
        disk.Faults = NoChange();
        (List<ScrubStep> news, long bytes) = Pass(log);
        Assert.Empty(news);
        Assert.InRange(bytes, durable - (4096 * 2), durable + 1024);
    }

    [Fact]
    public void Any_bit_that_flips_while_the_node_runs_is_repaired()
    {
        var random = new DeterministicRandom(7);
        for (int i = 0; i < 400; i++)
        {
            var disk = new SimulatedDisk();
            using WriteAheadLog log = Filled(disk);
            (string file, long offset) = AnyDurable(disk, ref random);
            byte[] before = disk.Peek(file);
            disk.FlipBit(file, offset, (int)random.Next(8));
            (List<ScrubStep> news, _) = Pass(log);
            ScrubStep found = Assert.Single(news);
            Assert.True(found.Damage.Length == 0, found.Damage);
            Assert.Contains(file, found.Repaired, StringComparison.Ordinal);
            Assert.Equal(before, disk.Peek(file));
            Assert.Empty(Pass(log).News);
        }
    }

    /// <summary>Wherever the corruption is, it is gone once the entries of its segment are dropped, and the log remains usable.</summary>
    [Fact]
    public void A_corrupted_segment_is_removed_when_its_entries_are_dropped()
    {
        var random = new DeterministicRandom(9);
        int repaired = 0, dropped = 0;
        for (int i = 0; i < 200; i++)
        {
            var disk = new SimulatedDisk();
            using WriteAheadLog log = Filled(disk);
            (string file, long offset) = AnyDurable(disk, ref random);
            Corrupt(disk, file, offset, (int)random.Between(9, 300));
            (List<ScrubStep> news, _) = Pass(log);
            Assert.NotEmpty(news);
            if (news.TrueForAll(step => step.Damage.Length == 0)) repaired++;
            long through = news.Max(step => step.DropThrough);
            if (through > 0)
            {
                Assert.Contains(news, step => step.Damage.Contains(file, StringComparison.Ordinal));
                log.Write(new PersistBatch { Ticket = 2, DropBefore = through + 1 });
                dropped++;
            }

            Assert.Empty(Pass(log).News);
            LogHarness.Append(log, term: 2, firstIndex: 181, count: 3);
            log.Dispose();
            LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
            Assert.Equal((RecoveryReason.None, 0, ""), (recovery.Recovery, recovery.Repairs, recovery.Damage));
            Assert.Equal(183, recovery.LastPosition.Index);
            Assert.True(found.Entries[0].Index <= through + 1);
        }

        output.WriteLine($"{repaired} put right, {dropped} dropped");
        Assert.True(dropped > 150);
    }

    /// <summary>Entries that were superseded, and are never read again, do not keep a corrupted segment from being dropped.</summary>
    [Fact]
    public void A_corrupted_segment_of_superseded_entries_is_also_removed()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            LogHarness.Append(log, term: 1, firstIndex: 1, count: 180);
            PersistBatch cut = LogHarness.Batch([.. Enumerable.Range(20, 3).Select(index => StorageUnderTest.MakeEntry(2, index, 40))]);
            cut.TruncateFrom = 20;
            log.Write(cut);
            log.Sync();
            Corrupt(disk, SegmentName.Of(2), 700, 60);
            long through = Pass(log).News.Max(step => step.DropThrough);

            // Later entries in an intact segment have replaced everything after this index.
            Assert.Equal(19, through);
            log.Write(new PersistBatch { Ticket = 2, DropBefore = through + 1 });
            Assert.Empty(Pass(log).News);
            LogHarness.Append(log, term: 2, firstIndex: 23, count: 2);
        }

        LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
        Assert.Equal((RecoveryReason.None, 0, ""), (recovery.Recovery, recovery.Repairs, recovery.Damage));
        Assert.Equal([.. Enumerable.Range(20, 5).Select(index => new LogPosition(2, index))], found.Entries.Select(entry => entry.Position));
    }

    [Fact]
    public void The_hard_state_file_is_repaired_wherever_it_is_corrupted()
    {
        for (int place = 0; place < 2; place++)
        {
            foreach (int at in (int[])[0, 9, 20, 39, 200])
            {
                var disk = new SimulatedDisk();
                var voted = new HardState(4, new NodeId(2));
                using (WriteAheadLog log = LogHarness.Open(disk))
                {
                    for (int term = 1; term <= 4; term++)
                    {
                        log.Write(new PersistBatch { Ticket = term, HardState = new HardState(term, new NodeId(2)) });
                        log.Sync();
                    }

                    Corrupt(disk, HardStateFile.Name, (place * HardStateFile.SlotBytes) + at, 10);
                    Assert.Contains(HardStateFile.Name, Assert.Single(Pass(log).News).Repaired, StringComparison.Ordinal);
                    Assert.Empty(Pass(log).News);
                }

                Assert.Equal(voted, new HardStateFile(disk).Read());
            }
        }
    }

    /// <summary>The remains of a rejected write must not invalidate the hard-state file (found by the simulator, seed 53).</summary>
    [Fact]
    public void A_write_of_term_and_vote_that_hit_a_full_disk_leaves_no_corruption_after_a_successful_retry()
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = LogHarness.Open(disk);
        log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(1, new NodeId(1)) });
        log.Sync();
        var next = new PersistBatch { Ticket = 2, HardState = new HardState(2, new NodeId(3)) };
        disk.Faults = new FaultAt(disk.OperationCount, new DiskFault(DiskFaultKind.Full, KeptBytes: 20));
        Assert.Throws<DiskFullException>(() => log.Write(next));
        disk.Faults = null;
        log.Write(next);
        log.Sync();
        Assert.Equal(new HardState(2, new NodeId(3)), new HardStateFile(disk).Read());
        Assert.Empty(Pass(log).News);
    }

    [Fact]
    public void Unsynced_records_are_not_scrubbed()
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = LogHarness.Open(disk);
        LogHarness.Append(log, term: 1, firstIndex: 1, count: 3);
        long end = SegmentHeader.Bytes + (3 * RecordHeader.TotalBytes(40));
        log.Write(LogHarness.Batch(StorageUnderTest.MakeEntry(1, 4, 40)));
        disk.FlipBit(SegmentName.Of(1), end + 50, 3);
        Assert.Empty(Pass(log).News);
        log.Sync();
        Assert.Single(Pass(log).News);
    }

    [Fact]
    public void An_unreadable_segment_is_kept_and_the_log_remains_usable()
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = Filled(disk);
        disk.Faults = new ReadFault(SegmentName.Of(2));
        Assert.Empty(Pass(log).News);
        Assert.True(disk.Exists(SegmentName.Of(2)));
        LogHarness.Append(log, term: 1, firstIndex: 181, count: 1);
    }

    /// <summary>
    /// After a crash at any operation of detecting, repairing or dropping, either all entries are present or the next startup reports that some are
    /// missing. The node's term and vote are always known.
    /// </summary>
    [Theory]
    [InlineData(1, 900, 1)]
    [InlineData(1, 900, 120)]
    [InlineData(2, 0, 300)]
    [InlineData(4, 700, 90)]
    [InlineData(0, 520, 10)]
    [Trait("Size", "Long")]
    public void A_crash_while_corruption_is_being_removed_never_hides_it(long sequence, int offset, int bytes)
    {
        string file = sequence == 0 ? HardStateFile.Name : SegmentName.Of(sequence);
        var options = new CrashOptions { Threads = 2, CrashesDuringRecovery = false, Shuffles = TestSize.Of(1, new CrashOptions().Shuffles) };
        CrashReport report = CrashAtEveryOperation.Run(() => new ScrubScenario(file, offset, bytes), options);
        output.WriteLine(report.ToString());
    }

    private static WriteAheadLog Filled(IDisk disk)
    {
        WriteAheadLog log = LogHarness.Open(disk);
        log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(1, new NodeId(3)) });
        log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(2, new NodeId(1)) });
        for (int group = 0; group < 9; group++) LogHarness.Append(log, term: 1, firstIndex: 1 + (20 * group), count: 20);
        return log;
    }

    /// <summary>The corrupted segment has to wait until the gap before it is closed, and nothing is written in the meantime.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Corruption_in_addition_to_an_unrepaired_gap_does_not_make_the_log_grow(int segment)
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog intact = LogHarness.Open(disk, LogHarness.Tiny)) LogHarness.Append(intact, 1, 1, 300);
        byte[] garbage = new byte[200];
        garbage.AsSpan().Fill(0xA5);
        disk.Poke(SegmentName.Of(1), SegmentHeader.Bytes + 8, garbage);
        using var log = new WriteAheadLog(disk, LogHarness.Tiny);
        Assert.NotNull(log.Open(_ => { }).EntriesAfterGap);
        disk.Poke(SegmentName.Of(segment), 2000, garbage);
        int before = log.SegmentCount;
        for (int i = 0; i < 2000; i++) log.Scrub(100_000);
        Assert.InRange(log.SegmentCount, 1, before + 2);
    }

    private static (List<ScrubStep> News, long Bytes) Pass(WriteAheadLog log)
    {
        var news = new List<ScrubStep>();
        long bytes = 0;
        for (int steps = 0; ; steps++)
        {
            Assert.True(steps < 1000, "a pass ends");
            ScrubStep step = log.Scrub(Piece);
            bytes += step.Bytes;
            if (step is not { Repaired: "", Damage: "", DropThrough: 0 }) news.Add(step);
            if (step.EndsPass) return (news, bytes);
        }
    }

    private static (string File, long Offset) AnyDurable(SimulatedDisk disk, ref DeterministicRandom random)
    {
        var replay = new LogReplay(disk, default, new WriteAheadLogOptions());
        replay.Run(new SegmentFiles(disk, LogHarness.Tiny).List());
        int segment = (int)random.Next(replay.Segments.Count);
        return (SegmentName.Of(replay.Segments[segment].Sequence), random.Next(replay.Segments[segment].End));
    }

    /// <summary>
    /// An emptied log drops the entries that a snapshot covers, and continues after the snapshot, whether or not its files are intact.
    /// </summary>
    [Fact]
    public void A_corrupted_log_that_restarts_after_a_snapshot_can_be_read_again()
    {
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk)) LogHarness.Append(log, term: 1, firstIndex: 1, count: 4);
        Corrupt(disk, SegmentName.Of(1), SegmentHeader.Bytes + 8, 60);
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            log.Write(new PersistBatch { Ticket = 1, TruncateFrom = 1 });
            log.Write(new PersistBatch { Ticket = 2, DropBefore = 31 });
            log.Sync();
        }

        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            PersistBatch intact = LogHarness.Batch(StorageUnderTest.MakeEntry(2, 31, 40));
            intact.Recovery = RecoveryReason.None;
            log.Write(intact);
            log.Sync();
        }

        LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
        Assert.Equal((RecoveryReason.None, 31), (recovery.Recovery, recovery.LastPosition.Index));
        Assert.Equal([new LogPosition(2, 31)], found.Entries.Select(entry => entry.Position));
    }

    private static void Corrupt(SimulatedDisk disk, string file, long offset, int bytes)
    {
        long length = disk.Peek(file).Length;
        var random = new DeterministicRandom((ulong)offset);
        for (long at = offset; at < Math.Min(length, offset + bytes); at++)
        {
            disk.FlipBit(file, at, (int)random.Next(8));
            if (random.Chance(0.5)) disk.FlipBit(file, at, (int)random.Next(4));
        }
    }

    private static FaultFrom NoChange() => new(
        0, new DiskFault(DiskFaultKind.CrashBefore), DiskOperationKind.Write, DiskOperationKind.Create, DiskOperationKind.Delete, DiskOperationKind.Rename,
        DiskOperationKind.SetLength, DiskOperationKind.Sync);

    /// <summary>Fails every read of an existing file, like a device with unreadable sectors.</summary>
    private sealed class ReadFault(string file) : IDiskFaults
    {
        public DiskFault Before(in DiskOperation operation) =>
            operation.Kind == DiskOperationKind.Read && operation.File == file ? new DiskFault(DiskFaultKind.IoError) : DiskFault.None;
    }

    private sealed class ScrubScenario(string file, int offset, int bytes) : CrashScenario
    {
        private static readonly HardState Voted = new(2, new NodeId(1));

        private bool _isCorrupted;
        private bool _isDropping;

        public override void Play(IDisk disk)
        {
            using WriteAheadLog log = Filled(disk);
            _isCorrupted = true;
            Corrupt((SimulatedDisk)disk, file, offset, bytes);
            long through = 0;
            for (int steps = 0; steps < 100; steps++) through = Math.Max(through, log.Scrub(Piece).DropThrough);
            _isDropping = through > 0;
            if (_isDropping) log.Write(new PersistBatch { Ticket = 9, DropBefore = through + 1 });
            LogHarness.Append(log, term: 3, firstIndex: 181, count: 1);
        }

        public override string Recover(SimulatedDisk disk)
        {
            LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
            if (!_isCorrupted) return "";
            Assert.Equal(Voted, found.HardState);
            if (recovery.Recovery == RecoveryReason.None)
            {
                if (!_isDropping) Assert.Equal(1, found.Entries[0].Index);
                Assert.InRange(recovery.LastPosition.Index, 180, 181);
                return "whole";
            }

            Assert.Equal(RecoveryReason.Damaged, recovery.Recovery);
            return "damaged";
        }
    }
}
