using System.Diagnostics.Metrics;
using DEngine.Network.Requests;
using DEngine.Server.Http;

namespace DEngine.Server.Metrics;

/// <summary>Creates the meter <c>DEngine.Http</c>, which is a view of the <see cref="RequestMeter"/> by HTTP status code.</summary>
internal static class HttpMeter
{
    public static Meter Of(EngineMetrics node)
    {
        Meter meter = new($"{MetricsCollector.MeterName}.Http", null, node.Meter.Tags, scope: node);
        _ = meter.CreateObservableCounter("dengine_http_requests_total", () => CountsByStatus(node), null, "HTTP requests completed");
        _ = meter.CreateObservableCounter("dengine_http_request_seconds_total", () => CompletedRequests(node).Sum(series => series.Seconds), "s",
            "Total time spent handling HTTP requests");
        return meter;
    }

    private static IEnumerable<Measurement<long>> CountsByStatus(EngineMetrics node) =>
        from series in CompletedRequests(node)
        group series by series.Status into alike
        select new Measurement<long>(alike.Sum(series => series.Count), new KeyValuePair<string, object?>("status", alike.Key));

    private static IEnumerable<RequestSeries> CompletedRequests(EngineMetrics node) =>
        node.Requests.Series.Where(
            series => series.Method.FrontEnd is RequestFrontEnd.Http or RequestFrontEnd.Gateway && series.Status != HttpCounting.ClientLeft);
}
