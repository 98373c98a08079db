namespace DEngine.Core.Persistence;

/// <summary>
/// Tells a disk that is slow from one that hangs, by how long its writes have lately taken. A leader whose disk hangs hands over; if all disks are slow, every
/// successor would do the same.
/// </summary>
/// <param name="timeout">The longest election timeout. A disk that has been fast counts as hung after this time.</param>
internal sealed class DiskPace(TimeSpan timeout)
{
    /// <summary>A write may wait behind another one, and the third share is for variance.</summary>
    private const int WritesAllowed = 3;

    private const int TimeoutsAllowedMax = 10;
    private const int TimeoutsPerPeriod = 30;

    // The longest write of this period and of the one before. Only a write ends a period, so an idle node forgets nothing.
    private TimeSpan _longest;
    private TimeSpan _longestBefore;
    private TimeSpan _periodEnd = TimeSpan.MinValue;

    /// <summary>How much longer than the timeout a write may take. With a timeout of 2 s: nothing after writes of 0.6 s, and 7 s after one of 3 s.</summary>
    public TimeSpan Grace { get; private set; }

    public void OnWritten(TimeSpan took, TimeSpan now)
    {
        if (now >= _periodEnd) (_longestBefore, _longest, _periodEnd) = (_longest, TimeSpan.Zero, now + (timeout * TimeoutsPerPeriod));
        if (took > _longest) _longest = took;
        long allowed = Math.Max(_longest.Ticks, _longestBefore.Ticks) * WritesAllowed;
        Grace = new TimeSpan(Math.Clamp(allowed, timeout.Ticks, timeout.Ticks * TimeoutsAllowedMax)) - timeout;
    }
}
