using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogFiles;

/// <summary>
/// Checks the log's bookkeeping in sequences that would otherwise need many corruptions in a row: which segments are dropped together, and which
/// indexes the log holds.
/// </summary>
internal static class LogBookkeepingProperty
{
    public static void Run(DeterministicRandom random)
    {
        CheckGaps(ref random);
        CheckExtent(ref random);
        CheckAddress(ref random);
    }

    private static void CheckGaps(ref DeterministicRandom random)
    {
        var gaps = new FilledGaps();
        List<(long From, long Through)> ties = [];
        long? open = null;
        for (long step = 0, segment = 1; step < 30; step++, segment += random.Next(2))
        {
            long roll = random.Next(10), first = random.Between(1, segment);
            if (roll is >= 3 and < 7 && open is { } from) ties = [.. ties.Where(tie => tie.From != from), (from, segment)];
            switch (roll)
            {
                case < 3:
                    gaps.Open(segment);
                    open ??= segment;
                    break;
                case < 5:
                    gaps.Fill(segment);
                    break;
                case < 7:
                    gaps.EndRecovery(segment);
                    open = null;
                    break;
                case < 8:
                    gaps.Close();
                    open = null;
                    break;
                default:
                    gaps.Drop(first);
                    ties.RemoveAll(tie => tie.Through < first);
                    open = open < first ? null : open;
                    break;
            }

            long asked = random.Between(1, segment + 1), keep = Math.Min(asked, open ?? asked), leave = asked;
            while (IsTiedToNext(keep - 1)) keep--;
            while (IsTiedToNext(leave)) leave++;
            if ((gaps.FirstToKeep(asked), gaps.LastToRemove(asked)) != (keep, leave))
                throw new XunitException($"with gaps {string.Join(' ', ties)}, segment {asked} is not said to go with those from {keep} to {leave}");
        }

        bool IsTiedToNext(long segment) => ties.Exists(tie => tie.From <= segment && segment < tie.Through);
    }

    private static void CheckExtent(ref DeterministicRandom random)
    {
        LogExtent extent = LogExtent.New;
        List<long> held = [];
        for (long step = 0, next = 1; step < 20; step++)
        {
            long index = random.Between(1, next + 2), roll = random.Next(4);
            if (roll == 0)
            {
                extent.Truncate(index);
                held.RemoveAll(entry => entry >= index);
                next = Math.Min(next, index);
            }
            else if (roll == 1)
            {
                extent.Drop(index);
                held.RemoveAll(entry => entry < index);
                next = Math.Max(next, index);
            }
            else
            {
                if (roll == 2 && held.Count == 0) extent.Restart(next = index);
                else extent.Append(next);
                held.Add(next++);
            }

            if (extent != new LogExtent(next - held.Count, next - 1) || extent.IsEmpty != (held.Count == 0))
                throw new XunitException($"a log with {held.Count} entries before {next} is said to have {extent}");
        }
    }

    /// <summary>Checks that an address is rejected if its on-disk form cannot represent it.</summary>
    private static void CheckAddress(ref DeterministicRandom random)
    {
        long segment = (random.Next(2) << 31) + random.Between(-1, 1), offset = (random.Next(2) << 32) + random.Between(-1, 1);
        bool isTaken = true;
        try
        {
            _ = LogAddress.At(segment, offset);
        }
        catch (InvariantViolationException)
        {
            isTaken = false;
        }

        var address = new LogAddress(segment, offset);
        if (isTaken != (address.Packed >> 32 > 0 && LogAddress.Unpack(address.Packed) == address))
            throw new XunitException($"offset {offset} of segment {segment} is {(isTaken ? "taken for" : "refused as")} an address");
    }
}
