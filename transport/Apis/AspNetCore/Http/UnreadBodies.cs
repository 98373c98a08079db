using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Server.Http;

/// <summary>
/// Drains the bodies of requests that got their response before the body had arrived. Many clients do not read a response until they have sent everything, so
/// such a body is read and discarded. That needs buffers, and Kestrel would do it for any number of requests at the same time. Here, requests beyond a limit
/// get their response, and their connections are closed (S3).
/// </summary>
internal sealed class UnreadBodies
{
    private readonly int _drainingMax;
    private readonly Func<object, Task> _onResponse;
    private int _draining;

    public UnreadBodies(int drainingMax) => (_drainingMax, _onResponse) = (drainingMax, context => OnResponse((HttpContext)context));

    public void OnRequest(HttpContext context)
    {
        if (IsUnread(context))
            context.Response.OnStarting(_onResponse, context);
    }

    public async Task AfterResponseAsync(HttpContext context)
    {
        if (!IsUnread(context))
            return;
        await context.Response.CompleteAsync().ConfigureAwait(false);
        if (context.Items.ContainsKey(this) && await TryDrainAsync(context.Request).ConfigureAwait(false))
            return;

        // Unlike an abort, completing the output lets the response be sent first. On HTTP/2, Kestrel ends only this stream.
        if (context.Features.Get<JsonRejectionWriter>() is { } output)
            await output.CompleteAsync().ConfigureAwait(false);
    }

    /// <summary>
    /// Returns whether a request has a body that has not been read to its end. Trailers become available, even if there are none, once the body has been read.
    /// </summary>
    private static bool IsUnread(HttpContext context) =>
        context.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody && !context.Request.CheckTrailersAvailable();

    private static async Task<bool> TryDrainAsync(HttpRequest request)
    {
        try
        {
            await request.Body.CopyToAsync(Stream.Null).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            // A request whose body is malformed, too long or too slow still gets its response.
            if (e is ConnectionResetException or SocketException or OperationCanceledException)
                request.HttpContext.Abort();
            return false;
        }
    }

    /// <summary>
    /// Decides whether to drain the body, before the headers are sent. A connection that will be closed announces that, and so receives no further request.
    /// </summary>
    private Task OnResponse(HttpContext context)
    {
        if (!IsUnread(context))
            return Task.CompletedTask;
        context.Response.OnCompleted(() => Task.FromResult(Interlocked.Decrement(ref _draining)));
        if (Interlocked.Increment(ref _draining) <= _drainingMax)
            context.Items[this] = null;
        else
            context.Response.Headers.Connection = "close";
        return Task.CompletedTask;
    }
}
