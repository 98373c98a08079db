using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>
/// A node's own save can finish after a newer snapshot has arrived, so a failed directory sync can affect an older snapshot too (K5).
/// </summary>
public sealed class OlderSnapshotNameTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_older_snapshot_that_startup_falls_back_to_survives_a_power_loss(bool isNewestCorrupted)
    {
        using var disk = new SimulatedDisk();
        WriteLog(disk);
        using (var files = new SnapshotFiles(disk))
        {
            // The log contradicts this snapshot, so startup rejects it even if it is intact.
            SnapshotId newest = new SnapshotHarness().ApplyThrough(20, term: 2).Save(files);
            if (isNewestCorrupted) disk.Poke(SnapshotName.Of(newest.Last), 0, new byte[36]);
            disk.Faults = new FailingDirectorySync();
            Assert.Throws<IOException>(() => new SnapshotHarness().ApplyThrough(10).Save(files));
        }

        disk.Faults = null;
        disk.ProcessCrash();
        Assert.Equal(10, SnapshotHarness.Recover(disk).Recovery.Snapshot.Last.Index);

        var random = new DeterministicRandom(1);
        disk.PowerLoss(ref random, PowerLossPolicy.LoseEverything);
        Assert.Equal(10, SnapshotHarness.Recover(disk).Recovery.Snapshot.Last.Index);
    }

    private static void WriteLog(SimulatedDisk disk)
    {
        using var log = new WriteAheadLog(disk, LogHarness.Tiny);
        log.Open(_ => { });
        var batch = new PersistBatch { Ticket = 1, HardState = new HardState(3, NodeId.None) };
        for (int index = 1; index <= 15; index++) batch.Add(SnapshotHarness.Put(index <= 10 ? 1 : 3, index));
        log.Write(batch);
        log.Sync();
    }

    private sealed class FailingDirectorySync : IDiskFaults
    {
        public DiskFault Before(in DiskOperation operation) =>
            operation.Kind == DiskOperationKind.SyncDirectory ? new DiskFault(DiskFaultKind.IoError) : DiskFault.None;
    }
}
