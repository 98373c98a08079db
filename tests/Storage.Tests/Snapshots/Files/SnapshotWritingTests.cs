using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots.Files;

/// <summary>Tests how snapshots are added to the directory and removed from it (K5, D7).</summary>
public sealed class SnapshotWritingTests : SnapshotDirectory
{
    [Fact]
    public void The_content_is_synced_before_the_rename_and_the_directory_before_returning()
    {
        Files.BeginWrite(At(10));
        Assert.Equal("Write Sync Rename SyncDirectory", Changes(() => Files.FinishWrite()));
        AssertNoneIsBeingWritten(Name(10));
    }

    [Fact]
    public void A_dropped_snapshot_leaves_no_files()
    {
        Files.BeginWrite(At(10));
        Files.DropWrite();
        AssertNoneIsBeingWritten();
    }

    [Fact]
    public void A_new_snapshot_is_not_affected_by_an_unfinished_earlier_one()
    {
        Files.BeginWrite(At(10));
        Files.Write(SnapshotSection.State, new byte[500]);
        SnapshotId saved = Save(20);
        Assert.Equal(Encode(20, 3, out SnapshotId id), Disk.Peek(Name(20)));
        Assert.Equal(id, saved);
        AssertNoneIsBeingWritten(Name(20));
    }

    [Fact]
    public void A_full_disk_while_writing_the_header_leaves_no_files()
    {
        Fail(DiskOperationKind.Write, DiskFaultKind.Full);
        Assert.Throws<DiskFullException>(() => Files.BeginWrite(At(10)));
        AssertNoneIsBeingWritten();
    }

    [Theory]
    [InlineData(true, Reserve + 356, false, true)]
    [InlineData(true, Reserve + 355, false, false)]
    [InlineData(true, 36, true, true)]
    [InlineData(false, Reserve, false, true)]
    [InlineData(false, Reserve - 1, false, false)]
    public void A_snapshot_begins_only_if_one_the_size_of_the_newest_fits_in_addition_to_the_reserve(bool hasOthers, long free, bool mayUseReserve, bool begins)
    {
        if (hasOthers) Assert.Equal((956, 356), (Save(5, chunks: 9).Bytes, Save(10).Bytes));
        LeaveFree(free);
        Files.MayUseReserve = mayUseReserve;
        Assert.Equal(begins ? null : typeof(DiskFullException), Record.Exception(() => Files.BeginWrite(At(20)))?.GetType());
        Assert.Equal(begins, Disk.Exists(SnapshotName.New));
    }

    [Theory]
    [InlineData(0, Reserve + Portion, false, true)]
    [InlineData(0, Reserve + Portion - 1, false, false)]
    [InlineData(0, 100, true, true)]
    [InlineData(9, 100, false, true)]
    [InlineData(10, Reserve + Portion - 1, false, false)]
    public void Each_portion_begins_only_if_it_fits_in_addition_to_the_reserve(int chunksBefore, long free, bool mayUseReserve, bool isWritten)
    {
        Files.BeginWrite(At(10));
        for (int i = 0; i < chunksBefore; i++) Files.Write(SnapshotSection.State, new byte[88]);
        LeaveFree(free);
        Files.MayUseReserve = mayUseReserve;
        Assert.Equal(isWritten ? null : typeof(DiskFullException), Record.Exception(() => Files.Write(SnapshotSection.State, new byte[88]))?.GetType());
    }

    /// <summary>The written data may be permanently lost, so the sync must not be retried.</summary>
    [Theory]
    [InlineData(DiskOperationKind.Sync)]
    [InlineData(DiskOperationKind.SyncDirectory)]
    public void A_sync_that_reports_a_full_disk_is_a_device_failure(DiskOperationKind sync)
    {
        Fail(sync, DiskFaultKind.Full);
        Assert.Throws<IOException>(() => Save(10));
    }

    [Fact]
    public void Startup_removes_an_unfinished_snapshot_and_restores_the_name_of_one_between_two_renames()
    {
        SnapshotId saved = Save(10);
        Disk.Rename(Name(10), SnapshotName.Temporary(At(10)));
        Put(SnapshotName.New, [1]);
        Assert.Equal(saved, Files.Open());
        AssertNoneIsBeingWritten(Name(10));
    }

    [Fact]
    public void Startup_renames_the_newest_snapshot_away_and_back_and_then_syncs_the_directory()
    {
        Assert.Equal("Delete", Changes(() => Assert.True(Files.Open().IsNone)));
        Save(10);
        Assert.Equal("Delete Rename Rename SyncDirectory", Changes(() => Files.Open()));
    }

    [Fact]
    public void An_empty_file_is_found_as_a_snapshot_so_that_its_corruption_is_reported()
    {
        Put(Name(10), []);
        Assert.Equal(new SnapshotId(At(10), 1, 0), Files.Open());
    }

    [Fact]
    public void OlderThan_returns_the_newest_of_the_older_snapshots()
    {
        SnapshotId[] saved = [default, Save(5), Save(10), Save(20)];
        for (int i = 1; i < saved.Length; i++) Assert.Equal(saved[i - 1], Files.OlderThan(saved[i]));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_snapshot_that_is_set_aside_or_removed_is_closed_and_the_change_survives_a_power_loss(bool isRemoved)
    {
        SnapshotId saved = Save(10);
        Files.Read(saved, 0, new byte[10]);
        if (isRemoved) Files.Remove(saved);
        else Files.SetAside(saved);
        Assert.Equal(0, Disk.OpenFiles);
        LogHarness.LoseEverythingUnsynced(Disk);
        Assert.Equal(isRemoved ? [] : [SnapshotName.Corrupted(At(10))], Disk.Shown());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Freeing_space_keeps_the_newest_snapshot_and_also_the_previous_one_if_the_newest_is_corrupted(bool isCorrupted)
    {
        Files.SetAside(Save(1));
        Save(5);
        SnapshotId newest = Save(10);
        if (isCorrupted) Disk.FlipBit(Name(10), 50, 0);
        Assert.Equal(isCorrupted, Record.Exception(() => Files.Read(newest, 0, new byte[100])) is StorageDamagedException);
        Files.MakeRoom();
        Assert.Equal(isCorrupted ? [Name(5), Name(10)] : [Name(10)], Disk.Shown());
    }

    [Fact]
    public void Disposing_closes_every_file()
    {
        Files.Read(Save(10), 0, new byte[10]);
        Files.Scrub(1);
        Files.BeginWrite(At(20));
        Files.BeginReceive(new SnapshotId(At(30), 100, 7));
        Assert.Equal(4, Disk.OpenFiles);
        Files.Dispose();
        Assert.Equal(0, Disk.OpenFiles);
    }

    private void AssertNoneIsBeingWritten(params string[] names)
    {
        Assert.Equal(names, Disk.Shown());
        Assert.Equal(0, Disk.OpenFiles);
        Assert.Throws<InvariantViolationException>(() => Files.Write(SnapshotSection.State, []));
    }
}
