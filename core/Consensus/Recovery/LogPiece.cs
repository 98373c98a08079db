using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// A run of consecutive entries without their predecessors, such as those that can be read after a gap in a log. The entries before a given index and term are
/// the same on every node, so a piece stays valid whatever happens to the log that it came from. It grows backwards.
/// </summary>
internal sealed class LogPiece
{
    private readonly List<Entry> _downwards;

    /// <param name="entries">At least one entry, in index order.</param>
    public LogPiece(IReadOnlyList<Entry> entries) => _downwards = [.. entries.Reverse()];

    public LogPosition First => _downwards[^1].Position;

    public LogPosition Last => _downwards[0].Position;

    public Entry this[long index] => _downwards[(int)(Last.Index - index)];

    public bool Contains(LogPosition position) => position.Index >= First.Index && position.Index <= Last.Index && this[position.Index].Position == position;

    /// <summary>Adds the entry that precedes the first one.</summary>
    public void Prepend(in Entry entry)
    {
        Invariant.Holds(entry.Index == First.Index - 1 && entry.Term <= First.Term, "a prepended entry precedes the first one (L1)", entry.Position, First);
        _downwards.Add(entry);
    }

    /// <summary>Returns the entries between two indexes, both inclusive, in index order.</summary>
    public List<Entry> Range(long from, long through)
    {
        List<Entry> entries = _downwards[(int)(Last.Index - through)..(int)(Last.Index - from + 1)];
        entries.Reverse();
        return entries;
    }
}
