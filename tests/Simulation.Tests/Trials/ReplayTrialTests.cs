using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Excuses;
using DEngine.Simulation.Invariants;
using DEngine.Simulation.Trials;
using DEngine.Simulation.Trials.Replay;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.Trials;

/// <summary>The trials of how a start reads the log pass with the engine's parts, and fail with parts that are not what they take them for.</summary>
public sealed class ReplayTrialTests
{
    private const int Seeds = 20;

    private static TrialExcuses Excuses => new(new HashSet<Excuse>());

    /// <summary>By its <see cref="ReplayJudge"/>.</summary>
    [Fact]
    public void SegmentTrial_notices_a_repair_for_which_it_knows_no_reason() =>
        GreenAndRed(SegmentTrial.Run, "ROT", random => SegmentTrial.Run(random, disk =>
        {
            using IDiskFile file = disk.Open(disk.List()[^1]);
            file.Write(SegmentHeader.Bytes - 1, [1]);
        }));

    [Fact]
    public void ForgedLogTrial_notices_a_forgery_that_is_accepted() =>
        GreenAndRed(ForgedLogTrial.Run, "forged", random => ForgedLogTrial.Run(random, (_, _) => { }));

    /// <summary>By its <see cref="LogStartJudge"/>.</summary>
    [Fact]
    public void LogLivesTrial_notices_an_entry_that_the_node_never_had() => GreenAndRed(random => LogLivesTrial.Run(random, Excuses), "for whole", random =>
    {
        using var disk = new SimulatedDisk();
        using (var log = new WriteAheadLog(disk))
        {
            log.Open(_ => { });
            var batch = new PersistBatch();
            batch.Add(LogBytes.Note(index: 1, term: 1));
            log.Write(batch);
            log.Sync();
        }

        new LogLivesTrial(new TrialDice(random), disk, Excuses).Run();
    });

    [Fact]
    public void SparseLogTrial_notices_a_piece_that_its_model_lacks() => GreenAndRed(SparseLogTrial.Run, "differ", random =>
    {
        var log = new SparseLog();
        log.Add(LogBytes.Note(index: 1, term: 1));
        log.Truncate(1, setsAside: true);
        new SparseLogTrial(new TrialDice(random), log).Run();
    });

    [Fact]
    public void FormatTrial_notices_a_buffer_that_keeps_too_much() =>
        GreenAndRed(FormatTrial.Run, "Capacity", random => FormatTrial.Records(new TrialDice(random), new RecordBuffer(1 << 20), keptBytesMax: 2048));

    [Fact]
    public void RaftLogTrial_notices_a_log_that_begins_elsewhere() =>
        GreenAndRed(RaftLogTrial.Run, "log.Base", random => RaftLogTrial.Run(random, new RaftLog(1, new LogPosition(1, 0))));

    private static void GreenAndRed(Action<DeterministicRandom> green, string words, Action<DeterministicRandom> red)
    {
        ForEachSeed(green);
        Assert.Contains(words, Assert.Throws<ViolationException>(() => ForEachSeed(red)).Message, StringComparison.Ordinal);
    }

    private static void ForEachSeed(Action<DeterministicRandom> trial)
    {
        for (ulong seed = 1; seed <= Seeds; seed++) trial(new DeterministicRandom(seed));
    }
}
