using DEngine.Server.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine;

/// <summary>Provides extension methods that convert a <see cref="DEngineException"/> to an HTTP response in your application's own API.</summary>
public static class HttpErrorExtensions
{
    /// <summary>Returns the HTTP status code that the DEngine server uses for an error (docs/reference/http.md).</summary>
    /// <remarks>
    /// Common codes are 400 or 413 for an invalid request, 429 for overload, 503 if no node could handle the request, 507 for a full disk, and 504 for an
    /// unknown outcome. A write that failed with 504 may have been applied, so a load balancer must not retry it. 401 and 403 refer to the DEngine client's
    /// credentials, which are usually not those of your application's user.
    /// </remarks>
    public static int ToHttpStatusCode(this DEngineException error)
    {
        ArgumentNullException.ThrowIfNull(error);
        return ApiError.From(error).Status;
    }

    /// <summary>
    /// Adds middleware that catches and logs a <see cref="DEngineException"/> thrown later in the pipeline. It responds with the exception's
    /// <see cref="ToHttpStatusCode">status code</see> and the JSON body <c>{"error","message"}</c>.
    /// </summary>
    /// <remarks>
    /// If the cluster rejects the application's own credentials or permissions, the status code is 500. Outside the Development environment, the message does
    /// not reveal the application's keys, users or addresses. The status code describes only the call that failed, not earlier writes in the same HTTP request.
    /// </remarks>
    public static IApplicationBuilder UseDEngineErrors(this IApplicationBuilder app)
    {
        ArgumentNullException.ThrowIfNull(app);
        var errors = new EndUserErrorMiddleware(
            app.ApplicationServices.GetRequiredService<ILoggerFactory>().CreateLogger("DEngine.Errors"),
            showsDetails: app.ApplicationServices.GetService<IHostEnvironment>()?.IsDevelopment() ?? false);
        return app.Use(next => context => errors.InvokeAsync(context, next));
    }

    /// <summary>
    /// Runs a handler, and writes the errors that it throws as detailed responses. Use it only for the node's own routes, whose callers are its operators.
    /// </summary>
    internal static async Task WriteErrorsAsync(HttpContext context, Func<HttpContext, Task> handler)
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
