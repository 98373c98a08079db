using System.Buffers.Binary;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Files;

/// <summary>Tests the two slots of the hard-state file, and the two halves of each. After Open, the first slot is the newer one.</summary>
public sealed class HardStateSlotsTests : IDisposable
{
    private const string Name = HardStateFile.Name;

    private static readonly HardState Vote = new(3, new NodeId(2));
    private static readonly HardState Later = new(4, new NodeId(1));
    private static readonly LogAddress Reach = new(1, 600);

    private readonly SimulatedDisk _disk = new();
    private readonly HardStateFile _copy;

    public HardStateSlotsTests()
    {
        _copy = new HardStateFile(_disk, new NodeIdentity(7), incarnationNumber: 5);
        _copy.Open(Vote, LogCompleteness.Whole, Reach, committed: 9);
    }

    [Fact]
    public void A_read_keeps_no_values_from_the_previous_read()
    {
        using var reader = new HardStateFile(_disk);
        Assert.Equal(Vote, reader.Read());
        Assert.Equal((LogCompleteness.Whole, Reach, 7UL, 5U, true, 9L), Fields());
        _disk.Delete(Name);
        Assert.Null(reader.Read());
        Assert.Equal((LogCompleteness.Unknown, default, 0UL, 0U, false, 0L), Fields());
        Assert.Equal(default, reader.Newest);

        (LogCompleteness, LogAddress, ulong, uint, bool, long) Fields() =>
            (reader.Completeness, reader.Reach, reader.Owner.Value, reader.IncarnationNumber, reader.Exists, reader.Committed);
    }

    [Fact]
    public void The_first_write_of_Open_is_newer_than_everything_in_the_file()
    {
        using var next = new HardStateFile(_disk);
        DiskJournal.Failing(_disk, "sync", DiskFaultKind.Full);
        Assert.Throws<DiskFullException>(() => next.Open(Later, LogCompleteness.Whole, Reach));
        Assert.Equal(Later, Read().Vote);
    }

    [Fact]
    public void A_new_file_that_does_not_fit_on_the_disk_leaves_no_file_and_no_handle()
    {
        using var disk = new SimulatedDisk { CapacityBytes = 16 };
        using var copy = new HardStateFile(disk);
        Assert.Throws<DiskFullException>(() => copy.Open(Vote, LogCompleteness.Whole, Reach));
        Assert.Equal(("", 0), (DiskJournal.FilesOf(disk), disk.OpenFiles));
    }

    [Fact]
    public void Unchanged_values_are_neither_written_nor_synced()
    {
        var journal = new DiskJournal(_disk);
        _copy.Write(Vote, Reach, committed: 9);
        _copy.Write(LogCompleteness.Whole);
        _copy.Sync();
        Assert.False(_copy.Repair());
        Assert.Empty(journal.Changes);
    }

    [Theory]
    [InlineData(4, 600, 9, false)]
    [InlineData(3, 700, 9, false)]
    [InlineData(3, 600, 10, false)]
    [InlineData(3, 600, 0, false)]
    [InlineData(3, 600, 9, true)]
    public void A_change_of_any_one_value_is_written_and_can_be_retried_after_a_full_disk(long term, long offset, long committed, bool isIncomplete)
    {
        LogCompleteness completeness = isIncomplete ? LogCompleteness.Incomplete : LogCompleteness.Whole;
        (HardState vote, LogAddress reach) = (new HardState(term, Vote.VotedFor), new LogAddress(1, offset));
        DiskJournal.Failing(_disk, "write", DiskFaultKind.Full);
        Assert.Throws<DiskFullException>(Write);
        Assert.Equal((Vote, Reach, 9, LogCompleteness.Whole), (_copy.Written, _copy.Reach, _copy.Committed, _copy.Completeness));
        _disk.Faults = null;
        Write();
        Assert.Equal((vote, reach, committed, completeness), Read());

        void Write()
        {
            _copy.Write(vote, reach, committed);
            _copy.Write(completeness);
        }
    }

    [Fact]
    public void A_rejected_write_that_reached_the_disk_does_not_hide_a_later_vote()
    {
        _copy.Write(LogCompleteness.Incomplete);
        DiskJournal.Failing(_disk, "write", DiskFaultKind.Full, keptBytes: HardStateFile.SlotBytes);
        Assert.Throws<DiskFullException>(() => _copy.Write(LogCompleteness.Whole));
        _disk.Faults = null;
        _copy.Write(LogCompleteness.Incomplete);
        _copy.Sync();
        _copy.Write(Later, Reach);
        Assert.Equal((Later, Reach, 0L, LogCompleteness.Incomplete), Read());
    }

    [Fact]
    public void The_remains_of_a_rejected_write_are_not_mistaken_for_corruption()
    {
        DiskJournal.Failing(_disk, "write", DiskFaultKind.Full, keptBytes: 20);
        Assert.Throws<DiskFullException>(() => _copy.Write(Later, Reach));
        var journal = new DiskJournal(_disk);
        Assert.False(_copy.Repair());
        Assert.Empty(journal.Changes);
    }

    [Fact]
    public void The_file_is_synced_before_it_is_read_again()
    {
        _copy.Write(Later, Reach);
        Assert.False(_copy.Repair());
        Assert.False(_disk.HasUnsynced);
    }

    [Fact]
    public void A_write_that_the_device_has_lost_is_repaired()
    {
        byte[] before = _disk.Peek(Name);
        _copy.Write(Later, Reach);
        _copy.Sync();
        _disk.Poke(Name, 0, before);
        Assert.True(_copy.Repair());
        Assert.Equal(Later, Read().Vote);
    }

    [Theory]
    [InlineData(16)]
    [InlineData(200)]
    [InlineData(256 + 16)]
    [InlineData(256 + 56)]
    [InlineData(256 + 64)]
    [InlineData(256 + 200)]
    [InlineData(512 + 16)]
    [InlineData(768 + 16)]
    [InlineData(768 + 56)]
    public void One_corrupted_half_loses_no_vote_and_is_repaired(int offset)
    {
        _disk.FlipBit(Name, offset, 2);
        Assert.Equal((Vote, offset / 256 == 1 ? 0 : 9), (Read().Vote, Read().Committed));
        Assert.True(_copy.Repair());
        Assert.False(_copy.Repair());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(256)]
    public void The_newer_half_of_a_torn_slot_wins(int staleHalf)
    {
        byte[] before = _disk.Peek(Name);
        _copy.Write(Later, Reach);
        _copy.Sync();
        _disk.Poke(Name, 512 + staleHalf, before.AsSpan(512 + staleHalf, 256));
        Assert.Equal(Later, Read().Vote);
    }

    [Fact]
    public void A_second_half_at_the_position_of_the_first_is_corruption()
    {
        _disk.Poke(Name, 0, _disk.Peek(Name).AsSpan(256, 256));
        Assert.True(_copy.Repair());
    }

    [Fact]
    public void A_slot_with_the_wrong_magic_is_not_read_although_its_checksum_is_correct()
    {
        byte[] place = new byte[HardStateFile.SlotBytes];
        _disk.Peek(Name).AsSpan(0, 256).CopyTo(place);
        place[0] ^= 1;
        BinaryPrimitives.WriteUInt32LittleEndian(place.AsSpan(52), Crc32C.Compute(place.AsSpan(0, 52)));
        _disk.Poke(Name, 0, place);
        Assert.Equal((null, Reach, 0, LogCompleteness.Unknown), Read());
    }

    [Fact]
    public void A_sync_that_reports_a_full_disk_is_a_device_failure()
    {
        _copy.Write(Later, Reach);
        DiskJournal.Failing(_disk, "sync", DiskFaultKind.Full);
        Assert.Throws<IOException>(_copy.Sync);
    }

    public void Dispose()
    {
        _copy.Dispose();
        _disk.Dispose();
    }

    private (HardState? Vote, LogAddress Reach, long Committed, LogCompleteness Standing) Read()
    {
        using var reader = new HardStateFile(_disk);
        return (reader.Read(), reader.Reach, reader.Committed, reader.Completeness);
    }
}
