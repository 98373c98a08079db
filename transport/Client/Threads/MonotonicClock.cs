using System.ComponentModel;
using System.Diagnostics;

namespace DEngine.Threads;

/// <summary>Time since it was made, never back, whatever the wall clock does. Any thread.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MonotonicClock
{
    private readonly long _start = Stopwatch.GetTimestamp();

    /// <summary>Time since this clock was made.</summary>
    public TimeSpan Now => Stopwatch.GetElapsedTime(_start);
}
