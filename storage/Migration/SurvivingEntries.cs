using DEngine.Protocol.Log;
using DEngine.Protocol.Primitives;

namespace DEngine.Storage.Migration;

/// <summary>
/// Finds the entries of an old log that follow its snapshot. A later record can replace an entry, so the log is read twice: the first pass determines which
/// runs (sequences of consecutively written entries) survive, and the second returns them. Memory use grows with the number of conflicts, not of entries.
/// </summary>
internal sealed class SurvivingEntries
{
    private readonly IOldLog _log;
    private readonly List<Run> _runs = [];
    private long _count;

    /// <exception cref="InvalidDataException">The log is corrupted.</exception>
    public SurvivingEntries(IOldLog log)
    {
        _log = log;
        End = log.Read(TrackChange);
        int start = Math.Max(0, _runs.Count - 1);
        while (start > 0 && !_runs[start].IsAfterGap && _runs[start - 1].Last + 1 == _runs[start].First) start--;
        _runs.RemoveRange(0, start);
    }

    public OldLogEnd End { get; }

    /// <summary>
    /// Passes the entries after the snapshot to a callback, in index order. A log that contradicts the snapshot yields none, because a crash occurred between
    /// the snapshot and the truncation.
    /// </summary>
    /// <exception cref="InvalidDataException">Entries between the snapshot and the log are missing.</exception>
    public void ReadAfter(LogPosition snapshot, Action<Entry> onEntry)
    {
        long first = Math.Max(End.DroppedBefore, _runs.Count == 0 ? 0 : _runs[0].First);

        // Only an entry that the snapshot also has proves that the run after a gap continues the snapshot.
        bool isUnproven = _runs is [{ IsAfterGap: true } run, ..] && run.First > Math.Max(snapshot.Index, End.DroppedBefore);
        if (isUnproven) throw new InvalidDataException($"the log has lost records before entry {first}, and no snapshot covers them yet");
        if (first > snapshot.Index + 1) throw new InvalidDataException($"entries {snapshot.Index + 1} to {first - 1} are in neither the log nor a snapshot");

        long ordinal = -1;
        int at = 0;
        bool contradicts = false;
        _log.Read(change =>
        {
            if (change.Entry is not { } entry) return;
            ordinal++;
            if (at < _runs.Count && ordinal >= _runs[at].NextOrdinal) at++;
            if (at == _runs.Count || ordinal < _runs[at].Ordinal || entry.Index < first) return;
            contradicts |= entry.Index == snapshot.Index && entry.Term != snapshot.Term;
            if (entry.Index > snapshot.Index && !contradicts) onEntry(entry);
        });
    }

    private void TrackChange(OldChange change)
    {
        while (_runs.Count > 0 && _runs[^1].First >= change.CutFrom) _runs.RemoveAt(_runs.Count - 1);
        if (_runs.Count > 0 && _runs[^1].Last >= change.CutFrom) _runs[^1] = _runs[^1] with { Last = change.CutFrom - 1 };
        if (change.Entry is not { Index: var index }) return;
        bool continues = !change.IsAfterGap && _runs is [.., var last] && last.NextOrdinal == _count && last.Last + 1 == index;
        if (continues) _runs[^1] = _runs[^1] with { Last = index };
        else _runs.Add(new Run(_count, index, index, change.IsAfterGap));
        _count++;
    }

    /// <summary>Entries First to Last, written one after the other. Ordinal is the number of entries that were written before them.</summary>
    private readonly record struct Run(long Ordinal, long First, long Last, bool IsAfterGap)
    {
        public long NextOrdinal => Ordinal + Last - First + 1;
    }
}
