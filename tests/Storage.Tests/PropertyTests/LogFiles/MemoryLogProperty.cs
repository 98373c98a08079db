using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using Xunit.Sdk;

namespace DEngine.Storage.Tests.PropertyTests.LogFiles;

/// <summary>After each random batch, the in-memory log returns the same entries as a plain list. No simulated node uses this log.</summary>
internal static class MemoryLogProperty
{
    public static void Run(DeterministicRandom random)
    {
        using var log = new MemoryLog();
        List<Entry> entries = [];
        var due = new LogRecovery(default, default, IsNew: true, TornBytes: 0);
        for (long term = 1; term <= 20; term++)
        {
            PersistBatch batch = Generate(ref random, term, Math.Max(1, due.DroppedBefore), entries);
            log.Write(batch);
            entries.RemoveAll(entry => entry.Index < batch.DropBefore || entry.Index >= batch.TruncateFrom);
            entries.AddRange(batch.Entries);
            due = due with
            {
                HardState = batch.HardState ?? due.HardState,
                LastPosition = entries.Count > 0 ? entries[^1].Position : default,
                IsNew = due.IsNew && batch.IsEmpty,
                Recovery = batch.Recovery ?? due.Recovery,
                DroppedBefore = batch.RestartsAfter > 0 ? batch.RestartsAfter + 1 : Math.Max(due.DroppedBefore, batch.DropBefore ?? 0),
            };

            // Entries that are written again no longer count as dropped.
            if (batch.EntryCount > 0) due = due with { DroppedBefore = Math.Min(due.DroppedBefore, batch.Entries[0].Index) };
            List<Entry> given = [];
            LogRecovery found = log.Open(given.Add);
            if (found != due || !given.SequenceEqual(entries))
                throw new XunitException($"a log in memory gives back {given.Count} entries and {found}; it has {entries.Count} and {due}");
        }
    }

    private static PersistBatch Generate(ref DeterministicRandom random, long term, long first, List<Entry> entries)
    {
        var batch = new PersistBatch();
        long next = entries.Count > 0 ? entries[^1].Index + 1 : first;
        if (random.Chance(0.2)) return batch;
        if (random.Chance(0.3)) batch.HardState = new HardState(term, new NodeId((uint)random.Next(3)));
        if (random.Chance(0.1)) batch.Recovery = (RecoveryReason)random.Next(3);
        if (random.Chance(0.25)) batch.DropBefore = random.Between(first, next + 1);
        first = Math.Max(first, batch.DropBefore ?? 0);
        next = Math.Max(next, first);
        if (random.Chance(0.1))
        {
            (batch.TruncateFrom, batch.RestartsAfter) = (1, random.Between(first, next + 2));
            next = batch.RestartsAfter + 1;
        }
        else if (random.Chance(0.25))
        {
            // The entire log is truncated if its snapshot has been lost.
            batch.TruncateFrom = next = random.Chance(0.2) ? 1 : random.Between(first, next);
        }

        for (long left = random.Between(next < first ? 1 : 0, 3); left > 0; left--)
            batch.Add(new Entry(new LogPosition(term, next++), EntryKind.Noop, default));
        return batch;
    }
}
