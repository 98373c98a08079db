using DEngine.Core.Replication;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.Times;

/// <summary>Adds applied entries to the <see cref="Timeline"/>, and publishes it. Use it only on the event loop, except for <see cref="Query"/>.</summary>
internal sealed class TimelineRecorder
{
    /// <summary>All marks (the timeline's records of changes and date jumps) but the newest, or null if no entry has had a date yet.</summary>
    private TimeMarks? _closed;
    private TimeMark _newest;
    private Timeline? _published;
    private long _dateOffsetMs;
    private long _clockOffsetTicks;

    /// <summary>The timeline as of the last applied entry, or null if the cluster is below feature level 0.4.</summary>
    public Timeline? Current => _closed is null ? null
        : _published is { } same && same.Closed == _closed && same.Newest == _newest ? same
        : new Timeline(_closed, _newest);

    /// <summary>Records an applied entry that has a date.</summary>
    /// <param name="index">The index of the entry.</param>
    /// <param name="revision">The store's revision after the entry.</param>
    /// <param name="expectedMs">The date that the entry would have according to what was recorded before it.</param>
    /// <param name="dateMs">The entry's actual date.</param>
    public void OnApplied(long index, long revision, long expectedMs, long dateMs)
    {
        if (_closed is null) (_closed, _newest) = (TimeMarks.Empty, new TimeMark(index, revision, dateMs, dateMs, IsStep: true));
        else if (dateMs != expectedMs) Add(new TimeMark(index, revision, expectedMs, dateMs, IsStep: true));
        else if (revision == index) Add(new TimeMark(index, revision, dateMs, dateMs, IsStep: false));
    }

    public void Restore(Timeline? timeline) => (_closed, _newest) = (timeline?.Closed, timeline?.Newest ?? default);

    /// <summary>Publishes the timeline. It is called before the store publishes, so that every revision that a reader sees has a time.</summary>
    public void Publish(RecordedDate? date)
    {
        Volatile.Write(ref _dateOffsetMs, date?.OffsetMs ?? 0);
        if (Current is var current && current != _published) Volatile.Write(ref _published, current);
    }

    /// <summary>
    /// Sets the offset that lets readers compute the cluster's current date without trusting this node's wall clock. The log of an idle cluster does not
    /// contain that date.
    /// </summary>
    public void SetClock(TimeSpan clusterTime, TimeSpan now) => Volatile.Write(ref _clockOffsetTicks, (clusterTime - now).Ticks);

    /// <summary>Executes a <see cref="StoreQuery.RevisionAt"/> or <see cref="StoreQuery.TimeOf"/> query. Thread-safe.</summary>
    /// <param name="root">The store's newest published state.</param>
    /// <param name="query">The query.</param>
    /// <param name="now">The current time on the event loop's monotonic clock.</param>
    public StoreResponse Query(PublishedRoot root, StoreQuery query, TimeSpan now)
    {
        Timeline? timeline = Volatile.Read(ref _published);
        var response = new StoreResponse(StoreStatus.Ok, root.AppliedIndex, root.StoreRevision, root.Header.CompactRevision);
        if (query is StoreQuery.TimeOf { Revision: var revision })
            return revision > root.AppliedIndex
                ? response with { Status = StoreStatus.FutureRevision }
                : response with { Time = timeline?.TimeOf(revision) ?? new(TimeResultKind.Span) };
        if (timeline is null) return response with { Status = StoreStatus.UpgradeRequired };
        long nowMs = new RecordedDate(Volatile.Read(ref _dateOffsetMs)).DateMsAt(now + new TimeSpan(Volatile.Read(ref _clockOffsetTicks)));
        return response with { Time = new TimeSearch(timeline, nowMs).RevisionAt(((StoreQuery.RevisionAt)query).DateMs) };
    }

    private void Add(in TimeMark mark) =>
        (_closed, _newest) = _newest.CanJoin(mark, TimeMarks.SecondMs) ? (_closed, _newest.Join(mark)) : (_closed!.Add(_newest), mark);
}
