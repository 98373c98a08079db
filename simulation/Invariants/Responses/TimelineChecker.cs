using DEngine.Core.Replication;
using DEngine.Core.StateMachine.Times;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks the timeline, which maps wall-clock times to store revisions, against the date (wall-clock time) of every committed entry (L6). The revision
/// that it returns for a time must be the one that the store had then. The date can jump back, so a revision is required only for each whole second
/// that the date has passed exactly once. When the timeline rejects a time, the nearest times that it suggests must be ones that it can resolve. The
/// time that it gives for a change must be correct to the second. The nodes' own timelines are compared through their snapshots and digests.
/// </summary>
internal sealed class TimelineChecker
{
    private const int EntriesCheckedMax = 64;

    private readonly List<Dated> _entries = [];
    private RecordedDate? _date;
    private TimeSpan _time;

    /// <param name="entry">The next committed entry.</param>
    /// <param name="revision">The model's revision after it.</param>
    public void OnCommitted(in Entry entry, long revision)
    {
        if (entry.Stamp.Time > _time) _time = entry.Stamp.Time;
        long? reachedMs = _date?.DateMsAt(_time);
        _date = RecordedDate.FromEntry(entry) ?? _date;
        if (_date?.DateMsAt(_time) is { } dateMs) _entries.Add(new Dated(entry.Index, revision, reachedMs ?? dateMs, dateMs));
    }

    public void Check(Timeline? timeline)
    {
        if (timeline is null != (_entries.Count == 0))
            throw new ViolationException($"TIME {_entries.Count} entries have a date, but the timeline does not agree");
        if (timeline is null) return;
        var search = new TimeSearch(Timeline.Read(timeline.ToBytes())!, _entries[^1].DateMs);
        for (int i = _entries.Count - 1; i > 0; i -= 1 + (_entries.Count / EntriesCheckedMax))
        {
            Dated entry = _entries[i];
            long secondMs = entry.DateMs / 1000 * 1000;
            foreach (long dateMs in (ReadOnlySpan<long>)[secondMs, secondMs + 1000, entry.DateMs - 1, entry.DateMs, entry.ReachedMs + 1])
                CheckTime(search, dateMs);
            if (entry.Revision == entry.Index && timeline.TimeOf(entry.Index) is var span
                && (span.EarlierMs > entry.DateMs || span.LaterMs < entry.DateMs || span.LaterMs - span.EarlierMs >= 1000))
                throw new ViolationException($"TIME revision {entry.Index} was created at {entry.DateMs}, but the timeline says {span}");
        }
    }

    /// <summary>Asks a node when a revision was created and, if no clock has jumped, which revision the store had at the start of that second.</summary>
    public void CheckNode(Func<StoreQuery, StoreResponse> ask, long revision)
    {
        StoreResponse span = ask(new StoreQuery.TimeOf(revision));
        Dated? change = revision <= span.AppliedIndex ? _entries.Skip(1).FirstOrDefault(entry => entry.Index == revision && entry.Revision == revision) : null;
        if (span.Status == StoreStatus.FutureRevision != revision > span.AppliedIndex || span.Time?.EarlierMs > change?.DateMs
            || span.Time?.LaterMs < change?.DateMs)
            throw new ViolationException($"TIME revision {revision} is {change}, but a node at index {span.AppliedIndex} says {span.Status} {span.Time}");
        if (change is null || change.DateMs % 1000 == 0 || _entries.Exists(entry => entry.ReachedMs != entry.DateMs)) return;
        long secondMs = change.DateMs / 1000 * 1000;
        if (ask(new StoreQuery.RevisionAt(secondMs)).Time is var found && (found?.Kind == TimeResultKind.Exact ? found.Revision : null) != RevisionAt(secondMs))
            throw new ViolationException($"TIME at {secondMs} the store had revision {RevisionAt(secondMs)}, but a node says {found}");
    }

    private void CheckTime(TimeSearch search, long dateMs)
    {
        TimeResponse response = search.RevisionAt(dateMs);
        long? truth = RevisionAt(dateMs);
        if (response.Kind == TimeResultKind.Exact ? response.Revision != truth : truth is not null && dateMs % 1000 == 0)
            throw new ViolationException($"TIME at {dateMs} the store had revision {truth?.ToString() ?? "none or several"}, but the timeline says {response}");
        foreach (long nearestMs in (ReadOnlySpan<long>)[response.EarlierMs, response.LaterMs])
        {
            if (nearestMs != 0 && search.RevisionAt(nearestMs) is var nearest
                && (nearest.Kind != TimeResultKind.Exact || nearest.Revision != RevisionAt(nearestMs)))
                throw new ViolationException($"TIME the rejection of {dateMs} suggests {nearestMs}, for which the timeline says {nearest}");
        }
    }

    /// <summary>
    /// Computes the revision at a time by following the date from entry to entry, and noting the revision whenever the date passes through that time or jumps
    /// over it.
    /// </summary>
    /// <returns>The revision, or null if the time does not map to exactly one.</returns>
    private long? RevisionAt(long dateMs)
    {
        if (dateMs > _entries[^1].DateMs) return null;
        List<long> passed = [], steppedOver = [];
        for (int i = 0; i < _entries.Count; i++)
        {
            (Dated entry, Dated? next) = (_entries[i], i + 1 < _entries.Count ? _entries[i + 1] : null);
            bool endsRun = next is null || next.ReachedMs != next.DateMs;
            long untilMs = next?.ReachedMs ?? entry.DateMs;
            if (entry.DateMs <= dateMs && (dateMs < untilMs || (endsRun && dateMs == untilMs))) passed.Add(entry.Revision);
            if (dateMs > Math.Min(entry.ReachedMs, entry.DateMs) && dateMs < Math.Max(entry.ReachedMs, entry.DateMs)) steppedOver.Add(entry.Revision);
        }

        return (passed.Count > 0 ? passed : steppedOver) is [var only] ? only : null;
    }

    /// <param name="Index">The entry's index.</param>
    /// <param name="Revision">The store's revision after the entry.</param>
    /// <param name="ReachedMs">
    /// The date that had been reached just before the entry. It differs from the entry's date if the entry records a clock step.
    /// </param>
    /// <param name="DateMs">The entry's date.</param>
    private sealed record Dated(long Index, long Revision, long ReachedMs, long DateMs);
}
