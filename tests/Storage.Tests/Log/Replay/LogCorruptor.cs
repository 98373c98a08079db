using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests.Wal.Replay;

/// <summary>Corrupts chosen positions of a closed log.</summary>
internal static class LogCorruptor
{
    public static readonly WriteAheadLogOptions OneSegment = LogHarness.Tiny with { SegmentBytes = 1 << 16 };

    /// <summary>Returns the location of an entry's record.</summary>
    public static (string File, long Offset, long Length) Find(SimulatedDisk disk, long index)
    {
        (string File, long Offset, long Length) found = ("", 0, 0);
        LogInspection.Read(disk, (in LoggedRecord record) =>
            found = record.IsEntry && record.Position.Index == index ? (record.File, record.Offset, record.Length) : found);
        Assert.NotEqual(0, found.Offset);
        return found;
    }

    /// <summary>Corrupts more than one bit of an entry's payload, and leaves its header intact.</summary>
    public static void Garble(SimulatedDisk disk, long index)
    {
        (string file, long offset, _) = Find(disk, index);
        disk.Poke(file, offset + 56, [0xA7, 0x11, 0x5C, 0xE2, 0x39, 0x80, 0x4D, 0xF6]);
    }

    /// <summary>Makes one of the two slots of the hard-state file unreadable.</summary>
    public static void LoseHardStateSlot(SimulatedDisk disk, int place)
    {
        var random = new DeterministicRandom(1);
        disk.PowerLoss(ref random, PowerLossPolicy.KeepEverything);
        disk.Poke(HardStateFile.Name, place * HardStateFile.SlotBytes, new byte[HardStateFile.SlotBytes]);
    }

    public static LogRecovery Reopen(SimulatedDisk disk, out List<Entry> entries, LogPosition snapshot = default, bool isForReading = false)
    {
        using var log = new WriteAheadLog(disk, OneSegment with { IsForReading = isForReading });
        entries = [];
        return log.Open(entries.Add, snapshot);
    }
}
