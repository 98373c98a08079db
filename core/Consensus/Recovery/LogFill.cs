using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// A gap that damage has left in a log, on its way to be filled by peers (Y5). What the log ended with is known, behind the gap; the gap is filled from there
/// downwards, for the term of an entry tells all that precedes it, until what comes next is what the log has before the gap.
/// </summary>
/// <remarks>
/// Worked example: 1 1 1 . . 3 3 is left of a log of seven entries. Asked for what precedes 3:6, one peer knows 2:5 only; then, asked for what precedes 2:5,
/// another knows 1:4 and 1:3. 1:3 is what is there, so 1:4 and 2:5 are put back. Where there are several gaps, the pieces between them are used on the way.
/// </remarks>
/// <param name="pieces">What else can be read than the log.</param>
/// <param name="end">The one of them that is to follow on the log.</param>
internal sealed class LogFill(IReadOnlyList<LogPiece> pieces, LogPiece end)
{
    private readonly LogPiece _end = end;
    private readonly long _start = end.First.Index;
    private long _from;

    /// <summary>What the log is to end with, behind the last gap.</summary>
    public IReadOnlyList<Entry> Behind => _end.Range(_start, _end.Last.Index);

    /// <summary>What to ask for.</summary>
    public FillRequest Ask(RaftLog log)
    {
        if (_from == 0) _from = log.LastIndex + 1;
        return new FillRequest(_end.First, Math.Clamp(_from, 1, _end.First.Index));
    }

    /// <summary>Takes in what a peer knows.</summary>
    public FillProgress Take(in FillAnswer answer, ReadOnlySpan<Entry> entries, RaftLog log)
    {
        if (answer.Anchor != _end.First) return FillProgress.None;
        for (int i = entries.Length - 1; i >= 0; i--)
        {
            if (log.Contains(entries[i].Position)) return FillProgress.Complete;
            _end.Precede(entries[i]);
        }

        if (answer.KnowsPrevious && log.Contains(answer.Previous)) return FillProgress.Complete;
        if (answer.KnowsPrevious && answer.Previous.Index <= log.Base.Index) return FillProgress.Impossible;
        if (JoinPieces(log)) return FillProgress.Complete;

        // What the log has before the gap had been superseded by what was lost: down to where it rests on a snapshot, then.
        if (_from >= _end.First.Index) _from = log.FirstIndex;
        return entries.Length > 0 ? FillProgress.Some : FillProgress.None;
    }

    /// <summary>What is to be put back, in order of index; at least one entry, were it one that is there.</summary>
    public List<Entry> Fills(RaftLog log)
    {
        List<Entry> fills = _end.Range(_end.First.Index, _start - 1);
        if (fills.Count == 0 && _start - 1 >= log.FirstIndex) fills.Add(log[_start - 1]);
        return fills;
    }

    /// <summary>What a node knows of what precedes an entry: from its log, or from what is behind a gap of its own.</summary>
    /// <param name="request">What is asked.</param>
    /// <param name="log">Its log.</param>
    /// <param name="pieces">What else it can read.</param>
    /// <param name="bytesMax">The most that the entries may count for, unless there is but one.</param>
    /// <param name="entries">What it knows.</param>
    /// <param name="previous">What precedes that; of term 0 when it does not know.</param>
    public static bool TryAnswer(
        in FillRequest request, RaftLog log, IReadOnlyList<LogPiece> pieces, long bytesMax, List<Entry> entries, out LogPosition previous)
    {
        entries.Clear();
        previous = default;
        LogPosition anchor = request.Anchor;
        LogPosition sameTerm = Before(anchor);
        bool isInLog = anchor.Index > log.Base.Index && (log.Contains(anchor) || log.Contains(sameTerm));
        LogPiece? piece = isInLog ? null : PieceBefore(anchor, pieces) ?? pieces.FirstOrDefault(piece => piece.Contains(anchor));
        if (!isInLog && piece is null) return false;
        long first = Math.Max(request.From, piece?.First.Index ?? log.FirstIndex);
        long bytes = 0;
        for (long index = anchor.Index - 1; index >= first; index--)
        {
            Entry entry = piece?[index] ?? log[index];
            bytes += entry.Size;
            if (entries.Count > 0 && bytes > bytesMax) break;
            entries.Add(entry);
        }

        entries.Reverse();
        long before = anchor.Index - 1 - entries.Count;
        long term = 0;
        if (piece is null) log.TryTermAt(before, out term);
        else if (before >= piece.First.Index) term = piece[before].Term;
        previous = new LogPosition(term, before);
        return entries.Count > 0 || term > 0 || before == 0;
    }

    /// <summary>Goes on downwards with what this node can read itself.</summary>
    /// <returns>True: what comes next is in the log.</returns>
    private bool JoinPieces(RaftLog log)
    {
        while (PieceBefore(_end.First, pieces) is { } piece)
        {
            for (long index = _end.First.Index - 1; index >= piece.First.Index; index--)
            {
                if (log.Contains(piece[index].Position)) return true;
                _end.Precede(piece[index]);
            }
        }

        return log.Contains(Before(_end.First));
    }

    /// <summary>
    /// The position before an entry, in the entry's term. A term has one log, its leader's: if an entry is there on any node, it precedes this one.
    /// </summary>
    private static LogPosition Before(LogPosition entry) => new(entry.Term, entry.Index - 1);

    /// <summary>A piece with the entry that precedes this one; null: there is none.</summary>
    private static LogPiece? PieceBefore(LogPosition entry, IReadOnlyList<LogPiece> pieces) =>
        pieces.FirstOrDefault(piece => (piece.Contains(entry) && piece.First.Index < entry.Index) || piece.Contains(Before(entry)));
}

/// <summary>What an answer has brought.</summary>
internal enum FillProgress : byte
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>Some of what is missing.</summary>
    Some,

    /// <summary>All of it.</summary>
    Complete,

    /// <summary>It does not lead to where the log begins: a snapshot has overtaken it.</summary>
    Impossible,
}
