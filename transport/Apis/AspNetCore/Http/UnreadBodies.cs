using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Server.Http;

/// <summary>
/// Bodies whose requests were answered before they had come. Many clients read no answer until they have sent everything, so such a body is read and thrown
/// away. That takes buffers, and Kestrel would do it for any number at once: here those that are too many get their answer and are closed (S3).
/// </summary>
internal sealed class UnreadBodies
{
    private readonly int _drainingMax;
    private readonly Func<object, Task> _onAnswer;
    private int _draining;

    public UnreadBodies(int drainingMax) => (_drainingMax, _onAnswer) = (drainingMax, context => OnAnswer((HttpContext)context));

    public void OnRequest(HttpContext context)
    {
        if (IsUnread(context))
            context.Response.OnStarting(_onAnswer, context);
    }

    public async Task AfterAnswerAsync(HttpContext context)
    {
        if (!IsUnread(context))
            return;
        await context.Response.CompleteAsync().ConfigureAwait(false);
        if (context.Items.ContainsKey(this) && await TryDrainAsync(context.Request).ConfigureAwait(false))
            return;

        // Unlike an abort, the end of the output lets the answer leave first. On HTTP/2 Kestrel ends the one stream.
        if (context.Features.Get<JsonRefusals>() is { } output)
            await output.CompleteAsync().ConfigureAwait(false);
    }

    /// <summary>Trailers, if only none, are there once the body has been read.</summary>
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
            // A body that is malformed, too long or too slow still gets its answer.
            if (e is ConnectionResetException or SocketException or OperationCanceledException)
                request.HttpContext.Abort();
            return false;
        }
    }

    /// <summary>Decided before the headers leave: a connection that is to be closed says so, and takes no further request.</summary>
    private Task OnAnswer(HttpContext context)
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
