using HdrHistogram;

namespace DEngine.Bench.Cluster;

/// <summary>What came of a load.</summary>
/// <param name="Latencies">Of the requests that succeeded.</param>
/// <param name="Failed">Requests that did not.</param>
/// <param name="Duration">How long was measured.</param>
/// <param name="Processor">Processor time of each observed process in that time.</param>
/// <param name="Error">Why one of the failed requests failed.</param>
internal sealed record LoadResult(LongHistogram Latencies, long Failed, TimeSpan Duration, IReadOnlyList<TimeSpan> Processor, string? Error)
{
    public double PerSecond => Latencies.TotalCount / Duration.TotalSeconds;
}
