using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Tests;
using DEngine.Testing;
using DEngine.Testing.Disk;
using LogStep = DEngine.Storage.Tests.LogStep;

namespace DEngine.Storage.Faster.Tests;

/// <summary>
/// Runs many incarnations of one log on one simulated disk. Each ends at a random operation, possibly during startup, with a crash or a device
/// error, with or without a power loss. Each incarnation therefore builds on the data that earlier ones left unsynced.
/// </summary>
public sealed class LogIncarnationsTests
{
    private const int IncarnationCount = 25;

    private static readonly DiskFaultKind[] Ends = [DiskFaultKind.CrashBefore, DiskFaultKind.CrashDuring, DiskFaultKind.CrashAfter, DiskFaultKind.IoError];
    private static readonly PowerLossPolicy[] Losses = [PowerLossPolicy.LoseEverything, PowerLossPolicy.Shuffle, PowerLossPolicy.Shuffle];

    public static TheoryData<ulong> Seeds => [.. Enumerable.Range(1, 40).Select(seed => (ulong)seed)];

    [Theory]
    [MemberData(nameof(Seeds))]
    public void Every_startup_recovers_all_data_that_was_synced_or_recovered_before_and_a_prefix_of_the_rest(ulong seed)
    {
        var random = new DeterministicRandom(seed);
        var disk = new SimulatedDisk();
        var model = new LogModel(LogState.Empty);
        for (int incarnation = 0; incarnation < IncarnationCount; incarnation++)
        {
            var end = new DiskFault(Ends[random.Next(Ends.Length)], (int)random.Next(4096));
            disk.Faults = new FaultAt(disk.OperationCount + random.Next(random.Chance(0.3) ? 30 : 150), end);
            RunIncarnation(disk, ref model, ref random);
            if (random.Chance(0.5)) disk.PowerLoss(ref random, Losses[random.Next(Losses.Length)]);
            else disk.ProcessCrash();
        }

        disk.Faults = null;
        model.Find(FasterLogHarness.Recover(disk));
        Assert.NotEmpty(model.Current.Entries);
    }

    private static void RunIncarnation(SimulatedDisk disk, ref LogModel model, ref DeterministicRandom random)
    {
        try
        {
            using var log = new FasterLogStorage(disk, FasterLogHarness.Tiny);
            var entries = new List<Entry>();
            var found = new LogState(log.Open(entries.Add).HardState, entries);
            model.Find(found);

            // A node acknowledges the entries that it recovered at startup.
            model = new LogModel(found);
            for (int number = 0; ; number++) LogScript.Play(NextStep(model.Current, ref random), number, log, model);
        }
        catch (Exception end) when (end is SimulatedCrashException or (IOException and not StorageDamagedException))
        {
            // The injected fault has ended this incarnation.
        }
    }

    private static LogStep NextStep(LogState state, ref DeterministicRandom random)
    {
        (long first, long last) = state.Entries is [var oldest, .., var newest] ? (oldest.Index, newest.Index) : (1, state.Entries.Count);
        if (random.Chance(0.35)) return new LogStep.Sync();
        if (last - first > 12 && random.Chance(0.2)) return new LogStep.DropBefore(random.Between(first + 1, last - 8));
        long? cut = last - first > 6 && random.Chance(0.15) ? last - random.Next(4) : null;
        HardState? vote = cut is not null || last == 0 ? new HardState(state.HardState.Term + 1, new NodeId(1)) : null;
        var entries = new Entry[random.Between(cut is null ? 1 : 0, 3)];
        for (int i = 0; i < entries.Length; i++)
            entries[i] = StorageUnderTest.MakeEntry((vote ?? state.HardState).Term, (cut ?? last + 1) + i, (int)random.Next(random.Chance(0.05) ? 6000 : 300));
        return new LogStep.Write(vote, cut, entries);
    }
}
