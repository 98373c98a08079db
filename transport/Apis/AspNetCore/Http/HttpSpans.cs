using System.Diagnostics;
using DEngine.Tracing;

namespace DEngine.Server.Http;

/// <summary>Continues a caller's trace. Kestrel runs here without the host that would do it. A span gets no query, for that holds keys.</summary>
internal static class HttpSpans
{
    /// <summary>A <c>traceparent</c> that cannot be read counts as none, as W3C Trace Context asks.</summary>
    public static Activity? Start(HttpContext context, string name)
    {
        IHeaderDictionary headers = context.Request.Headers;
        _ = ActivityContext.TryParse(headers.TraceParent, headers.TraceState, isRemote: true, out ActivityContext caller);
        return EngineActivities.StartServing(name, caller);
    }

    /// <summary>Probes, scrapes and pages poll by GET, so that gets a span only within a caller's trace.</summary>
    public static Activity? StartRoute(HttpContext context, string route)
    {
        string method = HttpMethods.GetCanonicalizedValue(context.Request.Method);
        bool isWanted = HttpMethods.IsPost(method) || (HttpMethods.IsGet(method) && context.Request.Headers.TraceParent.Count > 0);
        return isWanted ? Start(context, $"{method} {route}")?.SetTag("http.request.method", method).SetTag("http.route", route) : null;
    }

    public static void End(Activity? span, int status) =>
        span?.SetTag("http.response.status_code", status).SetStatus(status < StatusCodes.Status500InternalServerError ? ActivityStatusCode.Unset : ActivityStatusCode.Error);
}
