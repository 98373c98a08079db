using DEngine.Core.Nodes;
using DEngine.Core.Replication;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

/// <summary>
/// Publishes the cluster's time and date to threads other than the event loop. Both are stored as offsets from the node's clock, so they keep advancing between
/// passes.
/// </summary>
internal sealed class PublishedClock(MonotonicClock clock)
{
    private const long NoDate = long.MinValue;

    private long _timeOffsetTicks;
    private long _dateOffsetMs = NoDate;

    /// <summary>
    /// Returns the cluster's time, in whole milliseconds, and its date. Below feature level 0.4 the log has no date, so this machine's date is used instead.
    /// Thread-safe.
    /// </summary>
    public (TimeSpan Time, DateTimeOffset UtcNow) Read()
    {
        var time = TimeSpan.FromMilliseconds((Volatile.Read(ref _timeOffsetTicks) + clock.Now.Ticks) / TimeSpan.TicksPerMillisecond);
        long dateOffsetMs = Volatile.Read(ref _dateOffsetMs);
        return (time, dateOffsetMs == NoDate ? DateTimeOffset.UtcNow : DateTimeOffset.FromUnixTimeMilliseconds(new RecordedDate(dateOffsetMs).DateMsAt(time)));
    }

    /// <summary>Publishes the node's current offsets. Call it only on the event loop.</summary>
    public void Update(Node node, TimeSpan now)
    {
        (TimeSpan time, RecordedDate? date) = node.TimesAt(now);
        Volatile.Write(ref _timeOffsetTicks, (time - now).Ticks);
        Volatile.Write(ref _dateOffsetMs, date?.OffsetMs ?? NoDate);
    }
}
