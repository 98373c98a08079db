using System.Diagnostics;
using DEngine.Tracing;

namespace DEngine.Server.Http;

/// <summary>
/// Creates spans that continue a caller's trace. The ASP.NET Core host would do this, but Kestrel runs here without it. A span never includes the query string,
/// because that contains keys.
/// </summary>
internal static class HttpSpans
{
    /// <summary>Starts a span. An invalid <c>traceparent</c> is treated as absent, as W3C Trace Context requires.</summary>
    public static Activity? Start(HttpContext context, string name)
    {
        IHeaderDictionary headers = context.Request.Headers;
        _ = ActivityContext.TryParse(headers.TraceParent, headers.TraceState, isRemote: true, out ActivityContext caller);
        return EngineActivities.StartServing(name, caller);
    }

    /// <summary>
    /// Starts a span for a POST, or for a GET that is part of a caller's trace. Other GETs get none, because probes, scrapers and web pages poll with GET.
    /// </summary>
    public static Activity? StartRoute(HttpContext context, string route)
    {
        string method = HttpMethods.GetCanonicalizedValue(context.Request.Method);
        bool isWanted = HttpMethods.IsPost(method) || (HttpMethods.IsGet(method) && context.Request.Headers.TraceParent.Count > 0);
        return isWanted ? Start(context, $"{method} {route}")?.SetTag("http.request.method", method).SetTag("http.route", route) : null;
    }

    public static void End(Activity? span, int status) =>
        span?.SetTag("http.response.status_code", status)
            .SetStatus(status < StatusCodes.Status500InternalServerError ? ActivityStatusCode.Unset : ActivityStatusCode.Error);
}
