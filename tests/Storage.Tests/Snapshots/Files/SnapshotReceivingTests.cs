using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots.Files;

public sealed class SnapshotReceivingTests : SnapshotDirectory
{
    private readonly byte[] _bytes;
    private readonly SnapshotId _id;

    public SnapshotReceivingTests() => _bytes = Encode(20, 3, out _id);

    [Fact]
    public void The_content_is_synced_before_the_rename_and_the_directory_before_returning()
    {
        Files.BeginReceive(_id);
        Files.Receive(_bytes);
        Assert.Equal("Sync Rename SyncDirectory", Changes(() => Assert.Equal(SnapshotCheck.Whole, Files.FinishReceive(Restore()))));
        AssertNoTransferInProgress(Name(20));
    }

    [Theory]
    [InlineData("position")]
    [InlineData("checksum")]
    [InlineData("length")]
    [InlineData("end")]
    public void Valid_chunks_that_do_not_match_the_announced_snapshot_are_discarded(string wrong)
    {
        (byte[] bytes, SnapshotId id) = wrong switch
        {
            "position" => (_bytes, _id with { Last = At(21) }),
            "checksum" => (_bytes, _id with { Checksum = _id.Checksum ^ 1 }),
            "length" => ([.. _bytes, 0], _id with { Bytes = _id.Bytes + 1 }),
            _ => (Encode(20, 3, out SnapshotId endless, hasEnd: false), endless),
        };
        Assert.Equal(SnapshotCheck.Wrong, Receive(id, bytes));
        AssertNoTransferInProgress();
    }

    [Fact]
    public void A_check_pauses_after_the_chunk_that_fills_a_portion_and_starts_over_after_BeginReceive()
    {
        byte[] bytes = Encode(30, 15, out SnapshotId id);
        Assert.Equal(SnapshotCheck.GoesOn, Receive(id, bytes));
        Assert.Equal(bytes.Length, Files.BeginReceive(id));
        var machine = new PieceCounter();
        using SnapshotRestore restore = Restore(machine);
        Assert.Equal((SnapshotCheck.GoesOn, 10), (Files.FinishReceive(restore), machine.Pieces));
        Assert.Equal((SnapshotCheck.Whole, 15), (Files.FinishReceive(restore), machine.Pieces));
    }

    [Fact]
    public void A_snapshot_whose_rename_fails_on_a_full_disk_is_checked_again_from_its_beginning()
    {
        Fail(DiskOperationKind.Rename, DiskFaultKind.Full);
        Assert.Throws<DiskFullException>(() => Receive(_id, _bytes));
        Fail(DiskOperationKind.Rename, DiskFaultKind.None);
        var machine = new PieceCounter();
        Assert.Equal((SnapshotCheck.Whole, 3), (Files.FinishReceive(Restore(machine)), machine.Pieces));
    }

    [Fact]
    public void A_different_snapshot_starts_at_offset_zero_and_is_synced_in_its_own_portions()
    {
        byte[] bytes = Encode(30, 15, out SnapshotId id);
        Files.BeginReceive(id with { Checksum = 1 });
        Files.Receive(bytes.AsSpan(0, 1200));
        Assert.Equal(0, Files.BeginReceive(id));
        Assert.Equal("Write", Changes(() => Files.Receive(bytes.AsSpan(0, Portion - 1))));
        Assert.Equal("Write Sync", Changes(() => Files.Receive(bytes.AsSpan(Portion - 1, 1))));
        Assert.Equal((1, Portion), (Disk.OpenFiles, Disk.UsedBytes));
    }

    [Fact]
    public void BeginReceive_on_a_full_disk_leaves_no_files_of_the_previous_transfer()
    {
        Files.BeginReceive(_id);
        Fail(DiskOperationKind.Create, DiskFaultKind.Full);
        Assert.Throws<DiskFullException>(() => Files.BeginReceive(_id with { Checksum = 1 }));
        AssertNoTransferInProgress();
    }

    [Fact]
    public void A_partial_file_is_truncated_after_its_last_complete_chunk_and_never_counts_for_more_than_was_announced()
    {
        Put(SnapshotName.Part(_id), _bytes[..200]);
        Assert.Equal(136, Files.BeginReceive(_id));
        Assert.Equal(_bytes[..136], Disk.Peek(SnapshotName.Part(_id)));
        SnapshotId shorter = _id with { Bytes = 100 };
        Put(SnapshotName.Part(shorter), _bytes);
        Assert.Equal(100, Files.BeginReceive(shorter));
    }

    /// <summary>After a failed sync, the pages are readable and marked clean, but are not on the device (K5).</summary>
    [Fact]
    public void Data_left_by_a_failed_sync_is_written_again()
    {
        byte[] bytes = Encode(At(30), [(SnapshotSection.State, [.. Enumerable.Range(0, 70_000).Select(i => (byte)(i % 251))])], out SnapshotId id);
        Fail(DiskOperationKind.Sync, DiskFaultKind.IoError);
        Assert.Throws<IOException>(() => Receive(id, bytes));
        Fail(DiskOperationKind.Sync, DiskFaultKind.None);
        Assert.Equal(bytes.Length, Files.BeginReceive(id));
        using SnapshotRestore restore = Restore();
        Assert.Equal((SnapshotCheck.GoesOn, SnapshotCheck.Whole), (Files.FinishReceive(restore), Files.FinishReceive(restore)));
        LogHarness.LoseEverythingUnsynced(Disk);
        Assert.True(bytes.AsSpan().SequenceEqual(Disk.Peek(Name(30))));
    }

    /// <summary>The snapshot has 1556 bytes, and may use the log's reserve.</summary>
    [Theory]
    [InlineData(0, 1556, true)]
    [InlineData(0, 1555, false)]
    [InlineData(999, 10, true)]
    [InlineData(1000, 556, true)]
    [InlineData(1000, 555, false)]
    public void Each_portion_begins_only_if_all_the_rest_fits(int before, long free, bool isWritten)
    {
        byte[] bytes = Encode(30, 15, out SnapshotId id);
        Files.BeginReceive(id);
        Files.Receive(bytes.AsSpan(0, before));
        LeaveFree(free);
        Assert.Equal(isWritten ? null : typeof(DiskFullException), Record.Exception(() => Files.Receive(bytes.AsSpan(before, 10)))?.GetType());
    }

    [Fact]
    public void A_partial_file_is_dropped_and_closed_only_for_a_later_index()
    {
        Files.BeginReceive(_id);
        Files.DropReceivedBefore(20);
        Files.Receive(_bytes);
        Assert.Equal(_bytes, Disk.Peek(SnapshotName.Part(_id)));
        Files.DropReceivedBefore(21);
        AssertNoTransferInProgress();
    }

    [Fact]
    public void A_received_snapshot_replaces_a_corrupted_one_at_the_same_position()
    {
        Save(20);
        Disk.FlipBit(Name(20), 50, 0);
        Assert.Throws<StorageDamagedException>(() => Files.Read(_id, 0, new byte[100]));
        Receive(20);
        Assert.Equal(100, Files.Read(_id, 0, new byte[100]));
    }

    private void AssertNoTransferInProgress(params string[] names)
    {
        Assert.Equal(names, Disk.Shown());
        Assert.Equal(0, Disk.OpenFiles);
        Assert.Throws<InvariantViolationException>(() => Files.Receive([]));
    }
}
