using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Core.Recovery;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Core.StateMachine.Sessions;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants.Logs;
using DEngine.Simulation.Oracle;
using DEngine.Simulation.Plans;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Snapshots;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using static DEngine.Simulation.Tests.Invariants.Stage;

namespace DEngine.Simulation.Tests.Invariants;

/// <summary>
/// Each test gives a checker of the log files a real log, and a false report about it. The vote copy is a second copy of the term and vote,
/// which is stored apart from the log.
/// </summary>
public sealed class LogFileTests : IDisposable
{
    private static readonly DiskPlan Plan = PlainPlan.Create().Disk;
    private static readonly WriteAheadLogOptions Options = new() { SegmentBytes = Plan.SegmentBytes, ZeroAheadBytes = 4096 };

    private readonly SimulatedDisk _disk = new();
    private readonly WriteAheadLog _log;
    private readonly PersistBatch _batch = new() { Ticket = 1, HardState = new HardState(1, N1), Committed = 2 };

    public LogFileTests()
    {
        _log = new WriteAheadLog(_disk, Options);
        _log.Open(_ => { });
        for (int index = 1; index <= 3; index++) _batch.Add(new Entry(new LogPosition(1, index), EntryKind.Noop, default));
    }

    private VoteCopy Copy => VoteCopy.Read(_disk)!.Value;

    private DiskTruth Truth => new(_disk, Options.MaxRepairBytes);

    public void Dispose()
    {
        _log.Dispose();
        _disk.Dispose();
    }

    [Fact]
    public void The_vote_copy_must_match_what_was_written_to_the_log()
    {
        var checker = new VoteCopyChecker(N1, Copy, isRecovering: false, isInMemory: false);
        Write();
        checker.OnWritten(_batch);
        checker.OnSynced(Copy, Copy.Reach);
        AssertViolation("COPY", "Committed = 1", () => checker.OnSynced(Copy with { Committed = 1 }, Copy.Reach));
        AssertViolation("COPY", "it should contain", () => checker.OnSynced(Copy, Copy.Reach + 48));
    }

    [Fact]
    public void A_term_and_a_vote_are_one_record()
    {
        var checker = new LogFileChecker(N1, _disk, Plan, copy: null);
        _disk.Faults = new DiskFaults { Files = checker };
        checker.BeginWrite();
        _log.Write(_batch);
        checker.OnWritten(_batch);
        AssertViolation("DUR", "which are one record", () => checker.OnWritten(new PersistBatch { HardState = _batch.HardState }));
    }

    [Fact]
    public void A_submitted_batch_must_be_written()
    {
        var work = new LogWork(_log, new LogWorkOptions(), TimeSpan.Zero);
        var checker = new GroupCommitChecker(N1, Plan, () => 0);
        checker.OnSubmitted(_batch);
        AssertViolation("DUR", "has completed batches", () => checker.EndStep(work));
        checker.OnWritten(_batch);
        checker.EndStep(work);
    }

    [Fact]
    public void The_startup_report_must_match_the_disk()
    {
        Write();
        var checker = new StartupReportChecker(N1, Truth, PastCorruption.None, PastCorruption.None);
        NodeRecovery found = Start();
        checker.OnStarted(found, Truth);
        AssertViolation("ROT", "1 repairs", () => checker.OnStarted(found with { Storage = found.Storage with { Repairs = 1 } }, Truth));
        AssertViolation("ROT", "8 torn bytes", () => checker.OnStarted(found with { Storage = found.Storage with { TornBytes = 8 } }, Truth));
        AssertViolation("ROT", "entries committed", () => checker.OnStarted(found with { Storage = found.Storage with { Committed = 1 } }, Truth));
    }

    private static NodeRecovery Start(SimulatedDisk disk)
    {
        using var log = new WriteAheadLog(disk, Options);
        using var snapshots = new SnapshotFiles(disk);
        return NodeRecovery.Read(log, snapshots, new KeyValueStore(), new SessionOptions());
    }

    private NodeRecovery Start() => Start(_disk);

    private void Write()
    {
        _log.Write(_batch);
        _log.Sync();
    }
}
