namespace DEngine.Threads;

/// <summary>
/// Detects a blocked thread pool by measuring how long an empty work item waits there, and notifies the caller until it disposes of the probe. All
/// callers share one timer and one work item, which are idle while there is no caller. Callbacks run on the timer thread. Thread-safe.
/// </summary>
internal sealed class PoolProbe : IDisposable
{
    private static readonly TimeSpan IntervalMin = TimeSpan.FromMilliseconds(250), IntervalMax = TimeSpan.FromSeconds(1);
    private static readonly MonotonicClock Clock = new();
    private static readonly HashSet<PoolProbe> Probes = [];
    private static readonly ITimer Timer = TimerThread.Shared.CreateTimer(static _ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    private static Task _item = Task.CompletedTask;
    private static TimeSpan _waited, _checkedAt, _interval = TimeSpan.MaxValue;

    private readonly TimeSpan _threshold;
    private readonly bool _repeats;
    private readonly Action<TimeSpan>? _onLate;

    /// <summary>The last work item that waited longer than this probe's threshold.</summary>
    private volatile Task? _lateItem;

    private PoolProbe(TimeSpan threshold, bool repeats, Action<TimeSpan>? onLate)
    {
        (_threshold, _repeats, _onLate) = (threshold, repeats, onLate);
        lock (Probes)
        {
            Probes.Add(this);
            CheckWithin(threshold);
        }
    }

    /// <summary>Whether a work item has waited longer than the threshold, and is still waiting.</summary>
    public bool IsStalled => _lateItem is { IsCompleted: false };

    /// <summary>Creates a probe for a caller that can work without the thread pool. The callback runs four times a second while the pool is blocked.</summary>
    public static PoolProbe WhileBlocked(Action onBlocked) => new(IntervalMin, repeats: true, _ => onBlocked());

    /// <summary>Creates a probe for a caller that reports stalls. The callback runs once for each stall, with the time that work has waited.</summary>
    public static PoolProbe ForStalls(TimeSpan threshold, Action<TimeSpan>? onStall = null) => new(threshold, repeats: false, onStall);

    public void Dispose()
    {
        lock (Probes) Probes.Remove(this);
    }

    private static void CheckWithin(TimeSpan threshold)
    {
        TimeSpan interval = AtMostOneInterval(threshold);
        if (interval < _interval) Timer.Change(_interval = interval, Timeout.InfiniteTimeSpan);
    }

    private static TimeSpan AtMostOneInterval(TimeSpan time) => time < IntervalMax ? time : IntervalMax;

    private static void Check()
    {
        PoolProbe[] due;
        lock (Probes)
        {
            _interval = TimeSpan.MaxValue;
            if (Probes.Count == 0) return;

            // A late check counts as at most one interval, so that a pause of the whole process is not blamed on the thread pool.
            TimeSpan now = Clock.Now;
            (_item, _waited) = _item.IsCompleted ? (Task.Run(static () => { }), TimeSpan.Zero) : (_item, _waited + AtMostOneInterval(now - _checkedAt));
            _checkedAt = now;
            due = [.. Probes.Where(static probe => _waited >= probe._threshold && (probe._repeats || probe._lateItem != _item))];
            CheckWithin(Probes.Min(static probe => probe._threshold));
        }

        foreach (PoolProbe probe in due)
        {
            probe._lateItem = _item;
            probe._onLate?.Invoke(_waited);
        }
    }
}
