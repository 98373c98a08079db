using DEngine.Configuration;
using DEngine.Server.Metrics;

namespace DEngine.Server.Http;

/// <summary>Every path and what answers it.</summary>
internal static class Routes
{
    /// <summary>On the node's own port.</summary>
    public static Dictionary<string, HttpRoute> Api(NodeHandle node, RequestLimits limits, ReadConsistencyOptions reads)
    {
        KeyValueApi keys = new(node, limits, reads);
        LeaseApi leases = new(node, limits);
        ClusterApi cluster = new(node, limits);
        MachinesApi machines = new(node, limits);
        bool IsCrowded() => node.Engine?.Metrics is { } numbers && numbers.ClientConnections >= numbers.ClientConnectionsMax / 2;
        Dictionary<string, HttpRoute> routes = Monitoring(node, cluster, IsCrowded);
        routes.Add("/put", Post(keys.PutAsync));
        routes.Add("/get", Get(keys.GetAsync));
        routes.Add("/delete", Post(keys.DeleteAsync));
        routes.Add("/cas", Post(keys.SwapAsync));
        routes.Add("/scan", Get(keys.ScanAsync));
        routes.Add("/txn", Post(keys.TransactAsync));
        routes.Add("/compact", Post(keys.CompactAsync));
        routes.Add("/watch", Get(new WatchApi(node, limits).WatchAsync));
        routes.Add("/lease", Get(leases.ShowAsync));
        routes.Add("/leases", Get(leases.ListAsync));
        routes.Add("/lease/grant", Post(leases.GrantAsync));
        routes.Add("/lease/keepalive", Post(leases.KeepAliveAsync));
        routes.Add("/lease/revoke", Post(leases.RevokeAsync));
        routes.Add("/cluster", Check(cluster.ClusterAsync, IsCrowded));
        routes.Add("/transfer", Order(cluster.TransferAsync));
        routes.Add("/snapshot", Get(new SnapshotApi(node).SnapshotAsync));
        routes.Add("/accept-loss", Order(cluster.AcceptLossAsync));
        routes.Add("/replace", Order(cluster.ReplaceAsync));
        routes.Add("/upgrade", Order(cluster.UpgradeAsync));
        routes.Add("/join", Order(cluster.JoinAsync));
        routes.Add("/promote", Order(cluster.PromoteAsync));
        routes.Add("/remove", Order(cluster.RemoveAsync));
        routes.Add("/machines", Get(machines.ListAsync));
        routes.Add("/machines/raise", Order(machines.RaiseAsync));
        routes.Add("/machines/skip", Order(machines.SkipAsync));
        routes.Add("/machines/adopt", Order(machines.AdoptAsync));
        routes.Add("/lock", Later("there are no locks over HTTP; use 'dengine lock', or a /txn that puts an absent key with a lease"));
        return routes;
    }

    /// <summary>On the port for metrics and health, when there is one: what shows state and changes none.</summary>
    public static Dictionary<string, HttpRoute> Monitoring(NodeHandle node, ClusterApi cluster, Func<bool> hangsUp) => new()
    {
        ["/metrics"] = Check(context => MetricsAsync(context, node), hangsUp),
        ["/healthz"] = Check(cluster.HealthAsync, hangsUp),
        ["/readyz"] = Check(cluster.ReadyAsync, hangsUp),
        ["/primary"] = Check(cluster.PrimaryAsync, hangsUp),
        ["/replica"] = Check(cluster.ReplicaAsync, hangsUp),
    };

    /// <summary>Health checks have a few places of their own, and leave them after one answer. Which place one has is not known here.</summary>
    private static HttpRoute Check(Func<HttpContext, Task> handler, Func<bool> hangsUp) => Get(context =>
    {
        if (hangsUp())
            context.Response.Headers.Connection = "close";
        return handler(context);
    });

    private static HttpRoute Get(Func<HttpContext, Task> handler) => new(HttpMethods.Get, handler);

    private static HttpRoute Post(Func<HttpContext, Task> handler) => new(HttpMethods.Post, handler);

    /// <summary>A feature of a later version: every method gets the reason.</summary>
    private static HttpRoute Later(string reason) => new(null, _ => throw new ApiException(ApiError.NotImplemented(reason)));

    /// <summary>An operator's order. What the engine refuses is well-formed, and conflicts with the state of the cluster.</summary>
    private static HttpRoute Order(Func<HttpContext, Task> handler) => Post(async context =>
    {
        try
        {
            await handler(context).ConfigureAwait(false);
        }
        catch (InvalidRequestException refused) when (refused.Code != ErrorCodes.UpgradeRequired)
        {
            throw new ApiException(ApiError.Conflict(refused.Message));
        }
    });

    private static async Task MetricsAsync(HttpContext context, NodeHandle node)
    {
        PrometheusText page = new();
        if (node.Engine is { } engine)
            await ClusterMetrics.WriteToAsync(page, engine, context.RequestAborted).ConfigureAwait(false);
        node.Metrics?.WriteTo(page);
        ProcessMetrics.WriteTo(page);
        await ApiResponse.WriteTextAsync(context, PrometheusText.ContentType, page.ToUtf8()).ConfigureAwait(false);
    }
}
