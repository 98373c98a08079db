using System.Diagnostics;
using System.Net.Sockets;
using DEngine.Network.Access;
using DEngine.Server.Page;
using DEngine.Tracing;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Server.Http;

/// <summary>Dispatches a request to its handler, and converts any exception from the handler into a response.</summary>
internal sealed partial class HttpDispatcher(
    NodeHandle node, IReadOnlyDictionary<string, HttpRoute> routes, IEtcdApi? etcd, UnreadBodies unread, ILogger logger)
    : IHttpApplication<DefaultHttpContext>
{
    private readonly string _paths = string.Join(
        ' ', routes.Keys.Where(path => routes[path].Method is not null && !path.StartsWith("/ui/", StringComparison.Ordinal)).Order(StringComparer.Ordinal));

    public ConnectionDrain ConnectionDrain { get; } = new();

    public HostFilter? Hosts { get; init; }

    public HttpCounting Counting { get; } = new(node, routes.Keys);

    /// <summary>Returns the context for a request. A context is stored with its connection, and reused for the next request.</summary>
    public DefaultHttpContext CreateContext(IFeatureCollection contextFeatures)
    {
        contextFeatures.GetRequiredFeature<JsonRejectionWriter>().IsHandled = true;
        contextFeatures.Get<ConnectionAuthentication>()?.Use.BeginRequest();
        if (contextFeatures is not IHostContextContainer<DefaultHttpContext> connection)
            return new DefaultHttpContext(contextFeatures);
        if (connection.HostContext is { } used)
        {
            used.Initialize(contextFeatures);
            return used;
        }
        return connection.HostContext = new DefaultHttpContext(contextFeatures);
    }

    public void DisposeContext(DefaultHttpContext context, Exception? exception)
    {
        context.Features.GetRequiredFeature<JsonRejectionWriter>().IsHandled = false;
        context.Features.Get<ConnectionAuthentication>()?.Use.EndRequest();
        context.Uninitialize();
    }

    public async Task ProcessRequestAsync(DefaultHttpContext context)
    {
        RequestNotes notes = context.Features.GetRequiredFeature<RequestNotes>();
        notes.Begin(context);
        using Activity? span = EngineActivities.HasListeners ? StartSpan(context) : null;
        unread.OnRequest(context);
        ConnectionDrain.OnRequest(context);
        try
        {
            await HandleAsync(context).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ConnectionResetException or SocketException { SocketErrorCode: SocketError.TimedOut }
            || context.RequestAborted.IsCancellationRequested)
        {
            // The client is gone.
            Counting.End(notes, RouteOf(context.Request), HttpCounting.ClientLeft);
            context.Abort();
            return;
        }
        catch (Exception e)
        {
            ApiError error = ApiError.From(e);
            if (error.Status == StatusCodes.Status500InternalServerError)
                LogUnexpected(logger, e, context.Request.Path.Value);
            else if (error.Status == StatusCodes.Status400BadRequest)
                LogRefused(logger, context.Request.Path.Value, error.Status, error.Code); // The message may quote a value or a password.
            else if (error.Status != StatusCodes.Status404NotFound)
                LogRefused(logger, context.Request.Path.Value, error.Status, error.Message);
            if (context.Response.HasStarted)
            {
                notes.Outcome = HttpCounting.OutcomeOf(error);
                Counting.End(notes, RouteOf(context.Request), error.Status);
                context.Abort();
                return;
            }
            await ApiResponse.WriteErrorAsync(context, error).ConfigureAwait(false);
        }

        Counting.End(notes, RouteOf(context.Request), context.Response.StatusCode);
        HttpSpans.End(span, context.Response.StatusCode);
        await unread.AfterResponseAsync(context).ConfigureAwait(false);
    }

    /// <summary>Starts a span for a known route. An arbitrary path from a caller never becomes a span name.</summary>
    private Activity? StartSpan(HttpContext context) => RouteOf(context.Request) is not { } path ? null
        : routes.ContainsKey(path) ? HttpSpans.StartRoute(context, path)
        : path.StartsWith("/v3", StringComparison.Ordinal) ? HttpSpans.StartRoute(context, "/v3/*")
        : null;

    private Task HandleAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        Callers.DemandCertificate(context);
        Hosts?.Check(context);
        if (!IsEtcdPath(request.Path.Value)) Callers.DemandConnectionSlot(context, etcdAuthentication: null);

        // A browser lets any page send a simple POST without a CORS preflight.
        if (request.Headers.Origin.Count > 0 && HttpMethods.IsPost(request.Method) && !IsFromOwnPage(request))
            throw new ApiException(ApiError.InvalidRequest("POST requests from web pages are not allowed; omit the Origin header"));
        if (routes.TryGetValue(RouteOf(request) ?? "", out HttpRoute? route) && route.Allows(request.Method))
            return route.Handler(context);
        if (route is null && etcd is not null && IsEtcdPath(request.Path.Value))
            return etcd.ServeGatewayAsync(context);

        // The connection is closed, because it may occupy a slot that is reserved for health checks.
        context.Response.Headers.Connection = "close";
        if (route is null && request.Path == "/" && request.Headers.Accept.ToString().StartsWith("text/html", StringComparison.Ordinal))
        {
            context.Response.Redirect("ui");
            return Task.CompletedTask;
        }

        if (route is null && request.Path.StartsWithSegments("/v3", StringComparison.Ordinal))
            throw new ApiException(ApiError.NotImplemented(
                $"the etcd API is not enabled on this node; an application enables it with AddDEngineEtcdApi(); available paths: {_paths}"));
        if (route is null)
            return ApiResponse.WriteErrorAsync(context, ApiError.NotFound($"path {request.Path.Value} not found; available paths: {_paths}"));
        context.Response.Headers.Allow = route.Allowed;
        throw new ApiException(ApiError.MethodNotAllowed($"{request.Path.Value} requires the method {route.Method}, not {request.Method}"));
    }

    private static string? RouteOf(HttpRequest request) => ServiceApi.RouteOf(request) ?? request.Path.Value;

    /// <summary>
    /// Returns whether the request is a login or a query from the node's own web UI. A page from another origin needs CORS permission to send this header, and
    /// never gets it. Unlike a comparison with Host, this also works behind a proxy.
    /// </summary>
    private static bool IsFromOwnPage(HttpRequest request) => request.Path.Value is "/login" or QueryApi.Path && request.Headers.ContainsKey("DEngine-Page");

    /// <summary>Returns whether a path belongs to the etcd API, including /v3beta and /v3alpha.</summary>
    private static bool IsEtcdPath(string? path) => path is "/version" or "/health" or "/livez" or ['/', 'v', '3', ..];

    [LoggerMessage(Level = LogLevel.Debug, Message = "Request to {Path} failed with status {Status}: {Reason}")]
    private static partial void LogRefused(ILogger logger, string? path, int status, string reason);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Path} failed unexpectedly")]
    private static partial void LogUnexpected(ILogger logger, Exception exception, string? path);
}
