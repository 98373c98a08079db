using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Testing;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;
using Xunit.Abstractions;

namespace DEngine.Storage.Tests.Wal;

/// <summary>
/// Crashes at each disk operation in turn, followed by several kinds of power loss, a recovery, a crash at each operation of the recovery, more
/// writes, and another power loss. The recovered state is always the last synced state or a later requested one (DESIGN §5, rules 1 to 6).
/// </summary>
public sealed class CrashTests(ITestOutputHelper output)
{
    public static TheoryData<ulong, int, int> Scripts => TestSize.Of<TheoryData<ulong, int, int>>(
        quick: new() { { 1, 100, 2 } }, full: new() { { 1, 330, 4 }, { 2, 60, 12 }, { 3, 60, 12 } });

    [Theory]
    [MemberData(nameof(Scripts))]
    public void A_crash_at_any_operation_loses_no_synced_data_and_restores_no_superseded_data(ulong seed, int entries, int shuffles)
    {
        var script = new LogScript(seed, entries);
        var counters = new Counters();
        CrashReport report = CrashAtEveryOperation.Run(() => new LogIncarnationScenario(script, counters), new CrashOptions { Shuffles = shuffles });
        output.WriteLine($"seed {seed}: {script.Steps.Count} steps, {report}, {counters}");
        Assert.True(report.CrashPoints > 100 && counters.Torn > 0 && counters.Lost > 0 && counters.Repeated > 0);
    }

    private sealed class LogIncarnationScenario(LogScript script, Counters counters) : CrashScenario
    {
        private readonly LogModel _model = new(LogState.Empty);
        private DeterministicRandom _random = new(78);

        public override void Play(IDisk disk)
        {
            using var log = new WriteAheadLog(disk, LogHarness.Tiny);
            log.Open(_ => { });
            script.Play(log, _model);
        }

        public override string Recover(SimulatedDisk disk)
        {
            LogState found = LogHarness.Recover(disk, out LogRecovery recovery);
            int state = _model.Find(found);
            if (recovery.TornBytes > 0) counters.Torn++;
            if (state < _model.States.Count - 1) counters.Lost++;
            return $"state {state}: {found}";
        }

        public override void GoOn(SimulatedDisk disk)
        {
            LogState found = LogHarness.Recover(disk, out LogRecovery again);
            Assert.Equal(0, again.TornBytes);
            CheckWriteContinues(disk.Copy(), found);
            LogHarness.LoseEverythingUnsynced(disk);
            if (_model.PartAfter(_model.Find(found)) is { DropBefore: null } lost) WriteTheLostPartAgain(disk, found, lost);
        }

        /// <summary>
        /// The next incarnation writes and syncs immediately, before anything else has made the previous one's files and names durable.
        /// </summary>
        private static void CheckWriteContinues(SimulatedDisk disk, LogState found)
        {
            if (found.Entries.Count == 0) return;
            Entry entry = StorageUnderTest.MakeEntry(98, found.Entries[^1].Index + 1);
            using (WriteAheadLog log = LogHarness.Open(disk))
            {
                log.Write(LogHarness.Batch(entry));
                log.Sync();
            }
            LogHarness.LoseEverythingUnsynced(disk);
            Assert.True(new LogPart(Entry: entry).After(found).IsSameAs(LogHarness.Recover(disk)), "what was synced after a recovery is found");
        }

        /// <summary>
        /// The peer resends the lost part, so the same bytes are written at the same position. The records that followed it before the crash must not
        /// become reachable through it (BUGS D7), even if all unsynced data survives this time.
        /// </summary>
        private void WriteTheLostPartAgain(SimulatedDisk disk, LogState found, LogPart lost)
        {
            var model = new LogModel(found);
            using (var log = new WriteAheadLog(disk, LogHarness.Tiny))
            {
                log.Open(_ => { });
                var batch = new PersistBatch { Ticket = 1 };
                lost.AddTo(batch);
                model.Write(batch);
                log.Write(batch);
                LogState written = model.Current;
                Assert.True(written.IsSameAs(RecoverAfter(disk.Copy(), PowerLossPolicy.KeepEverything)), "only what was written again is there");
                model.Find(RecoverAfter(disk.Copy(), PowerLossPolicy.Shuffle));

                batch.Reset();
                long next = written.Entries.Count > 0 ? written.Entries[^1].Index + 1 : 1;
                if (lost.TruncateFrom is { } from && lost.Entry is null) next = from;
                batch.Add(StorageUnderTest.MakeEntry(99, next, 33));
                model.Write(batch);
                log.Write(batch);
                log.Sync();
                model.Synced();
            }
            model.Find(RecoverAfter(disk, PowerLossPolicy.Shuffle));
            counters.Repeated++;
        }

        private LogState RecoverAfter(SimulatedDisk disk, PowerLossPolicy policy)
        {
            disk.PowerLoss(ref _random, policy);
            return LogHarness.Recover(disk, out _);
        }
    }

    private sealed class Counters
    {
        public int Torn, Lost, Repeated;

        public override string ToString() =>
            $"{Torn} recoveries with a torn tail, {Lost} that lost something unsynced, {Repeated} times the lost part written again";
    }
}
