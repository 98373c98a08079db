using System.Diagnostics;
using DEngine.Threads;

namespace DEngine;

/// <summary>Tells whether the thread pool runs its work. Views and registrations need the pool, so without it they could not even record an error. Any thread.</summary>
internal sealed class PoolPulse
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private Task _beat = Task.CompletedTask;
    private long _sentAt;

    private PoolPulse() => _ = TimerThread.Shared.CreateTimer(_ => SendBeat(), null, Interval, Interval);

    public static PoolPulse Shared { get; } = new();

    /// <summary>Whether a work item has been waiting for at least this long.</summary>
    public bool IsLateBy(TimeSpan time) => !Volatile.Read(ref _beat).IsCompleted && Stopwatch.GetElapsedTime(Volatile.Read(ref _sentAt)) >= time;

    private void SendBeat()
    {
        if (!_beat.IsCompleted) return;
        Volatile.Write(ref _sentAt, Stopwatch.GetTimestamp());
        Volatile.Write(ref _beat, Task.Run(static () => { }));
    }
}
