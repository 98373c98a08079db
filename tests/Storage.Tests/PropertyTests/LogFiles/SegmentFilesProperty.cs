using DEngine.Core.Persistence;
using DEngine.Core.Scrub;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Oracle;
using DEngine.Storage.Disk;
using DEngine.Storage.Tests.PropertyTests.Replay;
using DEngine.Storage.Wal;
using DEngine.Testing.Disk;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogFiles;

/// <summary>Checks a log whose directory lacks a needed segment (Y4), or still has dropped segments (S3).</summary>
internal static class SegmentFilesProperty
{
    private static readonly WriteAheadLogOptions Options = new() { SegmentBytes = 4096, ZeroAheadBytes = 4096, RecycledSegmentsMax = 0 };

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        using var disk = new SimulatedDisk();
        using var log = new WriteAheadLog(disk, Options);
        log.Open(_ => { });
        long last = 0;
        for (int segments = dice.Between(2, 4); log.SegmentCount < segments;) Append(log, ++last, dice);
        if (dice.Chance(0.3)) CheckScrub(log, disk, dice);
        else CheckInspection(log, disk, last, dice);
    }

    private static void Append(WriteAheadLog log, long index, TestDice dice)
    {
        var batch = new PersistBatch { Ticket = index };
        batch.Add(new Entry(new LogPosition(1, index), EntryKind.Command, dice.Bytes(dice.Between(8, 900))));
        log.Write(batch);
        log.Sync();
    }

    private static string[] SegmentsOn(SimulatedDisk disk) =>
        [.. disk.Shown().Where(name => name.EndsWith(".log", StringComparison.Ordinal)).Order(StringComparer.Ordinal)];

    /// <summary>A scrub pass reports the missing file once, continues to its end, and requests a snapshot of the entries in that file.</summary>
    private static void CheckScrub(WriteAheadLog log, SimulatedDisk disk, TestDice dice)
    {
        string gone = dice.Among(SegmentsOn(disk)[..^1]);
        long highest = new DiskTruth(disk, Options.MaxRepairBytes).Log.FindLast(place => place.File == gone)!.Position.Index;
        disk.Delete(gone);
        List<ScrubStep> steps = [];
        while (steps is not [.., { EndsPass: true }] && steps.Count < 100) steps.Add(log.Scrub(dice.OneOf(512, 1 << 20)));
        bool isReported = steps.FindAll(step => step.Damage.Length > 0) is [var reported]
            && reported.Damage == $"{gone} is corrupted at its beginning: the file is missing" && reported.DropThrough == highest;
        if (!isReported || !steps[^1].EndsPass || disk.Exists(gone))
            throw new XunitException($"{gone} with entries up to {highest} is gone, and a pass says {string.Join("; ", steps)}");
    }

    /// <summary>An impossible record causes a rejection only in a needed segment, even if the record before the drop is unreadable.</summary>
    private static void CheckInspection(WriteAheadLog log, SimulatedDisk disk, long covered, TestDice dice)
    {
        using SimulatedDisk before = disk.Copy();
        log.DropBefore(covered + 1);
        for (int i = 1; i <= 3; i++) Append(log, covered + i, dice);
        log.Finish();
        string[] needed = SegmentsOn(disk);
        foreach (string dropped in SegmentsOn(before).Except(needed))
        {
            using IDiskFile file = disk.Create(dropped);
            file.Write(0, before.Peek(dropped));
            file.Sync();
        }

        List<DiskRegion> entries = new DiskTruth(disk, Options.MaxRepairBytes).Log.FindAll(place => place.HoldsEntry);
        DiskRegion forged = dice.Chance(0.3) ? entries[^1] : dice.Among(entries.FindAll(place => !needed.Contains(place.File)));
        byte[] bytes = disk.Peek(forged.File)[forged.Offset..(forged.Offset + forged.Length)];
        long index = forged.Position.Index + dice.Between(1, 9);
        LogBytes.Put(bytes, 16, 8, index);
        disk.Poke(forged.File, forged.Offset, LogBytes.Seal(bytes, forged.Address));
        DiskRegion beforeDrop = entries[(int)covered - 1];
        for (int bit = dice.OneOf(0, 2, 2); bit > 0; bit--) disk.FlipBit(beforeDrop.File, beforeDrop.Offset + LogBytes.RecordBytes, bit);

        if (forged == entries[^1] && dice.Chance(0.5))
        {
            foreach (string dropped in SegmentsOn(disk).Except(needed)) disk.Delete(dropped);
        }

        long lastReported = 0;
        LogInspection found = LogInspection.Read(disk, (in LoggedRecord record) => lastReported = record.IsEntry ? record.Position.Index : lastReported);
        bool isRejected = found.Damage.Contains($"contains entry {index} at offset {forged.Offset}", StringComparison.Ordinal);
        bool isRight = forged == entries[^1]
            ? isRejected && lastReported == index
            : !isRejected && lastReported == covered + 3 && found.Segments.SequenceEqual(needed);
        if (!isRight) throw new XunitException($"a log needs {string.Join(", ", needed)}, {forged} is forged, and an inspection shows {found}");
    }
}
