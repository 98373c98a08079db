using DEngine.Core.Persistence;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Disk;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>
/// Gives one header or record of a generated log impossible content with a correct checksum, as if it came from another log, time or release.
/// A startup must either reject the log or not accept those bytes as a record.
/// </summary>
internal static class ForgedLogProperty
{
    private const int Logs = 4;

    public static void Run(DeterministicRandom random)
    {
        var dice = new TestDice(random);
        for (int i = 0; i < Logs; i++)
        {
            var log = new GeneratedSegments(dice, wasCorrupted: false);
            List<LogPart> read = log.Parts.FindAll(part => IsRead(log, part));
            List<LogPart> headers = read.FindAll(part => part.IsHeader && part != read[0]);
            LogPart part = headers.Count > 0 && dice.Chance(0.6) ? dice.Among(headers) : dice.Among(read);
            if (part == read[0]) continue;
            byte[] bytes = [.. part.Written];
            LogPart before = read[read.IndexOf(part) - 1];
            string? rejection = part.IsHeader ? ForgeHeader(bytes, part, before, log, dice) : ForgeRecord(bytes, part, before, dice);
            part.Rewrite(bytes);
            Check(log, part, rejection);
        }
    }

    private static bool IsRead(GeneratedSegments log, LogPart part) =>
        log.Parts.Count(other => other.IsHeader && other.Sequence > part.Sequence) == log.Parts[^1].Sequence - part.Sequence;

    /// <returns>Words that the rejection must contain.</returns>
    private static string ForgeHeader(byte[] bytes, LogPart header, LogPart before, GeneratedSegments log, TestDice dice)
    {
        // Without its header a segment can still show that the one before it ends too early.
        if (dice.Chance(0.15) && log.Parts[^1] != header && log.Parts.Remove(before))
        {
            Array.Clear(bytes);
            log.Parts.FindLast(part => part.IsHeader && part.Address < header.Address)!.IsFull = true;
            return "or rebuilt from the previous segment";
        }

        int field = dice.OneOf(12, 16, 24, 32, 40, 44, 60, 64);
        bytes[field] ^= (byte)dice.Between(1, 3);
        LogBytes.Seal(bytes, header.Address);
        return field switch { 12 => "format version", 16 => "does not match its header", _ => "does not continue" };
    }

    /// <returns>Words that the rejection must contain, or null if the bytes must not be accepted as a record.</returns>
    private static string? ForgeRecord(byte[] bytes, LogPart record, LogPart before, TestDice dice)
    {
        string? rejection = null;
        int flip = dice.Chance(0.5) ? dice.Between(128, 255) : -1;
        switch (dice.Below(7))
        {
            case 0 or 1 when record.Kind == RecordKind.Entry:
                long index = dice.OneOf(0, -1, before.After.Next + 1, before.After.Next + dice.Between(2, 9));
                LogBytes.Put(bytes, 16, 8, index);
                rejection = $"contains entry {index} at offset {record.Offset}, where entry {before.After.Next} was expected";
                break;
            case 2:
                LogBytes.Put(bytes, 46, 2, dice.Between(0x7F00, 0xFFFF));
                rejection = "feature level";
                break;
            case 3:
                bytes[12] = (byte)dice.OneOf(0, 9, dice.Between(10, 255));
                break;
            case 4:
                LogBytes.Flip(bytes, dice.Between(112, 127));
                break;
            case 5:
                // The checksum is computed with a different length than the record's real one.
                flip = dice.Between(67, 74);
                LogBytes.Flip(bytes, flip);
                break;
            default:
                LogBytes.Flip(bytes, dice.Between(32, 63));
                break;
        }

        LogBytes.Seal(bytes, record.Address);
        if (rejection is null && flip >= 0) LogBytes.Flip(bytes, flip);
        return rejection;
    }

    private static void Check(GeneratedSegments log, LogPart forged, string? rejection)
    {
        using var disk = new MemoryDisk();
        List<long> sequences = [.. log.PutOn(disk).Keys.Order()];
        string file = SegmentName.Of(forged.Sequence);
        bool isBelieved = false;
        var replay = new LogReplay(disk, LogAddress.Unpack(log.End), new WriteAheadLogOptions())
        {
            OnRecord = (in LoggedRecord record) => isBelieved |= record.Offset == forged.Offset && record.File == file,
        };
        string outcome = "";
        try
        {
            replay.Run(sequences);
        }
        catch (IOException error) when (rejection is not null || error is StorageDamagedException)
        {
            outcome = error.Message;
        }

        if (rejection is null ? isBelieved : !outcome.Contains(rejection, StringComparison.Ordinal))
            throw new XunitException($"a replay meets the forged {forged}, and says '{outcome}' instead of '{rejection ?? "no record"}': {log}");
    }
}
