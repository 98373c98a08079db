using System.Runtime.InteropServices;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// Holds the entries that a replay has found so far, in index order, each with the term of its predecessor if that is known. Where records could not be
/// read, entries may be missing, or may be present although others had replaced them. So two entries count as consecutive only if that is certain, and
/// otherwise there is a gap between them. The node gets the entries before the first gap. Each contiguous piece after it is consistent in itself, but may
/// belong to an earlier version of the log. A fill is an entry that was restored from a peer's copy to close a gap.
/// </summary>
internal sealed class SparseLog
{
    private const long Unknown = -1;

    private readonly List<Entry> _entries = [];
    private readonly List<long> _termsBefore = [];
    private readonly List<Entry> _fills = [];
    private readonly List<Entry[]> _aside = [];

    /// <summary>The entries that the log had when it was emptied. They are kept until another entry is added.</summary>
    private List<Entry[]>? _entriesBeforeEmptying;

    /// <summary>The entries from this index to <see cref="_last"/> are what the log had at this point of the replay.</summary>
    private long _from = 1;
    private long _last;
    private bool _isFilled;
    private bool _isEndKnown = true;

    /// <summary>
    /// Whether the node that wrote the next record already knew of all the corruption that this replay has found. If so, it saw the same entries as the replay
    /// does. Otherwise, records that are unreadable now may have changed its log.
    /// </summary>
    public bool WriterKnewAllCorruption
    {
        get;
        set
        {
            // Insert the pending fills before the value changes. Whether a fill follows the entry before it depends on what the node knew when it wrote the
            // fill, and not on corruption that a later startup found (Y5).
            if (value != field) InsertPendingFills();
            field = value;
        }
    } = true;

    /// <summary>Adds an entry, which replaces any entry at its index and all later ones.</summary>
    public void Add(in Entry entry)
    {
        _entriesBeforeEmptying = null;
        EndFillBefore(entry.Index);
        RemoveFrom(entry.Index);
        _termsBefore.Add(IsCertain(entry.Index - 1) && _entries.Count > 0 ? _entries[^1].Term : Unknown);
        _entries.Add(entry);
        if (!IsInLog(entry.Index - 1)) _from = _entries[StartOfPiece(_entries.Count - 1)].Index;
        _last = entry.Index;
        _isEndKnown = true;
        _isFilled = false;
    }

    /// <summary>Restores an entry that was lost. Several such entries arrive in index order.</summary>
    public void Fill(in Entry entry)
    {
        if (!ContinuesFills(entry.Index)) InsertPendingFills();
        _fills.Add(entry);
    }

    /// <summary>Whether the last operation was a fill of the index before this one.</summary>
    public bool ContinuesFills(long index) => _fills.Count > 0 && _fills[^1].Index == index - 1;

    /// <summary>Forgets entries from an index on.</summary>
    /// <param name="from">The first index to remove.</param>
    /// <param name="setsAside">
    /// Whether to keep the removed entries aside because the log is corrupted. Other nodes may have lost them, and may ask for what can still be read here.
    /// </param>
    public void Truncate(long from, bool setsAside)
    {
        EndFillBefore(from);
        if (setsAside) SetAside(Find(from));
        else if (from == 1) _entriesBeforeEmptying = PiecesFrom(0);
        RemoveFrom(from);
        _isEndKnown = IsCertain(from - 1);
        _isFilled = false;
        if (_isEndKnown) _last = from - 1;
        else MarkAllUncertain();
    }

    /// <summary>Records an unreadable region, which may have changed any earlier entry.</summary>
    public void OnUnreadableRegion()
    {
        InsertPendingFills();
        MarkAllUncertain();
        _isEndKnown = false;
    }

    /// <summary>Records the end of the recovery. If a gap has been filled, the entries after the gap follow the fill.</summary>
    public void EndFill()
    {
        InsertPendingFills();
        int next = Find(_last + 1);
        if (_isFilled && WriterKnewAllCorruption && next > 0 && next < _entries.Count)
        {
            if (_termsBefore[next] == Unknown) _termsBefore[next] = _entries[next - 1].Term;
            while (next < _entries.Count && Follows(next)) _last = _entries[next++].Index;
        }

        _isFilled = false;
    }

    /// <summary>Records that the node has read its log, and continues with the entries before the first gap.</summary>
    /// <param name="first">The index at which the log begins, whether or not that entry is present.</param>
    public void BeginIncarnation(long first)
    {
        InsertPendingFills();
        if (WriterKnewAllCorruption) (_from, _last) = (first, first + CountContiguous(first) - 1);
        else MarkAllUncertain();
    }

    /// <summary>Drops the entries before an index, because a snapshot covers them.</summary>
    public void Drop(long before)
    {
        InsertPendingFills();
        int dropped = Find(before);
        _entries.RemoveRange(0, dropped);
        _termsBefore.RemoveRange(0, dropped);
    }

    /// <summary>
    /// Whether the log can continue from a snapshot: there is a gap before the snapshot's end, and the entries from there on do not contradict the snapshot.
    /// </summary>
    /// <param name="snapshot">Where the snapshot ends.</param>
    /// <param name="first">The index at which the log begins, whether or not that entry is present.</param>
    public bool ContinuesFrom(LogPosition snapshot, long first)
    {
        InsertPendingFills();
        int at = Find(snapshot.Index);
        if (snapshot.Index == 0 || at == _entries.Count || CountContiguous(first) > at) return false;
        Entry next = _entries[at];
        if (next.Index == snapshot.Index) return next.Position == snapshot;
        return next.Index > snapshot.Index + 1 || _termsBefore[at] == snapshot.Term || next.Term == snapshot.Term;
    }

    /// <summary>Removes the entries after the first gap from the log, and sets them aside.</summary>
    /// <param name="first">The index at which the log begins, whether or not that entry is present.</param>
    public void SetAsideAfterGap(long first)
    {
        InsertPendingFills();
        int sound = CountContiguous(first);
        SetAside(sound);
        RemoveAt(sound);
    }

    /// <summary>
    /// Called when a recovery from corruption begins. If the log has just been emptied, its snapshot was lost, so its entries are set aside for other nodes
    /// that may need them.
    /// </summary>
    public void SetAsideEmptiedEntries()
    {
        _aside.AddRange(_entriesBeforeEmptying ?? []);
        _entriesBeforeEmptying = null;
    }

    /// <summary>Forgets the entries that were set aside, because the log is complete again.</summary>
    public void ForgetPieces() => _aside.Clear();

    public void Clear()
    {
        _fills.Clear();
        RemoveAt(0);
        (_from, _last) = (1, 0);
    }

    /// <summary>Entries up to the first gap.</summary>
    /// <param name="first">The index at which the log begins, whether or not that entry is present.</param>
    public ReadOnlySpan<Entry> BeforeFirstGap(long first)
    {
        InsertPendingFills();
        return CollectionsMarshal.AsSpan(_entries)[..CountContiguous(first)];
    }

    /// <summary>
    /// Returns the contiguous entries after the last gap, in order. The result is empty if there is no gap, or if the log's end may be among the missing data.
    /// </summary>
    /// <param name="first">The index at which the log begins, whether or not that entry is present.</param>
    public ReadOnlySpan<Entry> AfterLastGap(long first)
    {
        InsertPendingFills();
        return !_isEndKnown || CountContiguous(first) == _entries.Count ? [] : CollectionsMarshal.AsSpan(_entries)[StartOfPiece(_entries.Count - 1)..];
    }

    /// <summary>Returns true if there is no gap, and no unreadable data followed the last entry.</summary>
    /// <param name="first">The index at which the log begins, whether or not that entry is present.</param>
    public bool IsComplete(long first)
    {
        InsertPendingFills();
        return _isEndKnown && CountContiguous(first) == _entries.Count;
    }

    /// <summary>
    /// Returns the other readable entries in contiguous pieces: first those that were set aside, and then those after the first gap, in index order.
    /// </summary>
    /// <param name="first">The index at which the log begins, whether or not that entry is present.</param>
    public List<Entry[]> PiecesAfterGap(long first)
    {
        InsertPendingFills();
        return [.. _aside, .. PiecesFrom(CountContiguous(first))];
    }

    private void SetAside(int at) => _aside.AddRange(PiecesFrom(at));

    private List<Entry[]> PiecesFrom(int at)
    {
        List<Entry[]> pieces = [];
        for (int end = _entries.Count; end > at;)
        {
            int start = Math.Max(at, StartOfPiece(end - 1));
            pieces.Add([.. CollectionsMarshal.AsSpan(_entries)[start..end]]);
            end = start;
        }

        pieces.Reverse();
        return pieces;
    }

    /// <summary>Ends a fill if a record is written after the gap, which shows that the gap has been filled.</summary>
    private void EndFillBefore(long index)
    {
        InsertPendingFills();
        if (_isFilled && index > _last + 1) EndFill();
    }

    /// <summary>Inserts all pending fills in one step, because a long log may follow them.</summary>
    private void InsertPendingFills()
    {
        if (_fills.Count == 0) return;
        long first = _fills[0].Index;
        int at = Find(first);
        int end = Find(_fills[^1].Index + 1);
        long before = IsCertain(first - 1) && at > 0 ? _entries[at - 1].Term : Unknown;
        bool isThere = at < end && _entries[at].Position == _fills[0].Position;
        if (before == Unknown && isThere) before = _termsBefore[at];
        _entries.RemoveRange(at, end - at);
        _termsBefore.RemoveRange(at, end - at);
        _entries.InsertRange(at, _fills);
        _termsBefore.InsertRange(at, [before, .. _fills[..^1].Select(fill => fill.Term)]);
        _last = _fills[^1].Index;
        if (!IsInLog(first - 1)) _from = _entries[StartOfPiece(at)].Index;
        _isFilled = true;
        _fills.Clear();
    }

    /// <summary>
    /// Whether an entry follows the previous one in the list. An entry follows the entry after which it was written. A term has only one log, its leader's, so
    /// entries of the same term follow each other wherever they are found.
    /// </summary>
    private bool Follows(int at)
    {
        Entry before = _entries[at - 1];
        return before.Index == _entries[at].Index - 1 && (before.Term == _termsBefore[at] || before.Term == _entries[at].Term);
    }

    private int StartOfPiece(int at)
    {
        while (at > 0 && Follows(at)) at--;
        return at;
    }

    private int CountContiguous(long first)
    {
        if (_entries.Count == 0 || _entries[0].Index != first) return 0;
        int count = 1;
        while (count < _entries.Count && Follows(count)) count++;
        return count;
    }

    /// <summary>Whether the entry at this index is the one that the log had when the next record was written.</summary>
    private bool IsCertain(long index) => WriterKnewAllCorruption || IsInLog(index);

    private bool IsInLog(long index) => index >= _from && index <= _last;

    private void MarkAllUncertain() => (_from, _last) = (long.MaxValue, 0);

    /// <summary>Returns the position of the first entry with this index or a higher one.</summary>
    private int Find(long index)
    {
        int low = 0;
        for (int high = _entries.Count; low < high;)
        {
            int middle = (low + high) / 2;
            if (_entries[middle].Index < index) low = middle + 1;
            else high = middle;
        }

        return low;
    }

    private void RemoveFrom(long index)
    {
        if (_entries.Count > 0 && _entries[^1].Index >= index) RemoveAt(Find(index));
    }

    private void RemoveAt(int at)
    {
        _entries.RemoveRange(at, _entries.Count - at);
        _termsBefore.RemoveRange(at, _termsBefore.Count - at);
    }
}
