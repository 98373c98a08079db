namespace DEngine.Etcd.Gateway;

/// <summary>Serves etcd's version and health endpoints. <c>/readyz</c> is served by the node's own route, whose status has the same meaning.</summary>
internal static class GatewayHealth
{
    public static Func<HttpContext, EtcdNode, Task>? Find(string path) => path switch
    {
        "/version" => VersionAsync,
        "/health" => HealthAsync,
        "/livez" => LiveAsync,
        _ => null,
    };

    private static Task VersionAsync(HttpContext context, EtcdNode node) => GatewayResponses.SendAsync(context, StatusCodes.Status200OK, static json =>
    {
        json.WriteString("etcdserver"u8, EtcdNode.Version);
        json.WriteString("etcdcluster"u8, $"{Version.Parse(EtcdNode.Version).ToString(2)}.0");
    });

    /// <summary>Reports readiness. With <c>?serializable=true</c>, it reports only liveness, which needs no leader.</summary>
    private static async Task HealthAsync(HttpContext context, EtcdNode node)
    {
        string? reason =
            await FindProblemAsync(node, needsLeader: context.Request.Query["serializable"] != "true", context.RequestAborted).ConfigureAwait(false);
        await GatewayResponses.SendAsync(context, StatusOf(reason), json =>
        {
            json.WriteString("health"u8, reason is null ? "true" : "false");
            json.WriteString("reason"u8, reason ?? "");
        }).ConfigureAwait(false);
    }

    private static async Task LiveAsync(HttpContext context, EtcdNode node)
    {
        string? reason = await FindProblemAsync(node, needsLeader: false, context.RequestAborted).ConfigureAwait(false);
        context.Response.StatusCode = StatusOf(reason);
        context.Response.ContentType = "text/plain; charset=utf-8";
        string text = reason is not null ? $"[-]serializable_read failed: {reason}\n"
            : context.Request.Query.ContainsKey("verbose") ? "[+]serializable_read ok\nok\n"
            : "ok\n";
        if (!HttpMethods.IsHead(context.Request.Method)) await context.Response.WriteAsync(text, context.RequestAborted).ConfigureAwait(false);
    }

    private static int StatusOf(string? reason) => reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;

    /// <returns>The reason why the node is unhealthy, or null if it is healthy.</returns>
    private static async Task<string?> FindProblemAsync(EtcdNode node, bool needsLeader, CancellationToken cancellationToken)
    {
        if (node.Handle.Parts is not { } parts) return needsLeader ? node.Handle.Progress.Reason : null;
        if (needsLeader && node.Stopping.IsCancellationRequested) return "This node is stopping.";

        // As for /healthz, a node with an unresolved digest mismatch does not count as alive.
        return needsLeader || parts.View.Metrics.DoubtIndex > 0
            ? (await parts.Readiness.GetReadinessAsync(cancellationToken).ConfigureAwait(false)).Reason
            : null;
    }
}
