namespace DEngine.Core.EventLoop;

/// <summary>How long a thread asks to sleep.</summary>
internal static class Waits
{
    /// <summary>Waits are in whole milliseconds: rounded up, or the last one would be spent spinning.</summary>
    public static TimeSpan Round(TimeSpan time, TimeSpan longest)
    {
        if (time <= TimeSpan.Zero) return TimeSpan.Zero;
        return time > longest ? longest : TimeSpan.FromMilliseconds(Math.Ceiling(time.TotalMilliseconds));
    }
}
