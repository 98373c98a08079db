using DEngine.Platform;

namespace DEngine.Threads;

/// <summary>A clock that never runs backward, ignores changes of the date, and keeps counting while the machine is suspended. It is thread-safe.</summary>
internal sealed class MonotonicClock
{
    private readonly TimeSpan _start = BootClock.Now;

    /// <summary>The time since this clock was created.</summary>
    public TimeSpan Now => BootClock.Now - _start;
}
