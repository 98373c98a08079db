namespace DEngine.Threads;

/// <summary>Finds out whether the pool runs anything, while a caller wants to know. One timer and one work item serve all callers.</summary>
internal sealed class PoolCheck : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly HashSet<PoolCheck> Waiting = [];
    private static readonly ITimer Timer = TimerThread.Shared.CreateTimer(static _ => Check(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    private static Task _probe = Task.CompletedTask;
    private static bool _isChecking;

    private readonly Action _onBlocked;

    private PoolCheck(Action onBlocked) => _onBlocked = onBlocked;

    /// <param name="onBlocked">Called on the timers' thread, each time that a work item has waited for an interval or longer.</param>
    /// <returns>Ends the calls.</returns>
    public static IDisposable WhenBlocked(Action onBlocked)
    {
        var check = new PoolCheck(onBlocked);
        lock (Waiting)
        {
            Waiting.Add(check);
            if (!_isChecking) _isChecking = Timer.Change(Interval, Timeout.InfiniteTimeSpan);
        }

        return check;
    }

    public void Dispose()
    {
        lock (Waiting) Waiting.Remove(this);
    }

    private static void Check()
    {
        PoolCheck[] told = [];
        lock (Waiting)
        {
            _isChecking = Waiting.Count > 0 && Timer.Change(Interval, Timeout.InfiniteTimeSpan);
            if (!_probe.IsCompleted) told = [.. Waiting];
            else if (_isChecking) _probe = Task.Run(static () => { });
        }

        foreach (PoolCheck check in told) check._onBlocked();
    }
}
