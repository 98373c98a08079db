using System.Runtime.InteropServices;
using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Wal.Recovery;

/// <summary>
/// The entries that a replay has found so far, in order of index, each with what is known of the one before it. Where records could not be read, entries may be
/// missing, or there again although others had taken their place: two entries follow each other only where that is certain. What a node is given is the part
/// before the first gap; the pieces behind it may be of another history, but each is right in itself.
/// </summary>
internal sealed class SparseLog
{
    private const long Unknown = -1;

    private readonly List<Entry> _entries = [];
    private readonly List<long> _termsBefore = [];
    private readonly List<Entry> _fills = [];
    private readonly List<Entry[]> _aside = [];

    /// <summary>What the log had when it was emptied, until an entry follows.</summary>
    private List<Entry[]>? _emptiedOf;

    /// <summary>From here to <see cref="_last"/> the entries are what the log had at this point of the replay.</summary>
    private long _from = 1;
    private long _last;
    private bool _isFilled;
    private bool _isEndKnown = true;

    /// <summary>Whatever cannot be read now could not be read either when the next record was written.</summary>
    public bool IsSeen
    {
        get;
        set
        {
            // A fill follows what was certain when it was written, and not what a later start has seen (Y5).
            if (value != field) Settle();
            field = value;
        }
    } = true;

    /// <summary>An entry that takes the place of one with its index and of all that followed.</summary>
    public void Add(in Entry entry)
    {
        _emptiedOf = null;
        EndFillBefore(entry.Index);
        RemoveFrom(entry.Index);
        _termsBefore.Add(IsCertain(entry.Index - 1) && _entries.Count > 0 ? _entries[^1].Term : Unknown);
        _entries.Add(entry);
        if (!IsInLog(entry.Index - 1)) _from = _entries[StartOfPiece(_entries.Count - 1)].Index;
        _last = entry.Index;
        _isEndKnown = true;
        _isFilled = false;
    }

    /// <summary>An entry that was lost is put back. Several come in order of index.</summary>
    public void Fill(in Entry entry)
    {
        if (!ContinuesFills(entry.Index)) Settle();
        _fills.Add(entry);
    }

    /// <summary>Whether the last thing that was done was a fill of the index before this one.</summary>
    public bool ContinuesFills(long index) => _fills.Count > 0 && _fills[^1].Index == index - 1;

    /// <summary>Forgets entries from an index on.</summary>
    /// <param name="from">The first that goes.</param>
    /// <param name="setsAside">The log is damaged: others may have lost them, and ask for what can still be read here.</param>
    public void Truncate(long from, bool setsAside)
    {
        EndFillBefore(from);
        if (setsAside) SetAside(Find(from));
        else if (from == 1) _emptiedOf = PiecesFrom(0);
        RemoveFrom(from);
        _isEndKnown = IsCertain(from - 1);
        _isFilled = false;
        if (_isEndKnown) _last = from - 1;
        else DoubtAll();
    }

    /// <summary>Here is something that cannot be read. It may have changed whatever came before.</summary>
    public void Doubt()
    {
        Settle();
        DoubtAll();
        _isEndKnown = false;
    }

    /// <summary>The recovery has ended: what has filled a gap, if anything has, is followed by what is behind it.</summary>
    public void EndFill()
    {
        Settle();
        int next = Find(_last + 1);
        if (_isFilled && IsSeen && next > 0 && next < _entries.Count)
        {
            if (_termsBefore[next] == Unknown) _termsBefore[next] = _entries[next - 1].Term;
            while (next < _entries.Count && Follows(next)) _last = _entries[next++].Index;
        }

        _isFilled = false;
    }

    /// <summary>The node has read its log, and goes on with what precedes the first gap.</summary>
    /// <param name="first">Index of the log's first entry, were it there.</param>
    public void BeginLife(long first)
    {
        Settle();
        if (IsSeen) (_from, _last) = (first, first + CountSound(first) - 1);
        else DoubtAll();
    }

    /// <summary>What comes before the index is in a snapshot.</summary>
    public void Drop(long before)
    {
        Settle();
        int dropped = Find(before);
        _entries.RemoveRange(0, dropped);
        _termsBefore.RemoveRange(0, dropped);
    }

    /// <summary>
    /// Whether nothing is missed that precedes the end of a snapshot: there is a gap before it, and what is here of what follows it does not contradict it.
    /// </summary>
    /// <param name="snapshot">Where it ends.</param>
    /// <param name="first">Index of the log's first entry, were it there.</param>
    public bool GoesOnFrom(LogPosition snapshot, long first)
    {
        Settle();
        int at = Find(snapshot.Index);
        if (snapshot.Index == 0 || at == _entries.Count || CountSound(first) > at) return false;
        Entry next = _entries[at];
        if (next.Index == snapshot.Index) return next.Position == snapshot;
        return next.Index > snapshot.Index + 1 || _termsBefore[at] == snapshot.Term || next.Term == snapshot.Term;
    }

    /// <summary>Forgets what is behind the first gap.</summary>
    /// <param name="first">Index of the log's first entry, were it there.</param>
    public void ForgetBehindGap(long first)
    {
        Settle();
        int sound = CountSound(first);
        SetAside(sound);
        RemoveAt(sound);
    }

    /// <summary>A recovery from damage begins. If the log has just been emptied, its snapshot was lost, and others may need what it had.</summary>
    public void KeepEmptied()
    {
        _aside.AddRange(_emptiedOf ?? []);
        _emptiedOf = null;
    }

    /// <summary>The log is as good as any again.</summary>
    public void ForgetPieces() => _aside.Clear();

    public void Clear()
    {
        _fills.Clear();
        RemoveAt(0);
        (_from, _last) = (1, 0);
    }

    /// <summary>Entries up to the first gap.</summary>
    /// <param name="first">Index of the log's first entry, were it there.</param>
    public ReadOnlySpan<Entry> Sound(long first)
    {
        Settle();
        return CollectionsMarshal.AsSpan(_entries)[..CountSound(first)];
    }

    /// <summary>Entries behind the last gap, in order, without gaps; empty when there is no gap, or when the log's end may be among what is missing.</summary>
    /// <param name="first">Index of the log's first entry, were it there.</param>
    public ReadOnlySpan<Entry> BehindGaps(long first)
    {
        Settle();
        return !_isEndKnown || CountSound(first) == _entries.Count ? [] : CollectionsMarshal.AsSpan(_entries)[StartOfPiece(_entries.Count - 1)..];
    }

    /// <summary>There is no gap, and nothing that cannot be read came behind the last entry.</summary>
    /// <param name="first">Index of the log's first entry, were it there.</param>
    public bool IsWhole(long first)
    {
        Settle();
        return _isEndKnown && CountSound(first) == _entries.Count;
    }

    /// <summary>What else can be read, in pieces without gaps: what had been set aside, and then what is behind the first gap, in order of index.</summary>
    /// <param name="first">Index of the log's first entry, were it there.</param>
    public List<Entry[]> PiecesBehind(long first)
    {
        Settle();
        return [.. _aside, .. PiecesFrom(CountSound(first))];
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

    /// <summary>What is written behind the gap shows that the gap has been filled.</summary>
    private void EndFillBefore(long index)
    {
        Settle();
        if (_isFilled && index > _last + 1) EndFill();
    }

    /// <summary>Puts all fills in their places at once: behind them there may be a long log.</summary>
    private void Settle()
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
    /// An entry follows the one that it was written behind. Of one term there is but one log, its leader's, so its entries follow each other wherever they are
    /// found.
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

    private int CountSound(long first)
    {
        if (_entries.Count == 0 || _entries[0].Index != first) return 0;
        int count = 1;
        while (count < _entries.Count && Follows(count)) count++;
        return count;
    }

    /// <summary>The entry here is the one that the log had, when the next record was written.</summary>
    private bool IsCertain(long index) => IsSeen || IsInLog(index);

    private bool IsInLog(long index) => index >= _from && index <= _last;

    private void DoubtAll() => (_from, _last) = (long.MaxValue, 0);

    /// <summary>Where the first entry is that has this index or a higher one.</summary>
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
