using DEngine.Configuration;
using DEngine.Server.Metrics;
using DEngine.Server.Page;

namespace DEngine.Server.Http;

/// <summary>Defines every path, who may access it, and its handler.</summary>
internal static class Routes
{
    /// <summary>Returns the routes of the node's own port.</summary>
    public static Dictionary<string, HttpRoute> Api(NodeHandle node, HttpRequestLimits limits, ReadConsistencyOptions reads)
    {
        KeyValueApi keys = new(node, limits, reads);
        LeaseApi leases = new(limits);
        RoleApi roles = new(limits);
        QuotaApi quotas = new(node, limits);
        ClusterApi cluster = new(node, limits);
        MachinesApi machines = new(node, limits);
        SnapshotApi snapshots = new(node, limits);
        InspectionApi inspection = new(node);
        ServiceApi services = new(node, limits);
        bool IsCrowded() => node.Parts?.View.Metrics is { } numbers && numbers.ClientConnections >= numbers.ClientConnectionsMax / 2;
        RouteTable routes = new(node);
        foreach ((string path, HttpRoute check) in Monitoring(node, cluster, IsCrowded))
            routes.ForAnyone(path, check);
        routes.ForAnyone("/login", Post(new LoginApi(node, limits).LoginAsync));
        routes.ForStore("/put", HttpMethods.Post, keys.PutAsync);
        routes.ForStore("/get", HttpMethods.Get, keys.GetAsync);
        routes.ForStore("/delete", HttpMethods.Post, keys.DeleteAsync);
        routes.ForStore("/cas", HttpMethods.Post, keys.SwapAsync);
        routes.ForStore("/scan", HttpMethods.Get, keys.ScanAsync);
        routes.ForStore("/txn", HttpMethods.Post, keys.TransactAsync);
        routes.ForStore("/compact", HttpMethods.Post, keys.CompactAsync);
        routes.ForStore("/revision", HttpMethods.Get, TimeApi.RevisionAtAsync);
        routes.ForStore("/times", HttpMethods.Get, TimeApi.TimesAsync);
        routes.ForStore("/watch", HttpMethods.Get, new WatchApi(node, limits).WatchAsync, mayWatch: true);
        routes.ForStore("/ui/watch", HttpMethods.Get, new WatchApi(node, limits) { WithValues = false }.WatchAsync, mayWatch: true);
        routes.ForStore("/lease", HttpMethods.Get, leases.ShowAsync);
        routes.ForStore("/leases", HttpMethods.Get, leases.ListAsync);
        routes.ForStore("/lease/grant", HttpMethods.Post, leases.GrantAsync);
        routes.ForStore("/lease/keepalive", HttpMethods.Post, leases.KeepAliveAsync);
        routes.ForStore("/lease/revoke", HttpMethods.Post, leases.RevokeAsync);
        routes.ForRoot("/leases/revoke", Post(context => leases.RevokeOwnedAsync(context, node.Require().Store)));
        routes.ForRoot("/quotas", Get(quotas.ListAsync));
        routes.ForRoot("/quota/set", Post(quotas.SetAsync));
        routes.ForRoot("/quota/delete", Post(quotas.DeleteAsync));
        routes.ForStore("/role/services", HttpMethods.Get, RoleApi.ShowAsync);
        routes.ForStore("/role/services/grant", HttpMethods.Post, roles.GrantAsync);
        routes.ForStore("/role/services/revoke", HttpMethods.Post, roles.RevokeAsync);
        routes.ForUsers("/cluster", HealthCheckRoute(cluster.ClusterAsync, IsCrowded));
        routes.ForRoot(TopApi.Path, HealthCheckRoute(new TopApi(node).TopAsync, IsCrowded), isAuthorizedAgainByLeader: false);
        routes.ForRoot("/defrag", Post(keys.DefragmentAsync), isAuthorizedAgainByLeader: false);
        routes.ForRoot("/transfer", AdminRoute(cluster.TransferAsync));
        routes.ForRoot("/snapshot", Get(snapshots.SnapshotAsync), isAuthorizedAgainByLeader: false);
        routes.ForRoot("/backup", AdminRoute(snapshots.BackUpAsync), isAuthorizedAgainByLeader: false);
        routes.ForRecoveryAdmin("/accept-loss", AdminRoute(cluster.AcceptLossAsync));
        routes.ForRoot("/replace", AdminRoute(cluster.ReplaceAsync));
        routes.ForRoot("/upgrade", AdminRoute(cluster.UpgradeAsync));
        routes.ForRoot("/join", AdminRoute(cluster.JoinAsync));
        routes.ForRoot("/promote", AdminRoute(cluster.PromoteAsync));
        routes.ForRoot("/remove", AdminRoute(cluster.RemoveAsync));
        routes.ForRoot("/machines", Get(machines.ListAsync));
        routes.ForUsers("/machines/show", Get(inspection.ShowAsync));
        routes.ForUsers("/machines/state", Get(inspection.StateAsync));
        routes.ForUsers("/machines/log", Get(inspection.LogAsync));
        routes.ForUsers("/machines/handlers", Get(inspection.HandlersAsync));
        routes.ForRoot("/machines/skip-event", AdminRoute(machines.SkipEventAsync));
        routes.ForRoot("/machines/remove-handler", AdminRoute(machines.RemoveHandlerAsync));
        routes.ForRoot("/machines/give-up", AdminRoute(machines.GiveUpAsync));
        routes.ForRoot("/machines/retry", AdminRoute(machines.RetryAsync));
        routes.ForRoot("/machines/drop", AdminRoute(machines.DropAsync));
        routes.ForRoot("/machines/raise", AdminRoute(machines.RaiseAsync));
        routes.ForRoot("/machines/skip", AdminRoute(machines.SkipAsync));
        routes.ForRoot("/machines/cancel", AdminRoute(machines.CancelAsync));
        routes.ForRoot("/machines/adopt", AdminRoute(machines.AdoptAsync));
        routes.ForUsers(ServiceApi.MessageRoute, Post(services.CallAsync));
        routes.ForUsers(ServiceApi.EventsRoute, Get(services.ReadEventsAsync));
        routes.ForAnyone(
            "/lock", NotImplemented("the HTTP API does not support locks; use 'dengine lock', or a /txn that puts a key with a lease if it is absent"));
        AddWebUi(routes, node, limits);
        return new(routes.Routes);
    }

    /// <summary>Returns the routes of the optional port for metrics and health checks. That port has no authentication, so its web UI shows no keys.</summary>
    public static Dictionary<string, HttpRoute> MonitoringPort(NodeHandle node, HttpRequestLimits limits)
    {
        Dictionary<string, HttpRoute> routes = Monitoring(node, new ClusterApi(node, limits), closesConnection: () => true);
        foreach (string path in WebUiFiles.Paths)
            routes.Add(path, HealthCheckRoute(WebUiFiles.ServeAsync, closesConnection: () => true));
        routes.Add("/ui/state", HealthCheckRoute(new StateApi(node, isMonitoringPort: true).StateAsync, closesConnection: () => true));
        return routes;
    }

    /// <summary>Returns the routes for metrics and health checks, for any port that serves them.</summary>
    public static Dictionary<string, HttpRoute> Monitoring(NodeHandle node, ClusterApi cluster, Func<bool> closesConnection) => new()
    {
        ["/metrics"] = HealthCheckRoute(context => MetricsAsync(context, node), closesConnection),
        ["/healthz"] = HealthCheckRoute(cluster.HealthAsync, closesConnection),
        ["/readyz"] = HealthCheckRoute(cluster.ReadyAsync, closesConnection),
        ["/primary"] = HealthCheckRoute(cluster.PrimaryAsync, closesConnection),
        ["/replica"] = HealthCheckRoute(cluster.ReplicaAsync, closesConnection),
    };

    private static void AddWebUi(RouteTable routes, NodeHandle node, HttpRequestLimits limits)
    {
        StateApi state = new(node, isMonitoringPort: false);
        BrowseApi browse = new(node, limits);
        foreach (string path in WebUiFiles.Paths)
            routes.ForAnyone(path, Get(WebUiFiles.ServeAsync));
        routes.ForAnyone(StateApi.MembersPath, Get(state.MembersAsync));
        routes.ForUsers("/ui/state", Get(state.StateAsync));
        routes.ForUsers("/ui/token", Get(new TokenApi(node).RenewAsync));
        routes.ForUsers("/ui/readable", Get(browse.ReadableAsync));
        routes.ForUsers("/ui/keys", Get(browse.KeysAsync));
        routes.ForUsers("/ui/history", Get(browse.HistoryAsync));
        routes.ForUsers("/ui/leases", Get(browse.LeasesAsync));
        routes.ForUsers("/ui/locks", Get(browse.LocksAsync));
        routes.ForUsers("/ui/services", Get(new ServicesApi(node).ListAsync));
        routes.ForUsers(ReplicasApi.Path, Get(new ReplicasApi(node).ShowAsync));
        routes.ForUsers(QueryApi.Path, Post(new QueryApi(node, limits).RunAsync));
    }

    /// <summary>
    /// Creates a health check route. Health checks have a few reserved connection slots, which they must release after one response. The slot that a connection
    /// holds is not known here, so <paramref name="closesConnection"/> decides whether to close it.
    /// </summary>
    private static HttpRoute HealthCheckRoute(Func<HttpContext, Task> handler, Func<bool> closesConnection) => Get(context =>
    {
        if (closesConnection())
            context.Response.Headers.Connection = "close";
        return handler(context);
    });

    private static HttpRoute Get(Func<HttpContext, Task> handler) => new(HttpMethods.Get, handler);

    private static HttpRoute Post(Func<HttpContext, Task> handler) => new(HttpMethods.Post, handler);

    /// <summary>Creates a route for a feature that is not implemented yet. It responds to every HTTP method with the reason.</summary>
    private static HttpRoute NotImplemented(string reason) => new(null, _ => throw new ApiException(ApiError.NotImplemented(reason)));

    /// <summary>
    /// Creates the route of an admin request. A request that the engine rejects is well-formed but conflicts with the cluster's state, so it is reported as a
    /// conflict.
    /// </summary>
    private static HttpRoute AdminRoute(Func<HttpContext, Task> handler) => Post(async context =>
    {
        try
        {
            await handler(context).ConfigureAwait(false);
        }
        catch (InvalidRequestException rejected) when (rejected.Code != ErrorCodes.UpgradeRequired)
        {
            throw new ApiException(ApiError.Conflict(rejected.Message));
        }
    });

    private static async Task MetricsAsync(HttpContext context, NodeHandle node)
    {
        PrometheusText page = new();
        if (node.Parts is { } parts)
        {
            await ClusterMetrics.WriteToAsync(page, parts.View, parts.Readiness, node.RoundTrips, context.RequestAborted).ConfigureAwait(false);
            RequestMetrics.WriteTo(page, parts.View.Metrics);
            QuotaMetrics.WriteTo(page, parts.Store);
            EtcdMetrics.WriteTo(page, parts.View.Metrics, node.RoundTrips);
        }

        node.Metrics?.WriteTo(page);
        ProcessMetrics.WriteTo(page);
        await ApiResponse.WriteTextAsync(context, PrometheusText.ContentType, page.ToUtf8()).ConfigureAwait(false);
    }
}
