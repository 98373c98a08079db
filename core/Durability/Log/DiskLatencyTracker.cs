namespace DEngine.Core.Persistence;

/// <summary>
/// Distinguishes a slow disk from a hung one, by the duration of its recent writes. A leader whose disk hangs gives up leadership. If slow disks counted as
/// hung and all disks were slow, every successor would do the same.
/// </summary>
/// <param name="timeout">The longest election timeout. A disk that has been fast counts as hung after this time.</param>
internal sealed class DiskLatencyTracker(TimeSpan timeout)
{
    /// <summary>
    /// A write may take this many times as long as the longest recent one: once for itself, once for a write that it waits for, and once for variance.
    /// </summary>
    private const int WritesAllowed = 3;

    private const int TimeoutsAllowedMax = 10;
    private const int TimeoutsPerPeriod = 30;

    // The longest write of the current period and of the previous one. Only a write ends a period, so an idle node keeps its measurements.
    private TimeSpan _longest;
    private TimeSpan _longestBefore;
    private TimeSpan _periodEnd = TimeSpan.MinValue;

    /// <summary>
    /// How much longer than the timeout a write may take. With a timeout of 2 s, it is 0 after writes of 0.6 s, and 7 s after a write of 3 s.
    /// </summary>
    public TimeSpan Grace { get; private set; }

    public void OnWritten(TimeSpan took, TimeSpan now)
    {
        if (now >= _periodEnd) (_longestBefore, _longest, _periodEnd) = (_longest, TimeSpan.Zero, now + (timeout * TimeoutsPerPeriod));
        if (took > _longest) _longest = took;
        long allowed = Math.Max(_longest.Ticks, _longestBefore.Ticks) * WritesAllowed;
        Grace = new TimeSpan(Math.Clamp(allowed, timeout.Ticks, timeout.Ticks * TimeoutsAllowedMax)) - timeout;
    }
}
