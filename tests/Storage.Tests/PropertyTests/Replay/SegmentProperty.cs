using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Recovery;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>Replays generated segments after random corruption: flipped bits, garbage, unwritten sectors, and truncated or missing files.</summary>
internal static class SegmentProperty
{
    private const int Logs = 24;

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int i = 0; i < Logs; i++)
        {
            var log = new GeneratedSegments(dice, wasCorrupted: dice.Chance(0.4));
            long reach = Math.Max(log.OpenedAt, dice.OneOf(0, 0, log.End, dice.Among(log.Parts).Address));
            int repairBytesMax = Corrupt(log.Parts, dice);
            using var disk = new MemoryDisk();
            Dictionary<long, byte[]> files = log.PutOn(disk);
            var options = new WriteAheadLogOptions { MaxRepairBytes = repairBytesMax, ReadAheadBytes = dice.OneOf(32, 256, 4096, 1 << 16) };
            var replay = new LogReplay(disk, LogAddress.Unpack(reach), options) { IsReachUncertain = dice.Chance(0.2) };
            try
            {
                List<long> sequences = [.. files.Keys.Order()];
                new LogReplayChecker(new ExpectedReplay(log.Parts, files, reach, repairBytesMax), replay)
                    .Check(sequences, () => ReadNeeded(disk, LogAddress.Unpack(reach), options, sequences));
            }
            catch (XunitException wrong)
            {
                throw new XunitException($"{wrong.Message}. Durable up to {reach >> 32}/{(uint)reach}, repairs up to {repairBytesMax} bytes: {log}");
            }
        }
    }

    private static LogReplay ReadNeeded(IDisk disk, LogAddress reach, WriteAheadLogOptions options, List<long> sequences)
    {
        var replay = new LogReplay(disk, reach, options);
        replay.Run(new NeededSegments(disk, reach, options).TryAll(new LogReplay(disk, reach, options), sequences) ?? sequences);
        return replay;
    }

    /// <returns>The size limit for repairs, which is sometimes the size of a corrupted record, or just less.</returns>
    private static int Corrupt(List<LogPart> parts, TestDice dice)
    {
        int at = dice.Below(parts.Count);
        for (int count = dice.OneOf(0, 1, 1, 1, 2, 2, 3, 5); count > 0; count--)
        {
            int lastLong = parts.FindLastIndex(part => !part.IsHeader && part.Length > 2 * LogBytes.RecordBytes);
            int header = parts.FindLastIndex(dice.Below(parts.Count), part => part.IsHeader);
            at = Math.Clamp(dice.OneOf(dice.Below(parts.Count), dice.Below(parts.Count), at + 1, at - 1, parts.Count, lastLong, header), 0, parts.Count - 1);
            Hit(parts[at], dice);
        }

        int length = parts[at].Length;
        long last = parts[^1].Sequence;
        if (dice.Chance(0.05) && parts[0].Sequence < last)
        {
            long gone = dice.Chance(0.5) ? last : dice.Among(parts).Sequence;
            parts.RemoveAll(part => part.Sequence == gone);
        }
        else if (dice.Chance(0.08))
        {
            LogPart cut = dice.Among(parts.FindAll(part => part.Sequence == last));
            int kept = 8 * dice.OneOf(0, 1, dice.Below(cut.Length / 8), (cut.Length / 8) - 1);
            parts.RemoveAll(part => part.Address > cut.Address || (part == cut && kept == 0 && !cut.IsHeader));
            cut.SetOnDisk(cut.Written[..kept]);
        }

        return dice.Chance(0.8) ? WriteAheadLogOptions.MendBytesMaxDefault : dice.OneOf(length, length - 8);
    }

    private static void Hit(LogPart part, TestDice dice)
    {
        byte[] bytes = [.. part.Written];
        int bits = 8 * bytes.Length;
        switch (dice.Below(8))
        {
            case < 3:
                LogBytes.Flip(bytes, dice.OneOf(dice.Below(bits), dice.Below(bits), dice.Below(128), 32 * dice.Below(4), bits - 1));
                break;
            case < 6:
                for (int count = dice.OneOf(2, 2, 8); count > 0; count--) LogBytes.Flip(bytes, dice.Below(bits));
                break;
            case 6:
                int sector = ((part.Offset + dice.Below(bytes.Length)) & -LogBytes.SectorBytes) - part.Offset;
                bytes.AsSpan()[Math.Max(0, sector)..Math.Min(bytes.Length, sector + LogBytes.SectorBytes)].Clear();
                break;
            default:
                Array.Clear(bytes);
                break;
        }

        part.SetOnDisk(bytes);
    }
}
