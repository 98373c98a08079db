using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Backups;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>A backup of a directory on which no node can start saves all readable data, and reports what may be missing.</summary>
public sealed class CorruptedDirectoryBackupTests
{
    [Fact]
    public void Without_any_segment_the_snapshot_is_saved()
    {
        using SimulatedDisk disk = SnapshotAtTenOfThirty();
        disk.Delete(SegmentName.Of(1));
        Assert.StartsWith("The log is missing", BackUp(disk, out long last), StringComparison.Ordinal);
        Assert.Equal(10, last);
    }

    [Fact]
    public void With_an_uncertain_vote_the_log_is_saved_up_to_the_corruption()
    {
        using SimulatedDisk disk = SnapshotAtTenOfThirty();
        LogCorruptor.Garble(disk, 25);
        LogCorruptor.LoseHardStateSlot(disk, 0);
        Assert.StartsWith($"{SegmentName.Of(1)} is corrupted", BackUp(disk, out long last), StringComparison.Ordinal);
        Assert.Equal(24, last);
    }

    private static SimulatedDisk SnapshotAtTenOfThirty()
    {
        var disk = new SimulatedDisk();
        using WriteAheadLog log = LogHarness.Open(disk, LogCorruptor.OneSegment);
        log.Write(new PersistBatch { Ticket = 1, HardState = new HardState(1, new NodeId(1)) });
        for (long index = 1; index <= 30; index++) log.Write(LogHarness.Batch(SnapshotHarness.Put(1, index)));
        log.Finish();
        using var files = new SnapshotFiles(disk);
        new SnapshotHarness().ApplyThrough(10).Save(files);
        return disk;
    }

    private static string BackUp(SimulatedDisk disk, out long last)
    {
        var verifier = new SnapshotVerifier();
        string warning = new DirectoryBackup(disk, bootId: 1) { Log = LogCorruptor.OneSegment }.Write(new KeyValueStore(), bytes => verifier.Add(bytes.Span));
        verifier.Complete();
        Assert.True(verifier.IsWhole);
        last = verifier.Last.Index;
        return warning;
    }
}
