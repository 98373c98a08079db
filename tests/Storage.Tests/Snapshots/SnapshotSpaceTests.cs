using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>A snapshot that does not fit frees all files that no startup needs, but never the newest intact snapshot (D7).</summary>
public sealed class SnapshotSpaceTests
{
    [Theory]
    [InlineData(DiskOperationKind.Create)]
    [InlineData(DiskOperationKind.Write)]
    [InlineData(DiskOperationKind.Rename)]
    public void A_save_that_finds_the_disk_full_at_any_point_leaves_nothing_but_the_newest_snapshot(DiskOperationKind rejected)
    {
        for (int after = 0; ; after++)
        {
            using var disk = new SimulatedDisk();
            using var files = new SnapshotFiles(disk);
            var state = new SnapshotHarness();
            state.ApplyThrough(10).Save(files);
            SnapshotId newest = state.ApplyThrough(20).Save(files);
            var work = new SnapshotWork(files, SnapshotWork.RetainCount, state.BeginRestore);
            disk.Faults = new FaultFrom(disk.OperationCount + after, new DiskFault(DiskFaultKind.Full), rejected);
            SnapshotResult? result = Do(work, new SaveRequest(state.ApplyThrough(30).Applier.Capture()));
            if (result is SnapshotResult.Saved)
            {
                Assert.True(after > 0);
                return;
            }

            Assert.Equal(new SnapshotResult.NotSaved(), result);
            Assert.Equal(SnapshotName.Of(newest.Last), Assert.Single(disk.Shown()));
            disk.Faults = null;
            Assert.IsType<SnapshotResult.Saved>(Do(work, new SaveRequest(state.Applier.Capture())));
        }
    }

    [Fact]
    public void A_snapshot_that_fits_only_without_the_older_ones_is_received_at_the_second_attempt()
    {
        using var leaders = new SimulatedDisk();
        using var sender = new SnapshotFiles(leaders);
        SnapshotId sent = new SnapshotHarness().ApplyThrough(60).Save(sender);
        byte[] bytes = leaders.Peek(SnapshotName.Of(sent.Last));

        using var disk = new SimulatedDisk();
        using var files = new SnapshotFiles(disk);
        var state = new SnapshotHarness();
        state.ApplyThrough(10).Save(files);
        SnapshotId newest = state.ApplyThrough(20).Save(files);
        disk.CapacityBytes = disk.UsedBytes + bytes.Length - 1;
        var work = new SnapshotWork(files, SnapshotWork.RetainCount, state.BeginRestore);
        Assert.Equal(new SnapshotResult.Stored(sent, 0) { IsFull = true }, Do(work, new SnapshotRequest.Store(sent, 0, SnapshotBytes.CopyOf(bytes))));
        Assert.True(disk.Exists(SnapshotName.Of(newest.Last)));
        SnapshotResult? result = Do(work, new SnapshotRequest.Store(sent, 0, SnapshotBytes.CopyOf(bytes)));
        Assert.IsType<SnapshotResult.Received>(result).Restore.Dispose();
        Assert.Equal(bytes, disk.Peek(SnapshotName.Of(sent.Last)));
    }

    private static SnapshotResult? Do(SnapshotWork work, SnapshotRequest request)
    {
        work.Add(request);
        SnapshotResult? result = null;
        while (work.HasWork) result = work.Step() ?? result;
        return result;
    }
}
