using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.World.Disks;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Simulation.Tests.World;

[Trait("Size", "Medium")]
public sealed class DiskFaultsTests
{
    /// <summary>The number of synced groups of writes. There are enough that one of the later groups writes zeros ahead of the log's end.</summary>
    private const int Groups = 80;

    private static readonly WriteAheadLogOptions Options = new() { SegmentBytes = 64 << 10, ZeroAheadBytes = 4096 };

    /// <summary>
    /// The simulator may corrupt only bytes that a later record proves to be durable. Otherwise the log could not tell the corruption from a torn
    /// tail. So every injected corruption must either be reported as corruption, or lose nothing.
    /// Regression, found by a mutant that only shifted elections (V6, seed 58): a location counted as durable because the zeros that the log had
    /// written there in advance were synced. The record at that location was in the last group of writes, which no later record proves durable.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Corruption_is_injected_only_where_it_can_be_distinguished_from_a_torn_tail(bool restarts)
    {
        var faults = new DiskFaults();
        var disk = new SimulatedDisk(faults);
        Fill(disk, faults, from: 1);
        if (restarts)
        {
            // The process never learns that this group is durable. The records after it prove that it is.
            using WriteAheadLog log = Open(disk, out long last);
            faults.BeginGroup();
            Write(log, last + 1);
        }

        if (restarts) Open(disk, out _).Dispose();
        long held = Recover(disk.Copy());
        var random = new DeterministicRandom(1);
        disk.PowerLoss(ref random, PowerLossPolicy.KeepEverything);
        int corrupted = 0;
        for (int sample = 0; sample < 4000; sample++)
        {
            if (faults.Locate(disk, sample * (long.MaxValue / 4000)) is not { } place || place.Offset >= disk.Peek(place.File).Length) continue;
            SimulatedDisk copy = disk.Copy();
            byte[] content = copy.Peek(place.File);
            int count = Math.Min(faults.CountConfirmed(place.File, place.Offset, 2), content.Length - (int)place.Offset);
            byte[] garbage = content.AsSpan((int)place.Offset, count).ToArray();
            for (int i = 0; i < garbage.Length; i++) garbage[i] ^= 0x5A;
            copy.Poke(place.File, place.Offset, garbage);
            using var log = new WriteAheadLog(copy, Options);
            LogRecovery found = log.Open(_ => { });
            if (found.Recovery == RecoveryReason.Damaged) corrupted++;
            else Assert.Equal(held, found.LastPosition.Index);
        }

        Assert.True(corrupted > 100, $"{corrupted} of the samples met anything that matters");
    }

    private static void Fill(SimulatedDisk disk, DiskFaults faults, long from)
    {
        using WriteAheadLog log = Open(disk, out _);
        for (long index = from; index < from + Groups; index++)
        {
            faults.BeginGroup();
            Write(log, index);
            log.Sync();
            faults.EndGroup();
        }
    }

    private static void Write(WriteAheadLog log, long index)
    {
        var batch = new PersistBatch { Ticket = 1 };
        batch.Add(new Entry(new LogPosition(1, index), EntryKind.Command, new byte[40]));
        log.Write(batch);
    }

    private static WriteAheadLog Open(SimulatedDisk disk, out long last)
    {
        var log = new WriteAheadLog(disk, Options);
        last = log.Open(_ => { }).LastPosition.Index;
        return log;
    }

    private static long Recover(SimulatedDisk disk)
    {
        using WriteAheadLog log = Open(disk, out long last);
        return last;
    }
}
