using DEngine.Core.Persistence;
using DEngine.Protocol.Identity;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Files;

/// <summary>Tests segment names, and the order in which segments are created and removed. One dropped segment is kept for recycling.</summary>
public sealed class SegmentFilesTests : IDisposable
{
    private readonly SimulatedDisk _disk = new();
    private readonly SegmentFiles _files;

    public SegmentFilesTests() => _files = new SegmentFiles(_disk, LogHarness.Tiny);

    [Fact]
    public void A_segment_is_synced_before_it_gets_its_final_name()
    {
        var journal = new DiskJournal(_disk);
        Create(1);
        Assert.Equal("delete 1.new, create 1.new, write 1.new, write 1.new, sync 1.new, rename 1.new", $"{journal}");
    }

    [Theory]
    [InlineData(false, DiskFaultKind.Full, "")]
    [InlineData(false, DiskFaultKind.IoError, "2.new")]
    [InlineData(true, DiskFaultKind.Full, "1.old")]
    public void A_segment_that_cannot_be_created_is_closed_and_frees_its_new_space_unless_the_device_has_failed(bool hasSpare, DiskFaultKind fault, string left)
    {
        if (hasSpare) Create(1);
        if (hasSpare) _files.Drop([1]);
        DiskJournal.Failing(_disk, "write", fault);
        Assert.ThrowsAny<IOException>(() => Create(2));
        Assert.Equal((left, 0, hasSpare), (DiskJournal.FilesOf(_disk), _disk.OpenFiles, _files.HasSpares));
    }

    [Fact]
    public void The_last_dropped_segment_is_removed_durably_before_the_others_are_deleted()
    {
        Create(1, 2, 3, 4);
        var journal = new DiskJournal(_disk);
        _files.Drop([1, 2, 3]);
        Assert.Equal("rename 3.log, sync ., delete 2.log, delete 1.log, sync .", $"{journal}");
        journal.Changes.Clear();
        _files.DeleteSpares();
        Assert.Equal(("delete 3.old, sync .", false), ($"{journal}", _files.HasSpares));
    }

    [Theory]
    [InlineData(4 * 4096, "1.old")]
    [InlineData((4 * 4096) - 1, "")]
    public void A_dropped_segment_is_kept_for_recycling_only_if_four_more_fit(long free, string left)
    {
        Create(1);
        _disk.CapacityBytes = _disk.UsedBytes + free;
        _files.Drop([1]);
        Assert.Equal(left, DiskJournal.FilesOf(_disk));
    }

    [Fact]
    public void Segments_that_could_not_be_removed_on_a_full_disk_are_deleted_later_from_last_to_first()
    {
        Create(1, 2);
        DiskJournal.Failing(_disk, "rename", DiskFaultKind.Full);
        _files.Drop([1, 2]);
        DiskJournal.Failing(_disk, "delete", DiskFaultKind.Full);
        _files.DeleteStranded();
        var journal = new DiskJournal(_disk);
        _files.DeleteStranded();
        Assert.Equal(("delete 2.log, sync ., delete 1.log, sync .", false), ($"{journal}", _files.HasSpares));
    }

    [Theory]
    [InlineData(1, "delete 7.new")]
    [InlineData(2, "delete 7.new, delete 1.log")]
    [InlineData(3, "delete 7.new, delete 2.log, sync ., delete 1.log")]
    [InlineData(4, "delete 7.new, delete 3.log, sync ., delete 2.log, delete 1.log")]
    public void Leftovers_of_an_earlier_process_are_deleted_in_the_same_order_as_in_a_drop(long firstNeeded, string changes)
    {
        Create(1, 2, 3, 4);
        _disk.Create(SegmentName.New(7)).Dispose();
        _disk.Create("other").Dispose();
        var journal = new DiskJournal(_disk);
        _files.RemoveLeftovers(firstNeeded);
        Assert.Equal(changes, $"{journal}");
    }

    [Fact]
    public void A_segment_between_two_renames_gets_its_name_back_unless_that_name_is_taken()
    {
        Create(1, 2);
        _disk.Rename(SegmentName.Of(2), SegmentName.Temporary(2));
        _disk.Create(SegmentName.Temporary(1)).Dispose();
        _files.FinishNaming();
        Assert.Equal("1.again 1.log 2.log", DiskJournal.FilesOf(_disk));
    }

    [Theory]
    [InlineData("wal-0000000000000001.log", true)]
    [InlineData("wal-0000000000000001.again", true)]
    [InlineData("wal-0000000000000001.old", false)]
    [InlineData("wal-0000000000000001.new", false)]
    [InlineData("other", false)]
    public void Only_a_segment_file_shows_that_a_log_exists_and_who_owns_it(string name, bool isSegment)
    {
        Create(1);
        _disk.Rename(SegmentName.Of(1), name);
        Assert.Equal((isSegment, isSegment ? 7UL : 0), (WriteAheadLog.IsIn(_disk), WriteAheadLog.OwnerOf(_disk).Value));
    }

    [Fact]
    public void If_a_segment_has_no_owner_the_hard_state_file_or_a_later_segment_supplies_it()
    {
        using (var copy = new HardStateFile(_disk, new NodeIdentity(8))) copy.Open(default, LogCompleteness.Whole, default);
        Assert.True(WriteAheadLog.IsIn(_disk));
        _files.Create(new SegmentHeader(1, 1, default, 0, 0, default, IsRecycled: false, default)).Dispose();
        Assert.Equal(8UL, WriteAheadLog.OwnerOf(_disk).Value);
        Create(2);
        Assert.Equal(7UL, WriteAheadLog.OwnerOf(_disk).Value);
    }

    [Fact]
    public void A_directory_sync_that_reports_a_full_disk_is_a_device_failure()
    {
        DiskJournal.Failing(_disk, "sync .", DiskFaultKind.Full);
        Assert.IsType<DiskFullException>(Assert.Throws<IOException>(_files.SyncDirectory).InnerException);
    }

    public void Dispose() => _disk.Dispose();

    private void Create(params long[] sequences)
    {
        foreach (long sequence in sequences)
            _files.Create(new SegmentHeader(sequence, 1, default, 0, 0, default, IsRecycled: false, new NodeIdentity(7))).Dispose();
    }
}
