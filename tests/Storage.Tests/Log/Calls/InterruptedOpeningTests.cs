using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Tests.Wal.Replay;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Calls;

/// <summary>
/// A problem that Open has found is not forgotten, wherever Open is interrupted. The next Open recovers for the same reason, with the same log (D10).
/// </summary>
public sealed class InterruptedOpeningTests
{
    private static readonly HardState Vote = new(1, new NodeId(2));

    private static readonly string First = SegmentName.Of(1);

    /// <summary>The kinds of crash. Null is a process crash without a power loss.</summary>
    private static readonly PowerLossPolicy?[] CrashKinds = [null, PowerLossPolicy.LoseEverything, PowerLossPolicy.Shuffle, PowerLossPolicy.Shuffle];

    private static readonly Dictionary<string, Action<LogBench>> Findings = new()
    {
        ["end zeroed"] = bench => bench.Disk.Poke(First, LogCorruptor.Find(bench.Disk, 59).Offset, new byte[2 * 88]),
        ["end cut off"] = bench => bench.Disk.Truncate(First, LogCorruptor.Find(bench.Disk, 58).Offset),
        ["gap"] = bench => LogCorruptor.Garble(bench.Disk, 30),
        ["first place of the copy"] = bench => LogCorruptor.LoseHardStateSlot(bench.Disk, 0),
        ["second place of the copy"] = bench => LogCorruptor.LoseHardStateSlot(bench.Disk, 1),
        ["both places of the copy"] = bench => bench.Disk.Poke(HardStateFile.Name, 0, new byte[2 * HardStateFile.SlotBytes]),
        ["earlier life"] = bench => bench.Options = bench.Options with { Incarnation = 6, LifeKnown = 5 },
    };

    public static TheoryData<string, bool> Cases()
    {
        TheoryData<string, bool> cases = [];
        foreach (string finding in Findings.Keys)
        {
            cases.Add(finding, false);
            cases.Add(finding, true);
        }

        return cases;
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void The_next_Open_finds_the_same_problem_as_an_interrupted_one(string finding, bool isSegmentFull)
    {
        using LogBench undisturbed = Prepare(finding, isSegmentFull);
        long operation = undisturbed.Disk.OperationCount;
        LogRecovery expected = undisturbed.Open();
        long operations = undisturbed.Disk.OperationCount;
        Assert.Equal((true, isSegmentFull ? "1 2" : "1"), (expected.Recovery != RecoveryReason.None, undisturbed.Segments));
        var random = new DeterministicRandom(1);
        for (; operation < operations; operation++)
        {
            foreach (PowerLossPolicy? end in CrashKinds)
            {
                using LogBench bench = Prepare(finding, isSegmentFull);
                bench.Disk.Faults = new FaultAt(operation, new DiskFault(DiskFaultKind.CrashBefore));
                Assert.Throws<SimulatedCrashException>(() => bench.Open());
                bench.Disk.Faults = null;
                if (end is { } policy) bench.Disk.PowerLoss(ref random, policy);
                else bench.Disk.ProcessCrash();
                LogRecovery found = bench.Open();
                Assert.Equal((operation, expected.Recovery, Vote, expected.LastPosition), (operation, found.Recovery, found.HardState, found.LastPosition));
            }
        }
    }

    /// <summary>
    /// Prepares a log with 60 entries that are synced and recorded as synced. In a full segment, the records that Open writes do not fit, and start
    /// the next segment.
    /// </summary>
    private static LogBench Prepare(string finding, bool isSegmentFull)
    {
        var bench = new LogBench { Options = LogCorruptor.OneSegment with { Incarnation = 1 } };
        bench.Open();
        bench.Commit(new PersistBatch { HardState = Vote });
        LogHarness.Append(bench.Log, 1, 1, 60);
        bench.Open();
        if (isSegmentFull)
        {
            bench.Options = bench.Options with { SegmentBytes = LogHarness.Tiny.SegmentBytes };
            bench.Disk.Truncate(First, LogInspection.Read(bench.Disk).End.Offset);
        }

        Findings[finding](bench);
        return bench;
    }
}
