using HdrHistogram;

namespace DEngine.Bench.Cluster;

/// <summary>Histograms that record latencies in ticks, up to an hour, with a precision of 1%.</summary>
internal static class LatencyHistograms
{
    public static LongHistogram Create() => new(TimeSpan.TicksPerHour, numberOfSignificantValueDigits: 2);

    public static void Add(this LongHistogram latencies, TimeSpan latency) => latencies.RecordValue(latency.Ticks);

    /// <summary>Returns a latency percentile, or zero if no latencies were recorded.</summary>
    public static TimeSpan Percentile(this LongHistogram latencies, double percentile) =>
        latencies.TotalCount == 0 ? TimeSpan.Zero : TimeSpan.FromTicks(latencies.GetValueAtPercentile(percentile));
}
