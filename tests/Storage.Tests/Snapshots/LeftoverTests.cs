using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>Tests snapshot files that no startup needs (S3).</summary>
public sealed class LeftoverTests
{
    [Theory]
    [InlineData(20, true)]
    [InlineData(21, false)]
    public void An_abandoned_transfer_is_deleted_when_the_node_saves_a_newer_snapshot(long saved, bool isKept)
    {
        using var disk = new SimulatedDisk();
        using var files = new SnapshotFiles(disk);
        SnapshotHarness state = new SnapshotHarness().ApplyThrough(saved);
        var work = new SnapshotWork(files, 2, state.BeginRestore);
        var sent = new SnapshotId(new LogPosition(1, 20), 1000, 7);
        work.Add(new SnapshotRequest.Store(sent, 0, SnapshotBytes.CopyOf(new byte[100])));
        work.Step();
        work.Add(new SaveRequest(state.Applier.Capture(null)));
        while (work.HasWork) work.Step();
        Assert.Equal(isKept, disk.List().Any(SnapshotName.IsPart));

        // A sender that continues after all receives the offset to resume from.
        work.Add(new SnapshotRequest.Store(sent, 100, SnapshotBytes.CopyOf(new byte[100])));
        Assert.Equal(isKept ? 200 : 0, Assert.IsType<SnapshotResult.Stored>(work.Step()).NextOffset);
    }

    [Theory]
    [InlineData("download.part")]
    [InlineData("notes.new")]
    [InlineData("notes.old")]
    [InlineData("wal-notes")]
    [InlineData("wal-0000000000000000.log")]
    [InlineData("wal-000000000000000A.log")]
    [InlineData("wal-0000000080000000.log")]
    [InlineData("wal-000000000000000g.log")]
    [InlineData("wal-0000000000000009.bak")]
    [InlineData("snapshot-notes")]
    [InlineData("snapshot-0000000000000000-0000000000000001.snap")]
    [InlineData("snapshot-0000000000000009-0000000000000000.snap")]
    [InlineData("snapshot-000000000000000g-0000000000000001.snap")]
    [InlineData("snapshot-000000000000000A-0000000000000001.snap")]
    [InlineData("snapshot-0000000000000009-0000000000000001.copy")]
    public void A_file_that_only_looks_like_one_of_the_node_is_neither_read_nor_removed(string name)
    {
        using var disk = new SimulatedDisk();
        disk.Create(name).Dispose();
        Assert.True(SnapshotHarness.Recover(disk).Recovery.Storage is { IsNew: true, Damage: "" });
        using (var files = new SnapshotFiles(disk))
        {
            files.BeginReceive(new SnapshotId(new LogPosition(1, 20), 1000, 7));
            new SnapshotHarness().ApplyThrough(30).Save(files);
            files.DropReceivedBefore(30);
            files.MakeRoom();
        }

        Assert.Equal(30, SnapshotHarness.Recover(disk).State.Applier.AppliedIndex);
        Assert.Empty(disk.Peek(name));
    }

    [Fact]
    public void No_more_corrupted_snapshots_are_kept_than_intact_ones()
    {
        using var disk = new SimulatedDisk();
        using var files = new SnapshotFiles(disk);
        for (int index = 1; index <= 4; index++) files.SetAside(new SnapshotHarness().ApplyThrough(index).Save(files));
        files.Retain(2);
        Assert.Equal([SnapshotName.Corrupted(new LogPosition(1, 3)), SnapshotName.Corrupted(new LogPosition(1, 4))], disk.List());
    }
}
