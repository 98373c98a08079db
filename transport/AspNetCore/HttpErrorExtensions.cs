using DEngine.Server.Http;
using Microsoft.AspNetCore.Builder;

namespace DEngine;

/// <summary>Answers a <see cref="DEngineException"/> in an application's own API as the server does (docs/http.md).</summary>
public static class HttpErrorExtensions
{
    /// <summary>
    /// The status for an error: 400 or 413 for a wrong request, 429 when overloaded, 503 when no node could take it, 507 for a full disk, and 504 for an unknown
    /// outcome. A write that got 504 may have happened, so a load balancer must not repeat it.
    /// </summary>
    public static int ToHttpStatusCode(this DEngineException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        return ApiError.From(error).Status;
    }

    /// <summary>
    /// Answers a <see cref="DEngineException"/> of a later handler with its <see cref="ToHttpStatusCode">status</see> and <c>{"error","message"}</c>. The
    /// message may name nodes and their addresses. The status tells of the call that failed, not of earlier writes of the same request.
    /// </summary>
    public static IApplicationBuilder UseDEngineErrors(this IApplicationBuilder app)
    {
        ArgumentNullException.ThrowIfNull(app);
        return app.Use(next => context => AnswerErrorsAsync(context, next.Invoke));
    }

    internal static async Task AnswerErrorsAsync(HttpContext context, Func<HttpContext, Task> handler)
    {
        try
        {
            await handler(context).ConfigureAwait(false);
        }
        catch (Exception error) when (error is DEngineException or ApiException && !context.Response.HasStarted)
        {
            await ApiResponse.WriteErrorAsync(context, ApiError.From(error)).ConfigureAwait(false);
        }
    }
}
