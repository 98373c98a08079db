using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Wal;

/// <summary>
/// The range of indexes that a log holds, First..Last. It is empty when Last = First - 1, and Last is never lower than that. It is the single definition of
/// truncating, appending and restarting, for both writing and replay.
/// </summary>
internal record struct LogExtent(long First, long Last)
{
    public static LogExtent New => new(1, 0);

    public readonly bool IsEmpty => Last < First;

    /// <summary>Forgets every entry from <paramref name="from"/> on.</summary>
    public void Truncate(long from)
    {
        Last = Math.Min(Last, from - 1);
        First = Math.Min(First, Math.Max(from, 1));
    }

    /// <summary>Adds the next entry.</summary>
    public void Append(long index)
    {
        Invariant.Holds(index == Last + 1, "an entry follows the one before it", index, Last);
        Last = index;
    }

    /// <summary>Restarts an empty log at an index that need not be the next one, because a snapshot covers the entries before it.</summary>
    public void Restart(long index)
    {
        Invariant.Holds(index >= 1, "indexes start at 1");
        Invariant.Holds(IsEmpty, "an entry follows the log's last one, unless the log is empty", index, Last);
        First = index;
        Last = index;
    }

    /// <summary>
    /// Forgets every entry before <paramref name="index"/>, because a snapshot covers them. If the log ended earlier, its next entry is the one at that index.
    /// </summary>
    public void Drop(long index)
    {
        First = Math.Max(First, index);
        Last = Math.Max(Last, First - 1);
    }
}
