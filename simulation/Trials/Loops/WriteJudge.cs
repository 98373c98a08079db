using DEngine.Core.Persistence;
using DEngine.Protocol.Log;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Trials.Loops;

/// <summary>
/// What a log is given: each batch once, in order, and in as few writes as their limit allows. Only a drop and a truncation may overtake, and what is on disk
/// is always a log that the node has had (D9), behind a snapshot that it rests on (D7).
/// </summary>
internal sealed class WriteJudge(BatchDraw node, long bytesMax)
{
    private readonly List<SubmittedBatch> _open = [];
    private LogLink _tip = node.Start;
    private long _first = 1;
    private long _term;
    private long _droppedAhead;

    /// <summary>The oldest batch that is not on disk yet.</summary>
    public SubmittedBatch? Head => _open.Count > 0 ? _open[0] : null;

    public int Waiting => _open.Count;

    /// <summary>On disk or passed over, and not given back yet.</summary>
    public List<SubmittedBatch> Done { get; } = [];

    /// <summary>How far the waiting drops may go now: each as far as no batch before it changes the log.</summary>
    public long Reach => _open
        .Select((batch, at) => _open.Take(at).Select(earlier => earlier.Lowest).Append(batch.DropBefore ?? 0).Min())
        .DefaultIfEmpty().Max();

    /// <summary>A waiting drop could make room.</summary>
    public bool MayDrop => Reach > _first;

    public void OnSubmitted(SubmittedBatch batch) => _open.Add(batch);

    /// <summary>The last batch that undoes all before it, if its truncation spares a write or lets a drop go further. No recovery is passed over.</summary>
    public SubmittedBatch? FindCut()
    {
        SubmittedBatch? cut = _open
            .TakeWhile((batch, at) => batch.Fills == 0 && (at == 0 || _open[at - 1].Recovery is null))
            .Where((batch, at) => batch.TruncateFrom is { } from && _open.Take(at).All(earlier => earlier.Lowest >= from))
            .LastOrDefault();
        return cut is { IsCut: false } && (cut != Head || _open.Exists(batch => batch.DropBefore > cut.TruncateFrom)) ? cut : null;
    }

    /// <summary>The next write of the oldest batch has been taken.</summary>
    public void OnPart(PersistBatch write)
    {
        SubmittedBatch head = _open[0];
        int from = head.Written;
        int to = head.Written += head.Next(bytesMax).Count;
        bool ends = to == head.Entries.Length;
        bool cuts = head.Entries.Length == head.Fills ? ends : from <= head.Fills && head.Fills < to;
        bool recovers = head.Fills == 0 ? ends : from < head.Fills && head.Fills <= to;
        Require(write.Fills.Count + write.EntryCount == to - from, "has more entries than fit, or fewer");
        Require(write.HardState == (from == 0 ? head.HardState : null), "has the hard state in the wrong place");
        Require(write.DropBefore == (from == 0 ? head.DropBefore : null), "has the drop in the wrong place");
        Require((write.TruncateFrom, write.RestartsBehind) == (cuts ? (head.TruncateFrom, head.RestartsBehind) : default), "cuts in the wrong place");
        Require(write.Recovery == (recovers ? head.Recovery : null), "ends a recovery in the wrong place");
        Require(write.FilledThrough == (from < head.Fills ? head.FilledThrough : 0), "does not say where a filled log ends");
        Require(write.Committed == (ends ? head.Committed : 0), "does not say what is committed with the end of its batch, and only there");
        Apply(write);
        Require(_term == head.Term, "is of another term than the disk has");
        if (!ends) return;
        Require(_tip == head.After && _first >= head.First, "ends its batch, and the log is not the node's");
        Finish(1);
    }

    /// <summary>A drop has overtaken.</summary>
    public void OnDrop(PersistBatch write)
    {
        Require(write.DropBefore == Reach && write.HardState is null, "overtakes with something else than the furthest drop that may");
        Require(write.DropBefore > _droppedAhead, "repeats a drop");
        _droppedAhead = write.DropBefore!.Value;
        Apply(write);
    }

    /// <summary>A truncation has overtaken.</summary>
    public void OnCut(PersistBatch write)
    {
        SubmittedBatch? cut = FindCut();
        Require(cut is not null && (write.TruncateFrom, write.RestartsBehind) == (cut.TruncateFrom, cut.RestartsBehind), "cuts where that is of no use");
        int passed = _open.IndexOf(cut!);
        Require(write.DropBefore is null || _open.Take(passed).Any(batch => batch.DropBefore == write.DropBefore), "has a drop of no batch that it passes");
        Apply(write);
        Require(_term == cut!.Term, "cuts the log in another term than the node did");
        (cut.IsCut, cut.Written, _droppedAhead) = (true, 0, 0);
        Finish(passed);
    }

    private static void Require(bool holds, string otherwise)
    {
        if (!holds) throw new ViolationException($"LOG a write {otherwise}");
    }

    private void Finish(int batches)
    {
        Done.AddRange(_open.Take(batches));
        _open.RemoveRange(0, batches);
    }

    private void Apply(PersistBatch write)
    {
        if (write.DropBefore is { } before && before > _first)
        {
            bool isCovered = _tip.At(before - 1) is { } last && _open.Exists(batch => batch.DropBefore >= before && batch.Before.At(before - 1) == last);
            Require(isCovered, "leaves entries that do not follow the snapshot");
            _first = before;
        }

        _term = write.HardState?.Term ?? _term;
        foreach (Entry fill in write.Fills) Append(fill);
        if (write.Fills.Count > 0 && _tip == node.LastFill) _tip = node.Behind;
        if (write.RestartsBehind > 0)
        {
            (_tip, _first) = (node.SnapshotAt(write.RestartsBehind), write.RestartsBehind + 1);
        }
        else if (write.TruncateFrom is { } from)
        {
            Require(from >= _first && from <= _tip.Index + 1, "cuts outside of the log");
            _tip = _tip.At(from - 1)!;
        }

        foreach (ref readonly Entry entry in write.Entries) Append(entry);
    }

    private void Append(in Entry entry)
    {
        Require(node.LinkOf(entry).Previous == _tip && entry.Index >= _first, "has an entry that does not follow the log on disk");
        _tip = node.LinkOf(entry);
    }
}
