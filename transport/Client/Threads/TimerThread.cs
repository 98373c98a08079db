using DEngine.Platform;

namespace DEngine.Threads;

/// <summary>
/// A time provider whose timers fire on one dedicated thread, even if the thread pool is blocked. Their callbacks must not block or run application code. Its
/// timestamps and timers include the time for which the machine was suspended, so everything that limits a lease or a leadership uses it. Thread-safe.
/// </summary>
internal sealed class TimerThread : TimeProvider
{
    /// <summary>The system's waits do not count suspended time, so this is how late a timer can be after the machine resumes.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(250);

    private readonly Func<TimeSpan> _now;
    private readonly SortedSet<Timer> _timers = new(Comparer<Timer>.Create(static (one, other) => (one.Due, one.Number).CompareTo((other.Due, other.Number))));
    private long _lastNumber;

    /// <summary>Starts a thread that never ends. Only tests need an instance other than <see cref="Shared"/>.</summary>
    public TimerThread(Func<TimeSpan> now)
    {
        _now = now;
        DedicatedThread.Start("dengine-timers", Run);
    }

    public static TimerThread Shared { get; } = new(static () => BootClock.Now);

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => _now().Ticks;

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new Timer(this, Interlocked.Increment(ref _lastNumber), () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>Starts a one-shot timer that is never changed or stopped.</summary>
    public void Once(TimeSpan dueTime, TimerCallback callback, object? state) => _ = CreateTimer(callback, state, dueTime, Timeout.InfiniteTimeSpan);

    private void Run()
    {
        while (true) FireNext();
    }

    private void FireNext()
    {
        Timer? first;
        lock (_timers)
        {
            first = _timers.Min;
            TimeSpan left = first is null ? TimeSpan.MaxValue : first.Due - _now();
            if (left > TimeSpan.Zero)
            {
                Monitor.Wait(_timers, Timeouts.Milliseconds(first is null || left < WaitMax ? left : WaitMax));
                return;
            }

            first!.Change(first.Period > TimeSpan.Zero ? first.Period : Timeout.InfiniteTimeSpan, first.Period);
        }

        first.Fire();
    }

    private sealed class Timer(TimerThread thread, long number, Action fire) : ITimer
    {
        private bool _isDisposed;

        public TimeSpan Due { get; private set; }

        public TimeSpan Period { get; private set; }

        public long Number => number;

        public Action Fire => fire;

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (thread._timers)
            {
                thread._timers.Remove(this);
                if (_isDisposed || dueTime == Timeout.InfiniteTimeSpan) return !_isDisposed;
                (Due, Period) = (thread._now() + dueTime, period);
                thread._timers.Add(this);
                if (thread._timers.Min == this) Monitor.Pulse(thread._timers);
                return true;
            }
        }

        public void Dispose()
        {
            lock (thread._timers)
            {
                _isDisposed = true;
                thread._timers.Remove(this);
            }
        }

        public ValueTask DisposeAsync()
        {
            Dispose();
            return default;
        }
    }
}
