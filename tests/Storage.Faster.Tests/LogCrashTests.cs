using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Tests;
using DEngine.Testing;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;
using Xunit.Abstractions;

namespace DEngine.Storage.Faster.Tests;

/// <summary>
/// Crashes the process or the machine at each disk operation of a FASTER log in turn. The recovered state is always the last synced state or a
/// later requested one. The test is as thorough as for the write-ahead log, because FASTER uses our device and runs on our thread.
/// </summary>
public sealed class LogCrashTests(ITestOutputHelper output)
{
    public static TheoryData<ulong, int, int> Scripts => TestSize.Of<TheoryData<ulong, int, int>>(
        quick: new() { { 2, 60, 2 } }, full: new() { { 1, 160, 3 }, { 2, 60, 8 }, { 3, 60, 8 } });

    [Theory]
    [MemberData(nameof(Scripts))]
    public void A_crash_at_any_operation_loses_no_synced_data_and_restores_no_superseded_data(ulong seed, int entries, int shuffles)
    {
        var script = new LogScript(seed, entries);
        var options = new CrashOptions { Shuffles = shuffles };
        CrashReport report = CrashAtEveryOperation.Run(() => new LogIncarnationScenario(script), options);
        output.WriteLine($"seed {seed}: {script.Steps.Count} steps, {report}");
        Assert.True(report.CrashPoints > 100);
    }

    private sealed class LogIncarnationScenario(LogScript script) : CrashScenario
    {
        private readonly LogModel _model = new(LogState.Empty);

        public override void Play(IDisk disk)
        {
            using var log = new FasterLogStorage(disk, FasterLogHarness.Tiny);
            log.Open(_ => { });
            script.Play(log, _model);
        }

        public override string Recover(SimulatedDisk disk)
        {
            LogState found = FasterLogHarness.Recover(disk);
            return $"state {_model.Find(found)}: {found}";
        }

        /// <summary>Checks that the next incarnation can write and sync immediately, and that the synced entry is recovered.</summary>
        public override void GoOn(SimulatedDisk disk)
        {
            LogState expected = FasterLogHarness.Recover(disk);
            long next = expected.Entries.Count > 0 ? expected.Entries[^1].Index + 1 : 1;
            Entry entry = StorageUnderTest.MakeEntry(98, next, 3000);
            using (var log = new FasterLogStorage(disk, FasterLogHarness.Tiny))
            {
                log.Open(_ => { });
                var batch = new PersistBatch { Ticket = 1 };
                batch.Truncate(next);
                batch.Add(entry);
                log.Write(batch);
                log.Sync();
            }
            var random = new DeterministicRandom(1);
            disk.PowerLoss(ref random, PowerLossPolicy.LoseEverything);
            Assert.True(new LogPart(Entry: entry).After(expected).IsSameAs(FasterLogHarness.Recover(disk)), "what was synced after a recovery is found");
        }
    }
}
