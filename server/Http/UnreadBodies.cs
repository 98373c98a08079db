using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Server.Http;

/// <summary>
/// Bodies whose requests were answered before they had come. Many clients read no answer until they have sent everything, so such a body is read and thrown
/// away. That takes buffers, and Kestrel would do it for any number at once: here those that are too many get their answer and are closed (S3).
/// </summary>
internal sealed class UnreadBodies
{
    private const int DrainingMax = 1024;

    private int _draining;

    public void BeforeAnswer(HttpContext context)
    {
        if (Volatile.Read(ref _draining) >= DrainingMax && IsUnread(context))
            context.Response.Headers.Connection = "close";
    }

    public async Task AfterAnswerAsync(HttpContext context)
    {
        if (!IsUnread(context))
            return;
        await context.Response.CompleteAsync().ConfigureAwait(false);

        // Unlike an abort, the end of the output lets the answer leave first.
        if (!await TryDrainAsync(context.Request).ConfigureAwait(false))
            await context.Features.GetRequiredFeature<JsonRefusals>().CompleteAsync().ConfigureAwait(false);
    }

    /// <summary>Trailers, if only none, are there once the body has been read.</summary>
    private static bool IsUnread(HttpContext context) =>
        context.Features.GetRequiredFeature<IHttpRequestBodyDetectionFeature>().CanHaveBody && !context.Request.CheckTrailersAvailable();

    private async Task<bool> TryDrainAsync(HttpRequest request)
    {
        try
        {
            if (Interlocked.Increment(ref _draining) > DrainingMax)
                return false;
            await request.Body.CopyToAsync(Stream.Null).ConfigureAwait(false);
            return true;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            // A body that is too long or too slow still gets its answer; otherwise the client is gone.
            if (e is not BadHttpRequestException)
                request.HttpContext.Abort();
            return false;
        }
        finally
        {
            Interlocked.Decrement(ref _draining);
        }
    }
}
