using HdrHistogram;

namespace DEngine.Bench.Cluster;

/// <summary>The result of a load run.</summary>
/// <param name="Latencies">The latencies of the successful requests.</param>
/// <param name="Failed">The number of failed requests.</param>
/// <param name="Duration">The duration of the measurement.</param>
/// <param name="Processor">The processor time of each observed process during the measurement.</param>
/// <param name="Error">Why one of the failed requests failed.</param>
internal sealed record LoadResult(LongHistogram Latencies, long Failed, TimeSpan Duration, IReadOnlyList<TimeSpan> Processor, string? Error)
{
    public double PerSecond => Latencies.TotalCount / Duration.TotalSeconds;
}
