using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal;

/// <summary>The hard-state file distinguishes a torn write from corruption.</summary>
public class HardStateFileTests
{
    private const int SlotBytes = HardStateFile.SlotBytes;

    [Fact]
    public void A_write_that_is_torn_at_any_byte_leaves_the_file_readable()
    {
        var disk = new SimulatedDisk();
        byte[] before = [];
        using (var copy = new HardStateFile(disk))
        {
            for (int term = 1; term <= 6; term++)
            {
                before = disk.Exists(HardStateFile.Name) ? disk.Peek(HardStateFile.Name) : before;
                if (term == 1) copy.Open(new HardState(term, NodeId.None), LogCompleteness.Whole, default);
                else copy.Write(new HardState(term, NodeId.None), default);
                copy.Sync();
            }
        }

        byte[] after = disk.Peek(HardStateFile.Name);
        int start = before.AsSpan(0, SlotBytes).SequenceEqual(after.AsSpan(0, SlotBytes)) ? SlotBytes : 0;
        for (int written = 0; written <= SlotBytes; written++)
        {
            disk.Poke(HardStateFile.Name, 0, before);
            disk.Poke(HardStateFile.Name, start, after.AsSpan(start, written));
            using var torn = new HardStateFile(disk);
            long term = torn.Read()!.Value.Term;
            Assert.InRange(term, 5, 6);
            Assert.True(written < SlotBytes || term == 6);
        }
    }

    /// <summary>The older slot has a valid checksum even when it overwrites the newer one. Accepting it would revoke a vote.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_slot_that_has_the_bytes_of_the_other_slot_is_corrupted(int from)
    {
        var disk = new SimulatedDisk();
        using var copy = new HardStateFile(disk);
        copy.Open(new HardState(2, new NodeId(1)), LogCompleteness.Whole, default);
        copy.Write(new HardState(3, new NodeId(1)), default);
        copy.Sync();
        disk.Poke(HardStateFile.Name, (1 - from) * SlotBytes, disk.Peek(HardStateFile.Name).AsSpan(from * SlotBytes, SlotBytes));
        using var again = new HardStateFile(disk);
        Assert.Null(again.Read());
        Assert.True(copy.Repair());
        Assert.Equal(3, again.Read()?.Term);
    }

    /// <summary>
    /// The log's record of the vote is lost, and its copy was written to the wrong slot, which is the only remaining trace of it (E1).
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void A_vote_that_was_written_to_the_wrong_slot_is_not_forgotten(int votesBefore)
    {
        var disk = new SimulatedDisk();
        var vote = new HardState(7, new NodeId(2));
        byte[] segment, before;
        using (WriteAheadLog log = LogHarness.Open(disk))
        {
            for (int term = 1; term <= 1 + votesBefore; term++) Vote(log, new HardState(term, new NodeId(1)));
            (segment, before) = (disk.Peek(SegmentName.Of(1)), disk.Peek(HardStateFile.Name));
            Vote(log, vote);
        }

        disk.Poke(SegmentName.Of(1), 0, segment);
        Misplace(disk, before);
        using var copy = new HardStateFile(disk);
        Assert.Null(copy.Read());
        Assert.Equal(vote, copy.Newest);

        // The end of the log is now known to be missing and the hard-state file is corrupted, so the node does not start (D5).
        Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(disk));

        static void Vote(WriteAheadLog log, HardState vote)
        {
            log.Write(new PersistBatch { Ticket = 1, HardState = vote });
            log.Sync();
        }
    }

    [Fact]
    public void A_vote_of_another_directory_in_the_wrong_slot_is_not_accepted()
    {
        var disk = new SimulatedDisk();
        var own = new HardState(2, new NodeId(1));
        using (var copy = new HardStateFile(disk, new NodeIdentity(1))) copy.Open(own, LogCompleteness.Whole, default);
        byte[] before = disk.Peek(HardStateFile.Name);
        using (var other = new HardStateFile(disk, new NodeIdentity(2))) other.Open(new HardState(3, new NodeId(2)), LogCompleteness.Whole, default);
        Misplace(disk, before);
        using var again = new HardStateFile(disk, new NodeIdentity(1));
        Assert.Null(again.Read());
        Assert.Equal(own, again.Newest);
    }

    /// <summary>
    /// Seed 706820: a slot that the first process failed to sync is readable, because the OS still has it in memory. The second process hits a full
    /// disk before it has completely rewritten that slot.
    /// </summary>
    [Fact]
    public void A_slot_that_an_earlier_process_failed_to_sync_is_written_again()
    {
        var vote = new HardState(5, new NodeId(2));
        var disk = new SimulatedDisk(new NthFault(DiskOperationKind.Sync, 1, new DiskFault(DiskFaultKind.IoError)));
        using (var copy = new HardStateFile(disk)) Assert.Throws<IOException>(() => copy.Open(vote, LogCompleteness.Whole, default));
        disk.Faults = new NthFault(DiskOperationKind.Write, 2, new DiskFault(DiskFaultKind.Full, KeptBytes: SlotBytes / 3));
        using (var copy = new HardStateFile(disk)) Assert.Throws<DiskFullException>(() => copy.Open(vote, LogCompleteness.Whole, default));
        disk.Faults = null;
        using (var copy = new HardStateFile(disk)) copy.Open(vote, LogCompleteness.Whole, default);
        disk.SyncDirectory();
        var random = new DeterministicRandom(1);
        disk.PowerLoss(ref random, PowerLossPolicy.LoseEverything);
        using var last = new HardStateFile(disk);
        Assert.Equal(vote, last.Read());
        Assert.True(last.Exists);
    }

    /// <summary>Seed 81377: two places on one disk are corrupted together, and each would have revealed corruption of the other alone.</summary>
    [Fact]
    public void A_tail_that_looks_torn_is_treated_as_corruption_if_the_hard_state_file_is_also_corrupted()
    {
        var options = new WriteAheadLogOptions { SegmentBytes = 64 << 10 };
        var disk = new SimulatedDisk();
        using (WriteAheadLog log = LogHarness.Open(disk, options))
        {
            for (int i = 0; i < 5; i++) LogHarness.Append(log, term: 1, firstIndex: 1 + i, count: 1);
        }

        var random = new DeterministicRandom(1);
        disk.PowerLoss(ref random, PowerLossPolicy.KeepEverything);
        int total = (int)RecordHeader.TotalBytes(40);
        disk.Poke(SegmentName.Of(1), SegmentHeader.Bytes + (4 * total) + 40, [1, 2, 3, 4]);
        byte[] copy = disk.Peek(HardStateFile.Name);
        bool isFirstNewer = BitConverter.ToInt64(copy, 8) > BitConverter.ToInt64(copy, SlotBytes + 8);
        disk.Poke(HardStateFile.Name, isFirstNewer ? 0 : SlotBytes, new byte[SlotBytes]);
        var rejected = Assert.Throws<StorageDamagedException>(() => LogHarness.Recover(disk));
        Assert.Contains(HardStateFile.Name, rejected.Message, StringComparison.Ordinal);
    }

    /// <summary>Restores the earlier content of the file, and writes its newest version to the wrong slot.</summary>
    private static void Misplace(SimulatedDisk disk, byte[] before)
    {
        byte[] after = disk.Peek(HardStateFile.Name);
        int newest = BitConverter.ToInt64(after, 8) > BitConverter.ToInt64(after, SlotBytes + 8) ? 0 : SlotBytes;
        disk.Poke(HardStateFile.Name, 0, before);
        disk.Poke(HardStateFile.Name, SlotBytes - newest, after.AsSpan(newest, SlotBytes));
    }

    /// <summary>Fails the n-th operation of a kind, counted from 1.</summary>
    private sealed class NthFault(DiskOperationKind kind, int n, DiskFault fault) : IDiskFaults
    {
        private int _count;

        public DiskFault Before(in DiskOperation operation) => operation.Kind == kind && ++_count == n ? fault : DiskFault.None;
    }
}
