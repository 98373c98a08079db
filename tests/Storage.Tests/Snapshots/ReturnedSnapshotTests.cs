using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Snapshots;

/// <summary>A startup finds that the snapshot at entry 20, on which its log depends, is lost. Later the snapshot is readable again.</summary>
public sealed class ReturnedSnapshotTests : IDisposable
{
    private static readonly LogPosition Snapshot = new(1, 20);

    private readonly SimulatedDisk _disk = new();
    private byte[] _sound = [];

    public void Dispose() => _disk.Dispose();

    [Theory]
    [InlineData(30, 15, false)]
    [InlineData(30, 21, false)]
    [InlineData(20, 21, false)]
    [InlineData(30, 15, true)]
    [InlineData(20, 21, true)]
    public void A_node_whose_snapshot_returns_regains_its_state_and_ends_its_recovery(long last, long first, bool isDeleted)
    {
        Fill(last, first);
        if (isDeleted) _disk.Delete(SnapshotName.Of(Snapshot));
        else CorruptSnapshot();
        Assert.All([Start(), Start()], lost => Assert.Equal((RecoveryReason.Damaged, 0), (lost.Storage.Recovery, lost.Log.LastIndex)));
        var laterTerm = new HardState(7, new NodeId(3));
        Write(new PersistBatch { HardState = laterTerm });

        if (isDeleted) Create(SnapshotName.Of(Snapshot));
        else Repair();

        for (int start = 0; start < 2; start++)
        {
            (NodeRecovery found, SnapshotHarness state) = SnapshotHarness.Recover(_disk, LogCorruptor.OneSegment);
            Assert.Equal((RecoveryReason.None, "", laterTerm), (found.Storage.Recovery, found.Storage.Damage, found.HardState));
            Assert.Equal(new SnapshotHarness().ApplyThrough(last).Digest, state.Digest);
        }
    }

    [Theory]
    [InlineData(30, 15, 25, true)]
    [InlineData(30, 15, 25, false)]
    [InlineData(30, 21, 21, true)]
    [InlineData(30, 21, 21, false)]
    public void A_log_that_has_also_lost_its_end_stays_in_recovery(long last, long first, long lostFrom, bool startsBetween)
    {
        Fill(last, first);
        long end = LogCorruptor.Find(_disk, lostFrom).Offset;
        using (IDiskFile segment = _disk.Open(SegmentName.Of(1))) segment.SetLength(end);
        if (startsBetween) Start();
        CorruptSnapshot();
        Start();

        Repair();

        NodeRecovery found = Start();
        Assert.Equal((RecoveryReason.Damaged, Snapshot), (found.Storage.Recovery, found.Snapshot.Last));
    }

    /// <summary>Elections fill a segment, so the truncate record is in a segment without entries, and the drop leaves only that segment.</summary>
    [Fact]
    public void An_older_snapshot_does_not_end_the_recovery_when_the_truncated_entries_are_dropped()
    {
        using (WriteAheadLog log = LogHarness.Open(_disk, LogHarness.Tiny))
        {
            log.Write(new PersistBatch { HardState = new HardState(1, new NodeId(1)) });
            for (long index = 1; index <= 30; index++) log.Write(LogHarness.Batch(SnapshotHarness.Put(1, index)));
            using var files = new SnapshotFiles(_disk);
            new SnapshotHarness().ApplyThrough(10).Save(files);
            new SnapshotHarness().ApplyThrough(Snapshot.Index).Save(files);
            log.DropBefore(15);
            for (long term = 2; term <= 200; term++) log.Write(new PersistBatch { HardState = new HardState(term, NodeId.None) });
            log.Finish();
        }

        CorruptSnapshot();
        Assert.Equal(10, SnapshotHarness.Recover(_disk, LogHarness.Tiny).Recovery.Log.LastIndex);
        using (WriteAheadLog log = LogHarness.Open(_disk, LogHarness.Tiny)) log.DropBefore(11);

        Assert.Equal(RecoveryReason.Damaged, SnapshotHarness.Recover(_disk, LogHarness.Tiny).Recovery.Storage.Recovery);
    }

    [Fact]
    public void Entries_received_from_a_leader_since_the_loss_keep_the_node_in_recovery()
    {
        LoseSnapshot();
        Write(LogHarness.Batch(SnapshotHarness.Put(1, 1), SnapshotHarness.Put(1, 2)));

        Repair();

        NodeRecovery found = Start();
        Assert.Equal((RecoveryReason.Damaged, Snapshot), (found.Storage.Recovery, found.Snapshot.Last));
        Assert.Equal(RecoveryReason.Damaged, Start().Storage.Recovery);
    }

    [Theory]
    [InlineData(RecoveryReason.None)]
    [InlineData(RecoveryReason.Damaged)]
    public void A_snapshot_that_was_abandoned_by_accepting_the_loss_stays_set_aside(RecoveryReason since)
    {
        LoseSnapshot();
        PersistBatch newHistory = LogHarness.Batch(SnapshotHarness.Put(2, 1));
        (newHistory.HardState, newHistory.Recovery) = (new HardState(2, NodeId.None), since);
        Write(newHistory);

        Repair();

        NodeRecovery found = Start();
        Assert.Equal((true, new LogPosition(2, 1)), (found.Snapshot.IsNone, found.Log.Last));
        Assert.True(_disk.Exists(SnapshotName.Corrupted(Snapshot)));
    }

    [Fact]
    public void A_power_loss_while_the_snapshot_is_reinstated_loses_no_entry()
    {
        LoseSnapshot();
        Repair();
        var random = new DeterministicRandom(1);
        for (long operation = 1; ; operation++)
        {
            using SimulatedDisk disk = _disk.Copy();
            disk.Faults = new FaultAt(disk.OperationCount + operation, new DiskFault(DiskFaultKind.CrashDuring, KeptBytes: 300));
            if (Record.Exception(() => SnapshotHarness.Recover(disk, LogCorruptor.OneSegment)) is not { } crash) break;
            Assert.IsType<SimulatedCrashException>(crash);
            disk.Faults = null;
            disk.PowerLoss(ref random, PowerLossPolicy.KeepEverything);

            NodeRecovery found = SnapshotHarness.Recover(disk, LogCorruptor.OneSegment).Recovery;
            Assert.Equal((Snapshot, 30), (found.Snapshot.Last, found.Log.LastIndex));
        }
    }

    private void LoseSnapshot()
    {
        Fill(last: 30, first: 15);
        CorruptSnapshot();
        Start();
    }

    private void Fill(long last, long first)
    {
        using WriteAheadLog log = LogHarness.Open(_disk, LogCorruptor.OneSegment);
        log.Write(new PersistBatch { HardState = new HardState(1, new NodeId(1)) });
        for (long index = 1; index <= 20; index++) log.Write(LogHarness.Batch(SnapshotHarness.Put(1, index)));
        using var files = new SnapshotFiles(_disk);
        new SnapshotHarness().ApplyThrough(Snapshot.Index).Save(files);
        log.DropBefore(first);
        for (long index = 21; index <= last; index++) log.Write(LogHarness.Batch(SnapshotHarness.Put(1, index)));
        log.Finish();
        _sound = _disk.Peek(SnapshotName.Of(Snapshot));
    }

    private void CorruptSnapshot() => _disk.Poke(SnapshotName.Of(Snapshot), 100, "garbage"u8);

    private void Repair() => _disk.Poke(SnapshotName.Corrupted(Snapshot), 0, _sound);

    private void Create(string name)
    {
        using IDiskFile file = _disk.Create(name);
        file.Write(0, _sound);
    }

    private void Write(PersistBatch batch)
    {
        using WriteAheadLog log = LogHarness.Open(_disk, LogCorruptor.OneSegment);
        log.Write(batch);
        log.Finish();
    }

    private NodeRecovery Start() => SnapshotHarness.Recover(_disk, LogCorruptor.OneSegment).Recovery;
}
