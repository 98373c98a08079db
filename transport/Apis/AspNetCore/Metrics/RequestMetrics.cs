using DEngine.Network.Requests;
using DEngine.Store;

namespace DEngine.Server.Metrics;

/// <summary>
/// Writes the views of the <see cref="RequestMeter"/> that exist only at <c>/metrics</c>: the durations, and the gRPC metrics that etcd's rules use. The gRPC
/// series have no <c>node_id</c>, as <see cref="EtcdMetrics"/> explains.
/// </summary>
internal static class RequestMetrics
{
    /// <summary>The names of the gRPC status codes, indexed by code, as gRPC for Go spells them.</summary>
    private static readonly string[] GrpcCodes =
    [
        "OK", "Canceled", "Unknown", "InvalidArgument", "DeadlineExceeded", "NotFound", "AlreadyExists", "PermissionDenied", "ResourceExhausted",
        "FailedPrecondition", "Aborted", "OutOfRange", "Unimplemented", "Internal", "Unavailable", "DataLoss", "Unauthenticated",
    ];

    public static void WriteTo(PrometheusText page, EngineMetrics node)
    {
        RequestSeries[] all = [.. node.Requests.Series];

        // A quota rejection is delayed on purpose, and would trigger the alerts for slow requests.
        RequestSeries[] timed = [.. all.Where(series => series.Method.Kind == MethodKind.Timed && series.Outcome != RequestOutcome.Quota)];
        page.WriteDurations("dengine_request_duration_seconds", "Time from request arrival to response, excluding requests that wait by design", Durations(
            timed,
            method => PrometheusText.Labels([new("node_id", node.NodeId), new("face", RequestSummary.NameOf(method.FrontEnd)), new("method", method.Name)])));

        RequestSeries[] grpc = [.. all.Where(series => series.Method.GrpcType is not null)];
        page.Write("grpc_server_started_total", "gRPC calls started; a unary call is counted when it completes", MetricKind.Counter,
        [
            .. Counts(grpc.Where(series => series.Method.GrpcType == "unary"), series => GrpcLabels(series.Method)),
            .. node.Requests.OpenedStreams.Select(streams => (GrpcLabels(streams.Key), (double)streams.Value)),
        ]);
        page.Write("grpc_server_handled_total", "gRPC calls completed", MetricKind.Counter,
            Counts(grpc, series => $"grpc_code=\"{GrpcCodes[series.Status]}\",{GrpcLabels(series.Method)}"));
        page.WriteDurations("grpc_server_handling_seconds", "Duration of gRPC calls, excluding calls that wait by design",
            Durations(timed.Intersect(grpc), GrpcLabels));
    }

    private static string GrpcLabels(RequestMethod method)
    {
        string[] names = method.Name.Split('/');
        return PrometheusText.Labels([new("grpc_service", names[0]), new("grpc_method", names[^1]), new("grpc_type", method.GrpcType)]);
    }

    private static (string, double)[] Counts(IEnumerable<RequestSeries> all, Func<RequestSeries, string> labelsOf) =>
        [.. all.GroupBy(labelsOf).Select(alike => (alike.Key, (double)alike.Sum(series => series.Count)))];

    private static (string, long[], double)[] Durations(IEnumerable<RequestSeries> all, Func<RequestMethod, string> labelsOf) =>
    [
        .. from series in all
           group series by series.Method into alike
           let buckets = Enumerable.Range(0, RequestSeries.SecondsBounds.Length + 1).Select(bucket => alike.Sum(series => series.CountIn(bucket)))
           select (labelsOf(alike.Key), buckets.ToArray(), alike.Sum(series => series.Seconds)),
    ];
}
