using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Tests.PropertyTests.Replay;

/// <summary>
/// A simple model of what is known of a corrupted log: a table by index, in which each record takes effect immediately. Two adjacent entries are
/// joined if they have the same term, or if the second was written while the first was known to be in the log. A piece is a run of joined
/// entries, and a fill record holds an entry that was repaired from a peer.
/// </summary>
internal sealed class PlainSparseLog
{
    private readonly SortedList<long, (LogPosition Position, long? TermBefore)> _table = [];
    private readonly List<LogPosition[]> _aside = [];
    private List<LogPosition[]> _piecesBeforeEmptying = [];

    /// <summary>The range of indexes at which the table is known to match the writer's log.</summary>
    private (long From, long Through) _current = (1, 0);
    private bool _isFillOpen;

    /// <summary>Whether the writer knew of all corruption, so that the entire table matches its log.</summary>
    public bool IsCorruptionKnown { get; set; } = true;

    public bool IsEndKnown { get; private set; } = true;

    public long LastIndex => _table.Count > 0 ? _table.Keys[^1] : 0;

    public LogPosition? At(long index) => _table.TryGetValue(index, out (LogPosition Position, long?) row) ? row.Position : null;

    public void Add(LogPosition entry)
    {
        CutAt(entry.Index);
        _table[entry.Index] = (entry, KnownTermBefore(entry.Index));
        _current = (IsCurrent(entry.Index - 1) ? _current.From : StartOfPiece(entry.Index), entry.Index);
        (IsEndKnown, _piecesBeforeEmptying) = (true, []);
    }

    public void Fill(LogPosition entry)
    {
        _table[entry.Index] = (entry, KnownTermBefore(entry.Index) ?? (At(entry.Index) == entry ? _table[entry.Index].TermBefore : null));
        _current = (_current.From < entry.Index ? _current.From : StartOfPiece(entry.Index), entry.Index);
        _isFillOpen = true;
    }

    public void Truncate(long from, bool setsAside)
    {
        if (from > _current.Through + 1) EndFill();
        if (setsAside) _aside.AddRange(Pieces(from));
        else if (from == 1) _piecesBeforeEmptying = Pieces(from);
        CutAt(from);
        if (!IsCorruptionKnown && !IsCurrent(from - 1)) MarkEndUnknown();
        else (_current.Through, IsEndKnown) = (from - 1, true);
    }

    public void MarkEndUnknown() => (_current, IsEndKnown) = ((long.MaxValue, 0), false);

    /// <summary>
    /// Ends a repair. If the writer knew of all corruption and continued after its fill records, the repaired entries are joined with the entries
    /// that it already had after the gap.
    /// </summary>
    public void EndFill()
    {
        long next = _table.Keys.FirstOrDefault(index => index > _current.Through);
        if (_isFillOpen && IsCorruptionKnown && next > 0 && KnownTermBefore(next) is { } term)
        {
            _table[next] = (_table[next].Position, _table[next].TermBefore ?? term);
            for (; IsJoined(next); next++) _current.Through = next;
        }

        _isFillOpen = false;
    }

    public void BeginIncarnation(long first) => _current = IsCorruptionKnown ? (first, first + Intact(first).Length - 1) : (long.MaxValue, 0);

    public void Drop(long before) => Remove(index => index < before);

    public void ForgetAfterGap(long first)
    {
        long gap = FirstAfterIntact(first);
        _aside.AddRange(Pieces(gap));
        Remove(index => index >= gap);
    }

    public void KeepEmptied()
    {
        _aside.AddRange(_piecesBeforeEmptying);
        _piecesBeforeEmptying = [];
    }

    public void ForgetPieces() => _aside.Clear();

    public void Clear()
    {
        _table.Clear();
        _current = (1, 0);
    }

    public LogPosition[] Intact(long first) => Pieces(0) is [var piece, ..] && piece[0].Index == first ? piece : [];

    public List<LogPosition[]> AfterIntact(long first) => Pieces(FirstAfterIntact(first));

    public List<LogPosition[]> PiecesAfter(long first) => [.. _aside, .. AfterIntact(first)];

    /// <summary>
    /// Returns whether the snapshot covers the gap. That is true if the intact prefix ends before the snapshot does, the table has entries from the
    /// snapshot's last index onward, and those entries do not contradict the snapshot.
    /// </summary>
    public bool ContinuesFrom(LogPosition snapshot, long first)
    {
        if (snapshot.Index == 0 || LastIndex < snapshot.Index || Intact(first).Any(entry => entry.Index >= snapshot.Index)) return false;
        if (At(snapshot.Index) is { } last) return last == snapshot;
        return At(snapshot.Index + 1) is not { } next || next.Term == snapshot.Term || _table[next.Index].TermBefore == snapshot.Term;
    }

    private long FirstAfterIntact(long first) => Intact(first) is [.., var last] ? last.Index + 1 : 0;

    private void CutAt(long from)
    {
        if (from > _current.Through + 1) EndFill();
        Remove(index => index >= from);
        _isFillOpen = false;
    }

    private void Remove(Func<long, bool> goes)
    {
        foreach (long index in _table.Keys.Where(goes).ToList()) _table.Remove(index);
    }

    private bool IsCurrent(long index) => _current.From <= index && index <= _current.Through;

    private long? KnownTermBefore(long index) => IsCorruptionKnown || IsCurrent(index - 1) ? At(_table.Keys.LastOrDefault(lower => lower < index))?.Term : null;

    private bool IsJoined(long index) =>
        At(index) is { } entry && At(index - 1) is { } before && (before.Term == entry.Term || before.Term == _table[index].TermBefore);

    private long StartOfPiece(long index) => IsJoined(index) ? StartOfPiece(index - 1) : index;

    private List<LogPosition[]> Pieces(long from)
    {
        List<LogPosition[]> pieces = [];
        foreach ((LogPosition entry, _) in _table.Values)
        {
            if (entry.Index > from && IsJoined(entry.Index)) pieces[^1] = [.. pieces[^1], entry];
            else if (entry.Index >= from) pieces.Add([entry]);
        }

        return pieces;
    }
}
