using DEngine.Core.Nodes;
using DEngine.Core.Replication;
using DEngine.Threads;

namespace DEngine.Runtime.EventLoop;

/// <summary>The cluster's time and date for threads beside the loop. They are offsets from the node's clock, so they go on between passes.</summary>
internal sealed class PublishedClock(MonotonicClock clock)
{
    private const long NoDate = long.MinValue;

    private long _timeOffsetTicks;
    private long _dateOffsetMs = NoDate;

    /// <summary>In whole milliseconds. Below feature level 0.4 the log has no date, and this machine's stands in for it. Any thread.</summary>
    public (TimeSpan Time, DateTimeOffset UtcNow) Read()
    {
        var time = TimeSpan.FromMilliseconds((Volatile.Read(ref _timeOffsetTicks) + clock.Now.Ticks) / TimeSpan.TicksPerMillisecond);
        long dateOffsetMs = Volatile.Read(ref _dateOffsetMs);
        return (time, dateOffsetMs == NoDate ? DateTimeOffset.UtcNow : DateTimeOffset.FromUnixTimeMilliseconds(new RecordedDate(dateOffsetMs).DateMsAt(time)));
    }

    /// <summary>Loop thread.</summary>
    public void Update(Node node, TimeSpan now)
    {
        (TimeSpan time, RecordedDate? date) = node.TimesAt(now);
        Volatile.Write(ref _timeOffsetTicks, (time - now).Ticks);
        Volatile.Write(ref _dateOffsetMs, date?.OffsetMs ?? NoDate);
    }
}
