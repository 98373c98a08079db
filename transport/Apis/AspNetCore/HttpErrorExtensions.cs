using DEngine.Server.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine;

/// <summary>Turns a <see cref="DEngineException"/> into an answer of an application's own API.</summary>
public static class HttpErrorExtensions
{
    /// <summary>
    /// The server's status for an error (docs/reference/http.md): 400 or 413 for a wrong request, 429 when overloaded, 503 when no node could take it, 507 for a full disk,
    /// and 504 for an unknown outcome. A write that got 504 may have happened, so a load balancer must not repeat it. 401 and 403 are about the client's login,
    /// which is mostly not the visitor's.
    /// </summary>
    public static int ToHttpStatusCode(this DEngineException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        return ApiError.From(error).Status;
    }

    /// <summary>
    /// Logs a <see cref="DEngineException"/> of a later handler, and answers with its <see cref="ToHttpStatusCode">status</see> and <c>{"error","message"}</c>.
    /// A refusal of the application's own login is a 500. Outside Development the message names no key, user or address of the application. The status tells of
    /// the call that failed, not of earlier writes of the same request.
    /// </summary>
    public static IApplicationBuilder UseDEngineErrors(this IApplicationBuilder app)
    {
        ArgumentNullException.ThrowIfNull(app);
        var errors = new VisitorErrors(
            app.ApplicationServices.GetRequiredService<ILoggerFactory>().CreateLogger("DEngine.Errors"),
            showsDetails: app.ApplicationServices.GetService<IHostEnvironment>()?.IsDevelopment() ?? false);
        return app.Use(next => context => errors.InvokeAsync(context, next));
    }

    /// <summary>For the node's own routes, whose callers are its operators.</summary>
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
