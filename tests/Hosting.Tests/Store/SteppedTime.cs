namespace DEngine.Hosting.Tests.Store;

/// <summary>A clock that only the test moves. Its timers fire once, on the thread that moves it.</summary>
internal sealed class SteppedTime : TimeProvider
{
    private readonly Dictionary<Alarm, long> _due = [];
    private long _ticks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public TimeSpan Now => TimeSpan.FromTicks(GetTimestamp());

    public override long GetTimestamp() => Volatile.Read(ref _ticks);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var alarm = new Alarm(this, () => callback(state));
        alarm.Change(dueTime, period);
        return alarm;
    }

    public bool HasTimerAt(TimeSpan instant)
    {
        lock (_due) return _due.ContainsValue(instant.Ticks);
    }

    public void MoveTo(TimeSpan instant)
    {
        Alarm[] ringing;
        lock (_due)
        {
            Volatile.Write(ref _ticks, instant.Ticks);
            ringing = [.. _due.Where(alarm => alarm.Value <= instant.Ticks).OrderBy(alarm => alarm.Value).Select(alarm => alarm.Key)];
            foreach (Alarm alarm in ringing) _due.Remove(alarm);
        }

        foreach (Alarm alarm in ringing) alarm.Ring();
    }

    /// <summary>Waits until a timer is set for the instant, and moves there.</summary>
    public async Task MoveToTimerAsync(TimeSpan instant)
    {
        await Engine.EngineCluster.UntilAsync(() => HasTimerAt(instant));
        MoveTo(instant);
    }

    private sealed class Alarm(SteppedTime time, Action ring) : ITimer
    {
        public void Ring() => ring();

        public bool Change(TimeSpan dueTime, TimeSpan period)
        {
            lock (time._due)
            {
                if (dueTime == Timeout.InfiniteTimeSpan) time._due.Remove(this);
                else time._due[this] = time._ticks + dueTime.Ticks;
            }

            return true;
        }

        public void Dispose() => Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);

        public ValueTask DisposeAsync()
        {
            Dispose();
            return ValueTask.CompletedTask;
        }
    }
}
