using System.Collections.Frozen;
using DEngine.Network.Access;
using DEngine.Network.Requests;

namespace DEngine.Server.Http;

/// <summary>
/// Reports the requests of the HTTP API and of the etcd gateway to the node's <see cref="RequestMeter"/>. Each route is counted as one method.
/// </summary>
internal sealed class HttpCounting(NodeHandle node, IEnumerable<string> routes)
{
    /// <summary>The status code that proxies log for a client that disconnected before its response.</summary>
    public const int ClientLeft = StatusCodes.Status499ClientClosedRequest;

    private static readonly RequestMethod Other = RequestMethod.Of(RequestFrontEnd.Http, RequestMethod.Other);
    private static readonly RequestMethod EtcdProbe = RequestMethod.Of(RequestFrontEnd.Gateway, "probe", MethodKind.Probe);

    private readonly FrozenDictionary<string, RequestMethod> _methods =
        routes.ToFrozenDictionary(route => route, route => RequestMethod.Of(RequestFrontEnd.Http, route, KindOf(route)), StringComparer.Ordinal);

    /// <param name="notes">What the handlers recorded about the request that has ended: its method, outcome, key and size.</param>
    /// <param name="route">The request's path, or the route that represents it.</param>
    /// <param name="status">The response's status code.</param>
    public void End(RequestNotes notes, string? route, int status)
    {
        RequestMethod method = notes.Method ?? _methods.GetValueOrDefault(route ?? "") ?? (KindOf(route ?? "") == MethodKind.Probe ? EtcdProbe : Other);
        notes.End(node, method, notes.Outcome ?? OutcomeOf(status), status);
    }

    /// <summary>Records a malformed request that Kestrel has rejected.</summary>
    public void OnMalformed(string origin, int status) =>
        node.Parts?.View.Metrics.Requests.Record(Other, OutcomeOf(status), TimeSpan.Zero, bytes: 0, new KnownSubject(Caller.From(origin)), status);

    /// <summary>Maps an error to an outcome. A missing key counts as success, because the other front ends do not treat it as an error.</summary>
    public static RequestOutcome OutcomeOf(ApiError error) =>
        error == ApiError.KeyNotFound() ? RequestOutcome.Ok : error.IsConfiguredQuota ? RequestOutcome.Quota : RequestOutcomes.OfCode(error.Code);

    private static RequestOutcome OutcomeOf(int status) => status switch
    {
        < StatusCodes.Status400BadRequest => RequestOutcome.Ok,
        ClientLeft => RequestOutcome.Cancelled,
        StatusCodes.Status413PayloadTooLarge or StatusCodes.Status414UriTooLong or StatusCodes.Status431RequestHeaderFieldsTooLarge => RequestOutcome.TooLarge,
        StatusCodes.Status503ServiceUnavailable => RequestOutcome.NotReady,
        StatusCodes.Status504GatewayTimeout => RequestOutcome.UnknownOutcome,
        _ => RequestOutcome.InvalidRequest,
    };

    private static MethodKind KindOf(string route) => route switch
    {
        "/watch" or "/ui/watch" => MethodKind.Waiting,
        "/metrics" or "/healthz" or "/readyz" or "/primary" or "/replica" or "/health" or "/livez" or "/version" or "/cluster" or TopApi.Path =>
            MethodKind.Probe,
        "/ui/keys" or "/ui/history" or "/ui/leases" or "/ui/locks" or "/ui/query" => MethodKind.Timed,
        ['/', 'u', 'i'] or ['/', 'u', 'i', '/', ..] => MethodKind.Probe,
        "/snapshot" or "/backup" or "/defrag" or "/transfer" or "/accept-loss" or "/replace" or "/upgrade" or "/join" or "/promote" or "/remove" =>
            MethodKind.Lengthy,
        ServiceApi.MessageRoute => MethodKind.Timed,
        _ => route.StartsWith("/machines/", StringComparison.Ordinal) ? MethodKind.Lengthy : MethodKind.Timed,
    };
}
