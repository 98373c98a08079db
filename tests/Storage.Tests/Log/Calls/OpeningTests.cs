using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Calls;

/// <summary>Tests what Open rejects, what it repairs, and what is durable when it returns.</summary>
public sealed class OpeningTests : IDisposable
{
    private const string Leftover = "wal-0000000000000007.old";

    private static readonly string First = SegmentName.Of(1);

    private readonly LogBench _bench = new();

    private SimulatedDisk Disk => _bench.Disk;

    [Fact]
    public void A_log_must_be_opened_exactly_once_before_use()
    {
        using var log = new WriteAheadLog(Disk, LogHarness.Tiny);
        Assert.Throws<InvariantViolationException>(log.Sync);
        log.Open(_ => { });
        Assert.Throws<InvariantViolationException>(() => log.Open(_ => { }));
    }

    [Theory]
    [InlineData(Leftover)]
    [InlineData(UnsyncedLossMarker.Name)]
    public void The_first_Open_durably_removes_leftovers_of_an_earlier_log(string name)
    {
        Disk.Create(name).Dispose();
        Disk.SyncDirectory();
        _bench.Open();
        LogHarness.LoseEverythingUnsynced(Disk);
        Assert.Equal("hard-state 1.log", DiskJournal.FilesOf(Disk));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 600)]
    public void A_hard_state_file_with_a_term_or_a_log_address_is_rejected_if_there_is_no_segment(long term, long reach)
    {
        using (var copy = new HardStateFile(Disk))
            copy.Open(new HardState(term, default), LogCompleteness.Whole, reach == 0 ? default : new LogAddress(1, reach));
        Assert.Throws<StorageDamagedException>(() => _bench.Open());
    }

    [Fact]
    public void No_new_log_is_created_next_to_an_empty_hard_state_file_if_the_directory_has_had_a_log()
    {
        Disk.Create(HardStateFile.Name).Dispose();
        _bench.Options = LogHarness.Tiny with { Incarnation = 2, LifeKnown = 1 };
        Assert.Throws<StorageDamagedException>(() => _bench.Open());
        Assert.Empty(Disk.Peek(HardStateFile.Name));
    }

    [Fact]
    public void A_log_whose_only_vote_reads_as_zeros_is_rejected_without_its_hard_state_file()
    {
        _bench.Open();
        _bench.Commit(new PersistBatch { HardState = new HardState(1, new NodeId(2)) });
        Disk.Poke(First, SegmentHeader.Bytes, new byte[RecordHeader.Bytes]);
        Disk.Delete(HardStateFile.Name);
        Assert.Throws<StorageDamagedException>(() => _bench.Open());
    }

    [Fact]
    public void A_power_loss_during_the_first_Open_leaves_no_segment_without_the_hard_state_file()
    {
        for (ulong seed = 0; seed < 400; seed++)
        {
            using var bench = new LogBench();
            bench.Disk.Faults = new FaultFrom((long)(seed % 20), new DiskFault(DiskFaultKind.CrashBefore), Enum.GetValues<DiskOperationKind>());
            if (Record.Exception(() => bench.Open()) is not SimulatedCrashException) continue;
            bench.Disk.Faults = null;
            var random = new DeterministicRandom(seed);
            bench.Disk.PowerLoss(ref random, PowerLossPolicy.Shuffle);
            LogRecovery found = bench.Open();
            Assert.Equal((true, RecoveryReason.None), (found.IsNew, found.Recovery));
        }
    }

    [Theory]
    [InlineData(512)]
    [InlineData(1024)]
    public void A_log_with_a_corrupted_hard_state_file_enters_recovery_wherever_Open_is_interrupted(int corruptedBytes)
    {
        for (int changes = 0; ; changes++)
        {
            using var bench = new LogBench();
            bench.Begin(10);
            bench.Disk.Poke(HardStateFile.Name, 0, new byte[corruptedBytes]);
            var crash = new DiskFault(DiskFaultKind.CrashBefore);
            bench.Disk.Faults = new FaultFrom(bench.Disk.OperationCount + changes, crash, Enum.GetValues<DiskOperationKind>());
            if (Record.Exception(() => bench.Open()) is not SimulatedCrashException) break;
            bench.Disk.Faults = null;
            bench.Disk.ProcessCrash();
            LogRecovery found = bench.Open();
            Assert.Equal((RecoveryReason.Damaged, 10L), (found.Recovery, found.LastPosition.Index));
        }
    }

    [Fact]
    public void A_log_that_has_lost_all_its_records_is_not_new_and_neither_hard_state_copy_keeps_the_old_end()
    {
        _bench.Begin(10);
        Disk.Poke(First, SegmentHeader.Bytes, new byte[880]);
        LogRecovery found = _bench.Open();
        Assert.Equal((false, RecoveryReason.Damaged), (found.IsNew, found.Recovery));
        var end = new LogAddress(1, LogInspection.Read(Disk).End.Offset);
        LogHarness.LoseEverythingUnsynced(Disk);
        byte[] copy = Disk.Peek(HardStateFile.Name);
        Assert.Equal((end.Packed, end.Packed), (BitConverter.ToInt64(copy, 32), BitConverter.ToInt64(copy, HardStateFile.SlotBytes + 32)));
    }

    [Fact]
    public void A_recovering_log_of_which_only_a_later_segment_without_records_is_left_is_not_new()
    {
        var header = new SegmentHeader(2, 1, default, 0, 600, new LogIncarnation(0, RecoveryReason.Damaged), IsRecycled: false, default);
        new SegmentFiles(Disk, LogHarness.Tiny).Create(header).Dispose();
        _bench.ChangeHardStateFile(completeness: LogCompleteness.Incomplete);
        Assert.False(_bench.Open().IsNew);
    }

    [Theory]
    [InlineData(7, 8, true)]
    [InlineData(7, 7, false)]
    [InlineData(7, 0, false)]
    [InlineData(0, 8, false)]
    public void Only_the_log_of_another_known_directory_is_rejected_and_before_any_file_is_renamed(ulong writer, ulong reader, bool isRejected)
    {
        _bench.Options = LogHarness.Tiny with { Owner = new NodeIdentity(writer) };
        _bench.Begin(1);
        Disk.Rename(First, SegmentName.Temporary(1));
        _bench.Options = LogHarness.Tiny with { Owner = new NodeIdentity(reader) };
        Assert.Equal(isRejected ? typeof(ForeignStorageException) : null, Record.Exception(() => _bench.Open())?.GetType());
        Assert.Equal(isRejected, Disk.Exists(SegmentName.Temporary(1)));
    }

    [Theory]
    [InlineData(0U, RecoveryReason.None)]
    [InlineData(1U, RecoveryReason.Superseded)]
    [InlineData(4U, RecoveryReason.Superseded)]
    [InlineData(5U, RecoveryReason.None)]
    public void Only_a_log_that_names_an_earlier_incarnation_is_a_stale_copy(uint incarnation, RecoveryReason expected)
    {
        _bench.Options = LogHarness.Tiny with { Incarnation = incarnation };
        _bench.Begin(1);
        _bench.Options = LogHarness.Tiny with { Incarnation = 6, LifeKnown = 5 };
        Assert.Equal(expected, _bench.Open().Recovery);
    }

    [Theory]
    [InlineData(1U, 5, 1U, 5, 1U, "HardState")]
    [InlineData(1U, 5, 0U, 5, 1U, "HardState")]
    [InlineData(1U, 4, 2U, 5, 1U, "HardState")]
    [InlineData(0U, 5, 2U, 5, 2U, "HardState Life HardState")]
    [InlineData(1U, 6, 2U, 6, 2U, "HardState Life HardState")]
    public void The_newer_vote_of_the_log_and_the_hard_state_file_wins_and_is_then_stored_in_both(
        uint inLog, long termInCopy, uint inCopy, long term, uint votedFor, string notes)
    {
        _bench.Open();
        _bench.Commit(new PersistBatch { HardState = new HardState(5, new NodeId(inLog)) });
        _bench.ChangeHardStateFile(new HardState(termInCopy, new NodeId(inCopy)));
        var expected = new HardState(term, new NodeId(votedFor));
        Assert.Equal(expected, _bench.Open().HardState);
        Assert.Equal((expected, notes), (_bench.Copy().Newest, _bench.ControlRecordKinds()));
        Assert.False(Disk.IsLastUnsynced(".log"));
    }

    [Fact]
    public void Two_votes_in_one_term_are_rejected()
    {
        _bench.Open();
        _bench.Commit(new PersistBatch { HardState = new HardState(5, new NodeId(1)) });
        _bench.ChangeHardStateFile(new HardState(5, new NodeId(2)));
        Assert.Contains("votes only once", Assert.Throws<StorageDamagedException>(() => _bench.Open()).Message, StringComparison.Ordinal);
    }

    /// <summary>The records that Open writes do not fit in the segment, so a new segment begins before the log contains the vote (E1).</summary>
    [Fact]
    public void The_hard_state_file_keeps_a_newer_vote_at_every_moment_during_Open()
    {
        var vote = new HardState(6, new NodeId(2));
        _bench.Open();
        _bench.Commit(LogBench.Entry(1, payloadBytes: 3400));
        _bench.ChangeHardStateFile(vote);
        Disk.Truncate(First, 4096);
        Disk.Faults = new DiskJournal(Disk, _ =>
        {
            Assert.Equal(vote, _bench.Copy().Newest);
            return DiskFault.None;
        });
        _bench.Open();
        Assert.Equal("1 2", _bench.Segments);
    }

    [Fact]
    public void Recovered_data_and_file_names_are_durable_before_the_hard_state_file_records_them()
    {
        _bench.Begin(2);
        Disk.Poke(First, 900, [0xA7]);
        Disk.Create(Leftover).Dispose();
        var journal = new DiskJournal(Disk);
        _bench.Open();
        Assert.Equal(
            "write 1.log, write 1.log, sync 1.log, rename 1.log, rename 1.again, delete 7.old, sync ., "
            + "rename hard-state, rename hard-state.again, write hard-state, sync hard-state, write hard-state, sync hard-state, sync .",
            $"{journal}");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(65_535)]
    [InlineData(65_536)]
    public void Open_zeroes_everything_after_the_end_of_the_log(int distance)
    {
        _bench.Options = LogHarness.Tiny with { SegmentBytes = 1 << 17, ZeroAheadBytes = 1 << 17 };
        _bench.Begin(1);
        byte[] before = Disk.Peek(First);
        Disk.Poke(First, 600 + distance, [0xA7, 0xA7]);
        _bench.Open();
        LogHarness.LoseEverythingUnsynced(Disk);
        Assert.True(before.AsSpan().SequenceEqual(Disk.Peek(First)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_repair_in_a_closed_segment_is_durable(bool isHeader)
    {
        _bench.Begin(70);
        if (isHeader) Disk.Poke(SegmentName.Of(2), 0, new byte[SegmentHeader.Bytes]);
        else Disk.FlipBit(SegmentName.Of(2), 570, 3);
        Assert.Equal(1, _bench.Open().Repairs);
        LogHarness.LoseEverythingUnsynced(Disk);
        Assert.Equal(0, _bench.Open().Repairs);
    }

    [Fact]
    public void With_MemFirst_the_new_incarnation_is_durable_in_the_log_and_the_hard_state_file_before_Open_returns()
    {
        _bench.Begin(1);
        _bench.Options = LogBench.MemoryFirst(boot: 1);
        _bench.Open();
        Assert.False(Disk.HasUnsynced);
        Assert.Equal(new LogAddress(1, 648), _bench.Copy().Reach);
    }

    [Fact]
    public void A_torn_tail_is_not_corruption_for_a_reader_of_a_log_without_its_hard_state_file()
    {
        _bench.Begin(1);
        Disk.Poke(First, 600, [0xA7, 0xA7, 0xA7]);
        Disk.Delete(HardStateFile.Name);
        _bench.Options = LogHarness.Tiny with { IsForReading = true };
        LogRecovery found = _bench.Open();
        Assert.Equal((RecoveryReason.None, "", true), (found.Recovery, found.Damage, found.TornBytes > 0));
    }

    [Theory]
    [InlineData(7, 0, 7)]
    [InlineData(99, 0, 10)]
    [InlineData(99, 21, 20)]
    public void The_commit_index_is_limited_to_the_entries_in_the_log_or_dropped_for_a_snapshot(long inCopy, long droppedBefore, long committed)
    {
        _bench.Begin(10);
        _bench.Log.DropBefore(droppedBefore);
        _bench.ChangeHardStateFile(committed: inCopy);
        Assert.Equal(committed, _bench.Open().Committed);
    }

    [Fact]
    public void Corruption_that_a_snapshot_covers_needs_no_recovery_and_makes_the_commit_index_unknown()
    {
        _bench.Begin(10);
        _bench.ChangeHardStateFile(committed: 9);
        LogCorruptor.Garble(Disk, 3);
        LogRecovery found = _bench.Open(snapshot: 5);
        Assert.Equal((RecoveryReason.None, 0, 6), (found.Recovery, found.Committed, found.DroppedBefore));
    }

    /// <summary>The corrupted region is already marked and the vote is certain, so Open has no other reason to write.</summary>
    [Fact]
    public void Corruption_that_destroyed_no_needed_data_is_resolved_by_the_Open_that_finds_it()
    {
        using var segments = new ScriptedSegments("1:1 term=1! 1:2 term=1 @");
        using (var copy = new HardStateFile(segments.Disk)) copy.Open(new HardState(1, default), LogCompleteness.Whole, segments.End);
        Assert.True(segments.Replay().IsCorrupted);
        LogRecovery found = LogCorruptor.Reopen(segments.Disk, out _);
        Assert.Equal((2, RecoveryReason.None), (found.LastPosition.Index, found.Recovery));
        Assert.False(segments.Replay().IsCorrupted);
    }

    /// <summary>Only a recovering log may lack a segment without having a drop record for it.</summary>
    [Fact]
    public void A_lost_drop_record_is_written_again_so_that_the_log_still_opens_after_its_recovery()
    {
        _bench.Open();
        _bench.Commit(new PersistBatch { Recovery = RecoveryReason.Damaged });
        LogHarness.Append(_bench.Log, 1, 1, 40);
        Disk.Delete(First);
        _bench.Open(snapshot: 35);
        _bench.Commit(new PersistBatch { Recovery = RecoveryReason.None });
        LogRecovery found = _bench.Open(snapshot: 35);
        Assert.Equal((40, RecoveryReason.None), (found.LastPosition.Index, found.Recovery));
    }

    public void Dispose() => _bench.Dispose();
}
