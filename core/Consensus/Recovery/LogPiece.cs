using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// Entries that follow each other, without what precedes them: so much can be read behind a gap in a log. What precedes an entry of a given index and term is
/// the same everywhere, so a piece is right whatever has become of the log it was in. Grows downwards.
/// </summary>
internal sealed class LogPiece
{
    private readonly List<Entry> _downwards;

    /// <param name="entries">In order of index; at least one.</param>
    public LogPiece(IReadOnlyList<Entry> entries) => _downwards = [.. entries.Reverse()];

    public LogPosition First => _downwards[^1].Position;

    public LogPosition Last => _downwards[0].Position;

    public Entry this[long index] => _downwards[(int)(Last.Index - index)];

    public bool Contains(LogPosition position) => position.Index >= First.Index && position.Index <= Last.Index && this[position.Index].Position == position;

    /// <summary>Adds the entry that precedes the first one.</summary>
    public void Precede(in Entry entry)
    {
        Invariant.Holds(entry.Index == First.Index - 1 && entry.Term <= First.Term, "an entry precedes the next (L1)", entry.Position, First);
        _downwards.Add(entry);
    }

    /// <summary>Entries from one index to another, both included, in order.</summary>
    public List<Entry> Range(long from, long through)
    {
        List<Entry> entries = _downwards[(int)(Last.Index - through)..(int)(Last.Index - from + 1)];
        entries.Reverse();
        return entries;
    }
}
