using DEngine.Protocol.KeyValue;

namespace DEngine.Core.StateMachine.Times;

/// <summary>
/// Finds the revision that the store had at a date: after every change up to that date, and before any later change (L6). The timeline consists of marks,
/// each of which records the dates of some changes, or a step (a jump of the cluster's date). The steps divide the timeline into runs, which are periods in
/// which the date only increases. A date can have a result if exactly one run covers it. A date that no run covers has a result if exactly one step skipped
/// over it, as happens in a period without a leader, during which nothing changed.
/// </summary>
internal sealed class TimeSearch
{
    /// <summary>Limits the search for the nearest date with an exact result, in case the clock has stepped back and forth many times.</summary>
    private const int ObstaclesMax = 64;

    private readonly Timeline _timeline;
    private readonly long _nowMs;
    private readonly List<Run> _runs = [];

    /// <param name="timeline">A timeline that includes every change that was committed when the query was made.</param>
    /// <param name="nowMs">The cluster's current date.</param>
    public TimeSearch(Timeline timeline, long nowMs)
    {
        (_timeline, _nowMs) = (timeline, Math.Max(nowMs, timeline.Newest.LastMs));
        (int start, long fromMs, int position) = (0, timeline[0].IsStep ? timeline[0].LastMs : timeline[0].FirstMs, 0);
        foreach (TimeMark mark in timeline.Marks)
        {
            if (mark.IsStep && position > 0)
            {
                _runs.Add(new Run(start, position, fromMs, mark.FirstMs));
                (start, fromMs) = (position, mark.LastMs);
            }

            position++;
        }

        _runs.Add(new Run(start, position, fromMs, _nowMs));
    }

    public TimeResponse RevisionAt(long dateMs)
    {
        TimeResponse found = Lookup(dateMs);
        return found.Kind == TimeResultKind.Exact ? found
            : found with
            {
                EarlierMs = Nearest(found, static rejection => rejection.EarlierMs),
                LaterMs =
                Nearest(found, static rejection => rejection.LaterMs)
            };
    }

    private long Nearest(TimeResponse rejection, Func<TimeResponse, long> beyond)
    {
        for (int obstacles = 0; obstacles < ObstaclesMax && beyond(rejection) is not 0 and var dateMs; obstacles++)
        {
            rejection = Lookup(dateMs);
            if (rejection.Kind == TimeResultKind.Exact) return dateMs;
        }

        return 0;
    }

    /// <summary>
    /// Looks up one date. If there is no exact result, the result contains the dates on both sides of the interval that cannot be resolved. Those dates may
    /// not have exact results either.
    /// </summary>
    private TimeResponse Lookup(long dateMs)
    {
        if (dateMs > _nowMs) return new(TimeResultKind.Future, EarlierMs: _nowMs);
        return _runs.FindAll(run => run.FromMs <= dateMs && dateMs <= run.ToMs) switch
        {
            [] => LookupBetweenRuns(dateMs),
            [var run] => LookupIn(run, dateMs),
            [var first, var second, ..] =>
                new(TimeResultKind.Ambiguous, EarlierMs: Math.Max(first.FromMs, second.FromMs) - 1, LaterMs: Math.Min(first.ToMs, second.ToMs) + 1),
        };
    }

    private TimeResponse LookupIn(Run run, long dateMs)
    {
        TimeMark mark = _timeline[_timeline.LastWhere(run.Start + 1, run.End, mark => mark.FirstMs <= dateMs)];
        return mark.LastMs <= dateMs
            ? new(TimeResultKind.Exact, mark.Revision)
            : new(TimeResultKind.Inexact, EarlierMs: mark.FirstMs - 1, LaterMs: mark.LastMs);
    }

    private TimeResponse LookupBetweenRuns(long dateMs)
    {
        // No run covers this date, so a step skipped over it wherever two consecutive runs are on different sides of it.
        int[] steps = [.. Enumerable.Range(1, _runs.Count - 1).Where(i => (_runs[i - 1].ToMs < dateMs) != (_runs[i].ToMs < dateMs))];
        if (steps is [var only] && _runs[only].FromMs > dateMs) return new(TimeResultKind.Exact, _timeline[_runs[only].Start].Revision);
        return new(
            TimeResultKind.NoDate,
            EarlierMs: _runs.Select(static run => run.ToMs).Where(toMs => toMs < dateMs).DefaultIfEmpty().Max(),
            LaterMs: _runs.Select(static run => run.FromMs).Where(fromMs => fromMs > dateMs).DefaultIfEmpty().Min());
    }

    /// <summary>
    /// The marks from <paramref name="Start"/> up to but excluding <paramref name="End"/>. They cover the range between the two dates, inclusive.
    /// </summary>
    private readonly record struct Run(int Start, int End, long FromMs, long ToMs);
}
