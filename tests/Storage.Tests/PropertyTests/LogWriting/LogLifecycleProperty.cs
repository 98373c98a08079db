using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogWriting;

/// <summary>
/// Runs one small write-ahead log through several processes, with random calls, on a disk that fills up, fails, loses power and is corrupted.
/// Everything that the log writes goes into a journal. The calls determine what the journal must contain, and the journal determines what a
/// startup must find and which files must exist.
/// </summary>
internal sealed partial class LogLifecycleProperty : IDisposable
{
    private const int ReserveBytes = 16 * JournalRecord.HeadBytes, UnsyncedReachBytes = 1 << 20;

    private readonly SimulatedDisk _disk;
    private readonly RandomDiskFaults _faults;
    private readonly LogJournal _journal = new();
    private readonly MachineNote _machine = new();
    private readonly double _faultChance;

    /// <summary>Whether segments have a size of several MiB.</summary>
    private readonly bool _isLarge;
    private DeterministicRandom _random;
    private WriteAheadLogOptions _options = new();
    private WatchedLogDisk _watch;
    private WriteAheadLog? _log;

    /// <summary>Whether the run must end, because the model cannot predict what a startup would find.</summary>
    private bool _isOver;

    /// <summary>The number of journal records that the log has reported as durable.</summary>
    private int _durable;

    /// <summary>The number of journal records, and the length of the last segment's file, when the call began.</summary>
    private (int Count, long FileBytes) _before;

    private LogLifecycleProperty(DeterministicRandom random)
    {
        _random = random;
        _faults = new RandomDiskFaults(_random.NextUInt64()) { FullShare = Pick(0.4, 0.7, 0.95) };
        _disk = new SimulatedDisk(_faults);
        _watch = new WatchedLogDisk(_disk, _journal, _options);
        _faultChance = Pick(0, 0.01, 0.025, 0.05);
        _isLarge = _random.Chance(0.01);
    }

    private enum Outcome
    {
        Done,
        Rejected,

        /// <summary>The process has ended.</summary>
        Ended,
    }

    private LogState State => _journal.State;

    private CallFacts Facts => _watch.Call;

    private bool NoneRejected => Facts.Rejections == 0;

    public static void Run(DeterministicRandom random)
    {
        using var test = new LogLifecycleProperty(random);
        for (int steps = test._isLarge ? 10 : 70; steps > 0 && !test._isOver; steps--)
        {
            if (test._log is null) test.Start(default);
            else test.Step();
        }
    }

    public void Dispose()
    {
        _log?.Dispose();
        _watch.Dispose();
        _disk.Dispose();
    }

    private void Step()
    {
        // A gap that has just been closed holds segments back only briefly, so a drop is made more likely then.
        long roll = IsHeldBack && _random.Chance(0.5) ? 0 : _random.Next(100);
        switch (roll)
        {
            case < 11:
                if (Drop(GenerateDrop()) != Outcome.Ended && _random.Chance(0.5)) GiveBack();
                break;
            case < 15:
                GiveBack();
                break;
            case < 28:
                Sync();
                break;
            case < 33:
                GenerateFreeBytes();
                break;
            case < 38 when !HasCorruption:
                if (roll < 35) Finish();
                if (_log is not null) Stop();
                break;
            case < 43 when !HasCorruption:
                CorruptAndStart();
                break;
            case < 45:
                CorruptRecord();
                break;
            case < 46:
                UseUpControlReserve();
                break;
            case < 47:
                Inspect();
                break;
            default:
                if (HasCorruption && _random.Chance(0.2)) ScrubOnePass();
                else Write(GenerateBatch());
                break;
        }

        if (_log is not null && _log.SegmentCount != _journal.Last.Segment - State.FirstSegment + 1) throw Broken($"counts {_log.SegmentCount} segments");
    }

    /// <summary>Makes a call, and checks its outcome.</summary>
    /// <param name="call">A call of the log.</param>
    /// <param name="mayBeRejected">Whether the call may be rejected because the disk is full, which leaves the log usable.</param>
    private Outcome Call(Action call, bool mayBeRejected = false)
    {
        _watch.Call = new CallFacts();
        _machine.Writes = 0;
        _before = (_journal.Count, _journal.Count > 0 ? _disk.LengthOf(_journal.Last.FileOn(_disk)) : 0);
        Outcome outcome = Outcome.Done;
        try
        {
            call();
        }
        catch (SimulatedCrashException)
        {
            Facts.HasCrashed = true;
            Stop();
            return Outcome.Ended;
        }
        catch (DiskFullException) when (mayBeRejected && !Facts.HasFailed && !NoneRejected)
        {
            outcome = Outcome.Rejected;
        }
        catch (IOException error)
        {
            CheckFailure(error, mayBeRejected);
            Stop();
            return Outcome.Ended;
        }

        if (Facts.HasFailed) throw Broken("does not tell that its device has failed (D6)");
        if (Facts.HasUnsyncedName && NoneRejected) throw Broken("returns before its directory is synced");
        CheckNewRecords();
        return outcome;
    }

    /// <summary>
    /// Checks that a failure has a cause, and leaves the log unusable. The log must write the loss marker, which warns the next startup, if and
    /// only if acknowledged entries may be lost (D6).
    /// </summary>
    private void CheckFailure(IOException error, bool mayBeRejected)
    {
        if (mayBeRejected ? !(Facts.HasFailed || Facts.IsHardStateWriteRejected) : !Facts.HasFailed && NoneRejected)
            throw Broken($"fails without a cause: {error.Message}");
        if (mayBeRejected && error is DiskFullException) throw Broken("calls a failure of its device a lack of room (D6)");
        bool isOwed = State.BootId != 0 && _journal.Durable < _journal.Count && (_watch.IsRunning || Facts.HasSegmentSyncFailed);
        bool isNeedless = State.BootId == 0 || (_watch.IsRunning && _durable == _journal.Count);
        if (_machine.Writes > (isNeedless ? 0 : 1) || (isOwed && _machine.Writes == 0)) throw Broken($"notes {_machine.Writes} times that entries may be lost");
        bool isNoted = Facts.HasLossMarkerFailed ? _machine.IsThere : !_machine.IsThere && _disk.Exists(WatchedLogDisk.LossMarker) && !Facts.HasUnsyncedName;
        if (_machine.Writes > 0 && !isNoted) throw Broken("has its note of a loss neither durable on a disk that takes it, nor else with the machine");

        // After Finish, the only valid call is Dispose.
        if (!_watch.IsRunning || (_isFinishing && _journal.Count > _before.Count)) return;
        _watch.Call = new CallFacts { HasFailed = true };
        ExpectUnusable();
    }

    private void ExpectUnusable()
    {
        long operations = _disk.OperationCount;
        _log!.GiveBack();
        if (_disk.OperationCount != operations) throw Broken("gives room back after it has failed or was closed (D6)");
        try
        {
            if (_random.Chance(0.5)) _log.Sync();
            else _log.Write(new PersistBatch());
        }
        catch (IOException)
        {
            return;
        }

        throw Broken("can be used after it has failed or was closed (D6)");
    }

    private void CheckNewRecords()
    {
        for (int number = Math.Max(1, _before.Count); number < _journal.Count; number++)
        {
            JournalRecord record = _journal[number];
            if (record.Role == JournalRole.Header) continue;
            long known = Math.Max((record.Segment << 32) + JournalRecord.HeaderBytes, _journal[(_watch.IsRunning ? _durable : _before.Count) - 1].EndAddress);
            if (record.SyncedThrough < known || record.SyncedThrough > _journal[_journal.Durable - 1].EndAddress)
                throw Broken($"says in {record} that it is durable up to {record.SyncedThrough:x}");
            JournalRecord last = _journal[_before.Count - 1];
            if (record.Segment == last.Segment && last.Role != JournalRole.Header && record.End > Math.Max(_options.SegmentBytes, _before.FileBytes))
                throw Broken($"lets a full segment grow for {record}");
            if (record.Role == JournalRole.Drop && _watch.IsRunning) CheckDrop(record);
        }
    }

    private void RecordDurable()
    {
        if (_journal.Durable < _journal.Count) throw Broken("reports as durable what it has not synced");
        _durable = _journal.Count;
    }

    private T Pick<T>(params ReadOnlySpan<T> choices) => choices[(int)_random.Next(choices.Length)];

    private XunitException Broken(string what) => _watch.Broken(what);

    private sealed class MachineNote : IMachineNote
    {
        public bool IsThere { get; set; }

        public int Writes { get; set; }

        public void Write() => (IsThere, Writes) = (true, Writes + 1);

        public void Remove() => IsThere = false;
    }
}
