using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>Tests how a transfer may affect the snapshots of the receiving node, and what it may send.</summary>
public sealed class SnapshotWorkTests
{
    /// <summary>The term may end while the snapshot is checked. It is then removed, and the log still depends on the previous one (K2).</summary>
    [Theory]
    [InlineData(1, false, false)]
    [InlineData(2, true, false)]
    [InlineData(1, false, true)]
    public void A_received_snapshot_displaces_the_previous_one_only_when_it_is_installed(int retained, bool isSpaceLow, bool isTaken)
    {
        using var leaders = new SimulatedDisk();
        using var sender = new SnapshotFiles(leaders);
        SnapshotId sent = new SnapshotHarness().ApplyThrough(20).Save(sender);
        using var disk = new SimulatedDisk();
        using var files = new SnapshotFiles(disk);
        SnapshotHarness state = new SnapshotHarness().ApplyThrough(10);
        SnapshotId own = state.Save(files);
        var work = new SnapshotWork(files, retained, state.BeginRestore);

        var store = new SnapshotRequest.Store(sent, 0, SnapshotBytes.CopyOf(leaders.Peek(SnapshotName.Of(sent.Last))));
        Assert.IsType<SnapshotResult.Received>(Do(work, store)).Restore.Dispose();
        if (isSpaceLow) Do(work, new SnapshotRequest.MakeRoom());
        Do(work, isTaken ? new SnapshotRequest.Keep(sent) : new SnapshotRequest.Remove(sent));
        Assert.Equal(SnapshotName.Of((isTaken ? sent : own).Last), Assert.Single(disk.Shown()));
    }

    /// <summary>The peer already has the beginning, so the transfer never reads it (Y4).</summary>
    [Fact]
    public void A_new_transfer_that_begins_in_the_middle_does_not_send_bytes_corrupted_since_the_last_transfer()
    {
        using var disk = new SimulatedDisk();
        using var files = new SnapshotFiles(disk);
        SnapshotHarness state = new SnapshotHarness().ApplyThrough(20);
        SnapshotId id = state.Save(files);
        var work = new SnapshotWork(files, 1, state.BeginRestore);
        Assert.IsType<SnapshotResult.BytesRead>(Read(0, (int)id.Bytes)).Bytes.Release();
        disk.FlipBit(SnapshotName.Of(id.Last), 110, 0);

        Assert.IsType<SnapshotResult.BytesRead>(Read(0, 0)).Bytes.Release();
        Assert.IsType<SnapshotResult.Damaged>(Read(100, 20));

        SnapshotResult? Read(long offset, int length) => Do(work, new SnapshotRequest.Read(new NodeId(2), 1, id, offset, length));
    }

    private static SnapshotResult? Do(SnapshotWork work, SnapshotRequest request)
    {
        work.Add(request);
        SnapshotResult? result = null;
        while (work.HasWork) result = work.Step() ?? result;
        return result;
    }
}
