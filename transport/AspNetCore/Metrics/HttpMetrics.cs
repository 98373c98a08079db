using System.Diagnostics.Metrics;

namespace DEngine.Server.Metrics;

/// <summary>The requests that handlers have answered in this process. Any thread.</summary>
internal static class HttpMetrics
{
    private static readonly long[] ByStatus = new long[600];
    private static readonly Meter Meter = new($"{MetricsCollector.MeterName}.Http");
    private static long _ticks;

    static HttpMetrics()
    {
        _ = Meter.CreateObservableCounter("dengine_http_requests_total", Observe, null, "Requests answered over HTTP");
        _ = Meter.CreateObservableCounter("dengine_http_request_seconds_total", () => new TimeSpan(Interlocked.Read(ref _ticks)).TotalSeconds, "s", "Time that they took");
    }

    public static void Count(int status, TimeSpan duration)
    {
        Interlocked.Increment(ref ByStatus[status]);
        Interlocked.Add(ref _ticks, duration.Ticks);
    }

    private static IEnumerable<Measurement<long>> Observe() => ByStatus
        .Select((count, status) => new Measurement<long>(count, new KeyValuePair<string, object?>("status", status)))
        .Where(counted => counted.Value > 0);
}
