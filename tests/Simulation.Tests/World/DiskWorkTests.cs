using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Snapshots;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Backups;
using DEngine.Simulation.Invariants.Logs;
using DEngine.Simulation.Plans;
using DEngine.Simulation.Tests.Invariants;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.World;

/// <summary>Gives the disk checkers a real log that skips its sync, or a log worker that is unaware of some of the writes.</summary>
public sealed class DiskWorkTests : IDisposable
{
    private readonly Stage _stage = new();
    private readonly DiskFaults _faults = new();
    private readonly SimulatedDisk _disk = new();
    private readonly CarelessLog _log;
    private readonly WatchedLog _watched;
    private readonly SimulatedDiskWorker _worker;

    public DiskWorkTests()
    {
        var limits = new FlushLimits(Threshold: 3, TimeSpan.FromSeconds(1), BufferedEntriesMax: 4);
        RunPlan plan = _stage.Plan with { Disk = _stage.Plan.Disk with { Flush = limits } };
        _log = new CarelessLog(new WriteAheadLog(_disk, new WriteAheadLogOptions { SegmentBytes = plan.Disk.SegmentBytes, ZeroAheadBytes = 4096 }));
        _log.Open(_ => { });
        (_faults.Syncs, _faults.Files) = (new SyncChecker(N1, plan.Disk.PortionBytes), new LogFileChecker(N1, _disk, plan.Disk, copy: null));
        _disk.Faults = _faults;
        _worker = new SimulatedDiskWorker(_stage.World, plan, _stage[1], _faults);
        var groups = new GroupCommitChecker(N1, plan.Disk, _worker.CountWaiting);
        _watched = new WatchedLog(_log, _disk, new WriteOrderChecker(N1, _worker.CountWaiting), _faults.Syncs, _faults.Files, groups, _ => { });
        _worker.Start(_watched);
    }

    public void Dispose()
    {
        _watched.Dispose();
        _log.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public void A_sync_that_returns_has_synced_the_last_segment()
    {
        _watched.Write(BatchOf(EntryAt(1, 1), EntryAt(1, 2), EntryAt(1, 3)));
        _watched.Sync();
        _watched.Write(BatchOf(EntryAt(1, 4), EntryAt(1, 5), EntryAt(1, 6)));
        _log.SkipsSyncs = true;
        AssertViolation("DUR", "its last segment is not synced", _watched.Sync);
        AssertViolation("DUR", "its last segment is not synced", _watched.Finish);
    }

    [Fact]
    public void Entries_below_the_limit_are_acknowledged_without_a_sync()
    {
        _worker.Submit(BatchOf(EntryAt(1, 1), EntryAt(1, 2), EntryAt(1, 3)));
        Assert.Equal(1, _worker.FinishStep());
        Assert.Equal(3, _watched.UnsyncedEntries);
    }

    [Fact]
    public void Entries_at_the_limit_are_not_acknowledged_without_a_sync()
    {
        WriteUnnoticed(BatchOf(EntryAt(1, 1)));
        _worker.Submit(BatchOf(EntryAt(1, 2), EntryAt(1, 3), EntryAt(1, 4)));
        AssertViolation("LIM", "has acknowledged 4 entries that are not synced", () => _worker.FinishStep());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Nothing_is_acknowledged_while_a_vote_or_the_members_are_not_synced(bool isVote)
    {
        WriteUnnoticed(isVote ? new PersistBatch { HardState = new HardState(1, N1) } : BatchOf(EntryAt(1, 1, EntryKind.Membership)));
        _worker.Submit(BatchOf(EntryAt(1, isVote ? 1 : 2)));
        AssertViolation("DUR", "may acknowledge ticket 1, but not everything that was written is synced", () => _worker.FinishStep());
    }

    [Fact]
    public void A_step_reads_little_more_than_it_sends()
    {
        var reads = new StepReads();
        SnapshotResult sent = new SnapshotResult.BytesRead(new SnapshotRequest.Read(N2, 1, default, 0, 10), SnapshotBytes.CopyOf(new byte[10]));
        void Step(int count, SnapshotResult result)
        {
            reads.BeginStep();
            for (int i = 0; i < count; i++) reads.Before(new DiskOperation(DiskOperationKind.Read, 0, "snapshot", i * 100, 100));
            reads.EndStep(N1, result, portionBytes: 100);
        }

        Step(4, sent);
        Step(4, new SnapshotResult.ReadGoesOn());
        AssertViolation("COST", "reads 500 bytes of a snapshot in one step to send 10", () => Step(5, sent));
        AssertViolation("COST", "reads 500 bytes of a snapshot in one step to send 0", () => Step(5, new SnapshotResult.ReadGoesOn()));
    }

    [Fact]
    public void A_snapshot_with_valid_checksums_must_be_readable()
    {
        _stage.World.Backups.Take(_stage[1], isOfDirectory: false);
        Backup backup = _stage.World.Backups[0];
        DeterministicRandom random = DeterministicRandom.For(1, 0);
        SnapshotId id = BackupFileChecker.Verify(backup, ref random);
        SnapshotResult? Receive(Func<SnapshotRestore> beginRestore)
        {
            using var disk = new SimulatedDisk();
            using var files = new SnapshotFiles(disk);
            files.Open();
            var worker = new SimulatedSnapshotWorker(_stage.World, _stage.Plan, _stage[2]);
            worker.Start(new SnapshotWork(files, SnapshotWork.RetainCount, beginRestore));
            worker.Submit(new SnapshotRequest.Store(id, 0, SnapshotBytes.CopyOf(backup.Bytes)));
            return worker.FinishStep();
        }

        Assert.IsType<SnapshotResult.Received>(Receive(_stage.Node(2).BeginRestore));
        AssertViolation("SNAP", "although its checksums are valid: unknown piece", () => Receive(() => throw new InvalidDataException("unknown piece")));
    }

    /// <summary>Writes a batch like a log worker that does not count its writes.</summary>
    private void WriteUnnoticed(PersistBatch batch)
    {
        _watched.Groups.BeginStep(_stage.World.Queue.Now);
        _watched.Groups.OnSubmitted(batch);
        _watched.Write(batch);
    }

    private sealed class CarelessLog(WriteAheadLog log) : ILogStorage
    {
        public bool SkipsSyncs { get; set; }

        public LogRecovery Open(Action<Entry> onEntry, LogPosition snapshot = default) => log.Open(onEntry, snapshot);

        public void Write(PersistBatch batch) => log.Write(batch);

        public void Sync()
        {
            if (!SkipsSyncs) log.Sync();
        }

        public void Dispose() => log.Dispose();
    }
}
