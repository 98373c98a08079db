using DEngine.Core.Log;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.Recovery;

/// <summary>
/// Repairs a gap that corruption has left in the log, using entries from peers (Y5). The entries after the gap are known. They are a piece: a
/// sequence of consecutive, readable entries that is not connected to the log. The gap is filled backwards from that piece until the entries join the
/// log before the gap. That is safe because an entry's index and term determine everything that precedes it. Positions are written as term:index
/// below.
/// </summary>
/// <remarks>
/// For example, 1 1 1 . . 3 3 are the terms that remain of a log of seven entries. Asked for the entries before 3:6, one peer has only 2:5. Asked for those
/// before 2:5, another has 1:4 and 1:3. The log already has 1:3, so 1:4 and 2:5 are restored. If there are several gaps, the readable pieces between them are
/// used too.
/// </remarks>
/// <param name="pieces">The readable runs of entries that are not part of the log.</param>
/// <param name="end">The piece that must be joined to the log.</param>
internal sealed class LogFill(IReadOnlyList<LogPiece> pieces, LogPiece end)
{
    private readonly LogPiece _end = end;
    private readonly long _start = end.First.Index;
    private long _from;

    /// <summary>The entries after the last gap, with which the repaired log will end.</summary>
    public IReadOnlyList<Entry> EntriesAfterGap => _end.Range(_start, _end.Last.Index);

    /// <summary>Returns the next request to send to the peers.</summary>
    public FillRequest CreateRequest(RaftLog log)
    {
        if (_from == 0) _from = log.LastIndex + 1;
        return new FillRequest(_end.First, Math.Clamp(_from, 1, _end.First.Index));
    }

    /// <summary>Adds the entries from a peer's response, and returns how far the repair has progressed.</summary>
    public FillProgress Take(in FillAnswer response, ReadOnlySpan<Entry> entries, RaftLog log)
    {
        if (response.Anchor != _end.First) return FillProgress.None;
        for (int i = entries.Length - 1; i >= 0; i--)
        {
            if (log.Contains(entries[i].Position)) return FillProgress.Complete;
            _end.Prepend(entries[i]);
        }

        if (response.KnowsPrevious && log.Contains(response.Previous)) return FillProgress.Complete;
        if (response.KnowsPrevious && response.Previous.Index <= log.Base.Index) return FillProgress.Impossible;
        if (JoinPieces(log)) return FillProgress.Complete;

        // The entries before the gap had been superseded by the lost ones, so request everything back to the start of the log.
        if (_from >= _end.First.Index) _from = log.FirstIndex;
        return entries.Length > 0 ? FillProgress.Some : FillProgress.None;
    }

    /// <summary>
    /// Returns the entries to restore, in index order. If none is missing, it returns the log's own entry before the final piece, if there is one, so that the
    /// list is not empty.
    /// </summary>
    public List<Entry> GetEntriesToRestore(RaftLog log)
    {
        List<Entry> fills = _end.Range(_end.First.Index, _start - 1);
        if (fills.Count == 0 && _start - 1 >= log.FirstIndex) fills.Add(log[_start - 1]);
        return fills;
    }

    /// <summary>
    /// Finds the entries that precede the requested position, in this node's log or in a piece after a gap of its own. Returns false if this node knows nothing
    /// about them.
    /// </summary>
    /// <param name="request">The peer's request.</param>
    /// <param name="log">This node's log.</param>
    /// <param name="pieces">The readable runs of entries that are not part of this node's log.</param>
    /// <param name="bytesMax">The maximum total size of the entries, in bytes. A single larger entry is still returned.</param>
    /// <param name="entries">Receives the entries that were found, in index order.</param>
    /// <param name="previous">The position before those entries. Its term is 0 if it is not known.</param>
    public static bool TryCreateResponse(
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

    /// <summary>Extends the final piece backwards with entries from this node's other pieces.</summary>
    /// <returns>True if the final piece now joins the log.</returns>
    private bool JoinPieces(RaftLog log)
    {
        while (PieceBefore(_end.First, pieces) is { } piece)
        {
            for (long index = _end.First.Index - 1; index >= piece.First.Index; index--)
            {
                if (log.Contains(piece[index].Position)) return true;
                _end.Prepend(piece[index]);
            }
        }

        return log.Contains(Before(_end.First));
    }

    /// <summary>
    /// Returns the position before an entry, with that entry's term. Only one leader writes the entries of a term, so if any node has an entry at that
    /// position, it precedes the given entry.
    /// </summary>
    private static LogPosition Before(LogPosition entry) => new(entry.Term, entry.Index - 1);

    /// <summary>Returns a piece that contains the predecessor of the given entry, or null if there is none.</summary>
    private static LogPiece? PieceBefore(LogPosition entry, IReadOnlyList<LogPiece> pieces) =>
        pieces.FirstOrDefault(piece => (piece.Contains(entry) && piece.First.Index < entry.Index) || piece.Contains(Before(entry)));
}

/// <summary>How far a peer's response has advanced the repair of a gap.</summary>
internal enum FillProgress : byte
{
    /// <summary>The response supplied no missing entries.</summary>
    None,

    /// <summary>The response supplied some of the missing entries.</summary>
    Some,

    /// <summary>All missing entries are now known.</summary>
    Complete,

    /// <summary>The entries cannot be joined to the log, because they lead back to or before its base, which a snapshot covers.</summary>
    Impossible,
}
