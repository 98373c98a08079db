using System.Runtime.CompilerServices;
using DEngine.Core.Log;
using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;
using DEngine.Tests.Shared;
using Xunit.Sdk;

namespace DEngine.Core.Tests.PropertyTests.Log;

/// <summary>Compares the in-memory log with a plain list, and checks how startup joins the log with an arbitrary snapshot.</summary>
internal static class RaftLogProperty
{
    private static readonly byte[] Payloads = new byte[4];

    public static void Run(DeterministicRandom random)
    {
        var log = new RaftLog(capacity: 1);
        var dice = new TestDice(random);
        List<Entry> entries = [];
        LogPosition start = default;
        for (int step = 0; step < 30; step++)
        {
            LogPosition last = entries.Count > 0 ? entries[^1].Position : start;
            int at = dice.Below(Math.Max(1, entries.Count));
            switch (dice.Below(16))
            {
                case 0 or 1 when entries.Count > 0:
                    log.TruncateFrom(entries[at].Index);
                    entries.RemoveRange(at, entries.Count - at);
                    break;
                case 2 or 3 when entries.Count > 0:
                    log.DropThrough((start = entries[at].Position).Index);
                    entries.RemoveRange(0, at + 1);
                    break;
                case 4:
                    log.Restart(start = new LogPosition(last.Term + 1, start.Index + dice.Between(1, 9)));
                    entries.Clear();
                    break;
                default:
                    var position = new LogPosition(Math.Max(1, last.Term + dice.OneOf(0, 0, 1, 2)), last.Index + 1);
                    entries.Add(new Entry(position, EntryKind.Command, Payloads.AsMemory(dice.Below(Payloads.Length))));
                    log.Append(entries[^1]);
                    break;
            }

            Holds(log.Base == start && log.Last == (entries.Count > 0 ? entries[^1].Position : start) && log.Bytes == entries.Sum(entry => entry.Size));
            if (entries.Count == 0) continue;
            Search(dice, log, entries);
            if (dice.Chance(0.2)) Join(dice, entries);
        }
    }

    private static void Search(TestDice dice, RaftLog log, List<Entry> entries)
    {
        (long limit, long term) = (dice.Between(log.Base.Index - 1, log.LastIndex + 1), dice.Between(log.Base.Term - 1, log.Last.Term + 1));
        int found = entries.FindLastIndex(entry => entry.Index <= limit && entry.Term <= term);
        Holds(log.LastAtOrBelow(limit, term) == (found < 0 ? log.Base : entries[found].Position));

        List<Entry> rest = entries[dice.Below(entries.Count)..];
        (int entriesMax, int bytesMax) = (dice.Between(1, 5), rest.Take(dice.Below(4)).Sum(entry => entry.Size) + dice.Between(-1, 1));
        List<Entry> fitting = rest[..Math.Min(rest.Count, entriesMax)];
        while (fitting.Count > 1 && fitting.Sum(entry => entry.Size) > bytesMax) fitting.RemoveAt(fitting.Count - 1);
        Holds(log.CountFitting(rest[0].Index, entriesMax, bytesMax, out long bytes) == fitting.Count && bytes == fitting.Sum(entry => entry.Size));
        log.Range(rest[0].Index, rest.Count, out ReadOnlySpan<Entry> first, out ReadOnlySpan<Entry> second);
        Holds(rest.SequenceEqual([.. first, .. second]));
    }

    /// <summary>
    /// Entries are kept if they include the snapshot's last entry or can follow it. A gap between the snapshot and the entries is rejected as
    /// corruption, unless the log is already known to be incomplete.
    /// </summary>
    private static void Join(TestDice dice, List<Entry> entries)
    {
        LogPosition first = entries[0].Position, near = dice.Chance(0.6) ? first : dice.Among(entries).Position;
        var snapshot = new LogPosition(near.Term + dice.Between(-1, 1), Math.Max(0, near.Index + dice.OneOf(-3, -2, -1, -1, 0, 0, 1)));
        bool follows = first.Index == snapshot.Index + 1;
        bool isIncomplete = dice.Chance(0.6) || (follows && first.Term < snapshot.Term);
        bool joins = follows ? first.Term >= snapshot.Term : entries.Exists(entry => entry.Position == snapshot);
        var assembly = new LogAssembly(snapshot, isIncomplete);
        try
        {
            entries.ForEach(assembly.Add);
        }
        catch (StorageDamagedException rejection)
        {
            Holds(
                !isIncomplete && rejection.Message.StartsWith($"Log entries {snapshot.Index + 1} to {first.Index - 1} are missing", StringComparison.Ordinal));
            return;
        }

        RaftLog joined = assembly.Complete(out bool isDiscarded);
        Holds(isIncomplete || first.Index <= snapshot.Index + 1);
        Holds(isDiscarded != joins && joined.Contains(snapshot) && joined.Last == (joins ? entries[^1].Position : snapshot));
    }

    private static void Holds(bool condition, [CallerArgumentExpression(nameof(condition))] string text = "")
    {
        if (!condition) throw new XunitException($"the log in memory: it is not true that {text}");
    }
}
