using DEngine.DependencyInjection;
using DEngine.Server.Metrics;

namespace DEngine.Server.Http;

/// <summary>
/// Serves the paths of <see cref="Routes.Monitoring"/> for an application that has no node. Its instances are equivalent, so every ready instance accepts both
/// writes and reads.
/// </summary>
internal sealed class ClientMonitoring(ClientHealthCheck check, CancellationToken stopping)
{
    public Dictionary<string, Func<HttpContext, Task>> Handlers => new()
    {
        ["/metrics"] = MetricsAsync,
        ["/healthz"] = context => WriteStatusAsync(context, "alive"),
        ["/readyz"] = ReadyAsync,
        ["/primary"] = ReadyAsync,
        ["/replica"] = ReadyAsync,
    };

    private static Task MetricsAsync(HttpContext context)
    {
        PrometheusText page = new();
        ProcessMetrics.WriteTo(page);
        return ApiResponse.WriteTextAsync(context, PrometheusText.ContentType, page.ToUtf8());
    }

    private static Task WriteStatusAsync(HttpContext context, string status) =>
        ApiResponse.WriteAsync(context, status, static (json, status) => json.WriteString("status"u8, status));

    private async Task ReadyAsync(HttpContext context)
    {
        // The actual cause is withheld, because it names addresses and users, and these paths may be public.
        string? problem = stopping.IsCancellationRequested ? "this instance is stopping"
            : await check.FindProblemAsync(context.RequestAborted).ConfigureAwait(false) is null ? null
            : "the cluster is unavailable to this instance, or a leader service is hung; see the application's log for details";
        await (problem is null ? WriteStatusAsync(context, "ready") : ApiResponse.WriteErrorAsync(context, ApiError.NotReady(problem))).ConfigureAwait(false);
    }
}
