using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Storage.Wal;
using DEngine.Storage.Wal.Format;
using DEngine.Storage.Wal.Recovery;
using DEngine.Testing;
using DEngine.Testing.Disk;

namespace DEngine.Storage.Tests;

/// <summary>Helpers that corrupt part of a log, and that build the repairs which peers would send.</summary>
internal static class GappedLog
{
    /// <summary>Returns the entry that was at an index before the corruption.</summary>
    public static Entry Original(long index) => StorageUnderTest.MakeEntry(1 + (index / 40), index, 40);

    /// <summary>Overwrites up to 400 bytes at a random position in the part of the log that is known to be durable.</summary>
    /// <returns>False if the chosen segment has too few durable bytes.</returns>
    public static bool Corrupt(SimulatedDisk disk, ref DeterministicRandom random)
    {
        var replay = new LogReplay(disk, default, new WriteAheadLogOptions());
        replay.Run(new SegmentFiles(disk, LogHarness.Tiny).List());
        SegmentSummary segment = replay.Segments[(int)random.Next(replay.Segments.Count)];
        byte[] garbage = new byte[random.Between(10, 400)];
        for (int at = 0; at < garbage.Length; at++) garbage[at] = (byte)random.Next(256);
        long end = segment != replay.Segments[^1] ? segment.End : replay.SyncedThrough.Sequence == segment.Sequence ? replay.SyncedThrough.Offset : 0;
        long freeSpace = end - SegmentHeader.Bytes - garbage.Length;
        if (freeSpace <= 0) return false;
        disk.Poke(SegmentName.Of(segment.Sequence), SegmentHeader.Bytes + random.Next(freeSpace), garbage);
        return true;
    }

    /// <summary>Returns a batch that repairs all entries between the intact prefix and the entries after the gap.</summary>
    public static PersistBatch CreateRepairBatch(List<Entry> intactPrefix, IReadOnlyList<Entry> afterGap)
    {
        var batch = new PersistBatch { Ticket = 2, Recovery = RecoveryReason.None, FilledThrough = afterGap[^1].Index };
        for (long index = intactPrefix.Count + 1; index < afterGap[0].Index; index++) batch.Fills.Add(Original(index));
        if (batch.Fills.Count == 0) batch.Fills.Add(Original(afterGap[0].Index - 1));
        return batch;
    }

    /// <summary>Splits a repair into parts, as a long repair is written. Only the last part ends the recovery.</summary>
    public static IEnumerable<PersistBatch> InParts(PersistBatch whole, int size)
    {
        for (int from = 0; from < whole.Fills.Count; from += size)
        {
            bool isLast = from + size >= whole.Fills.Count;
            var part = new PersistBatch { Ticket = whole.Ticket, Recovery = isLast ? whole.Recovery : null, FilledThrough = whole.FilledThrough };
            part.Fills.AddRange(whole.Fills.Skip(from).Take(size));
            yield return part;
        }
    }
}
