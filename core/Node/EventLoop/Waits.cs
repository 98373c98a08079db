namespace DEngine.Core.EventLoop;

/// <summary>Computes how long a thread asks to sleep.</summary>
internal static class Waits
{
    /// <summary>
    /// Rounds a wait up to whole milliseconds, and limits it to <paramref name="longest"/>. Rounding down would make the thread spin for the last millisecond.
    /// </summary>
    public static TimeSpan Round(TimeSpan time, TimeSpan longest)
    {
        if (time <= TimeSpan.Zero) return TimeSpan.Zero;
        return time > longest ? longest : TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds));
    }
}
