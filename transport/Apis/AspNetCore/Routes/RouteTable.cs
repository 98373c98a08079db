using DEngine.Network.Access;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>
/// Collects routes. Each is added with the access level that its caller needs while authentication is enabled, which is checked before the body is read.
/// </summary>
internal sealed class RouteTable(NodeHandle node)
{
    private readonly Dictionary<string, HttpRoute> _routes = [];

    public IReadOnlyDictionary<string, HttpRoute> Routes => _routes;

    public void ForAnyone(string path, HttpRoute route) => _routes.Add(path, route);

    public void ForUsers(string path, HttpRoute route) =>
        Add(path, route, context => node.Require().Authentication.Access.DemandAuthenticationAsync(Callers.Of(context), path, context.RequestAborted));

    /// <param name="path">The route's path.</param>
    /// <param name="route">The route, whose handler passes <see cref="Callers.AdministratorOf"/> on to the engine.</param>
    /// <param name="isAuthorizedAgainByLeader">See <see cref="Administrator"/>.</param>
    public void ForRoot(string path, HttpRoute route, bool isAuthorizedAgainByLeader = true) =>
        Add(path, route, context => Callers.DemandRootAsync(context, node.Require().Authentication, path, isAuthorizedAgainByLeader, context.RequestAborted));

    /// <inheritdoc cref="Callers.DemandRecoveryAdminAsync"/>
    public void ForRecoveryAdmin(string path, HttpRoute route) =>
        Add(path, route, context => Callers.DemandRecoveryAdminAsync(context, node.Require().Authentication, node.Require().View, path));

    /// <summary>Adds a route whose handler gets a store client that acts as the caller, and checks each call against the caller's permissions.</summary>
    public void ForStore(string path, string method, Func<HttpContext, IKeyValueClient, Task> handler, bool mayWatch = false)
    {
        _routes.Add(path, new HttpRoute(method, context =>
        {
            (NodeStore store, Caller caller) = (node.Require().Store, Callers.Of(context));
            return store.Service.Access.IsEnabled ? CheckedAsync(context, store, caller) : handler(context, ClientOf(context, store, caller));
        }));

        async Task CheckedAsync(HttpContext context, NodeStore store, Caller caller)
        {
            await store.Service.Access.DemandAuthenticationAsync(caller, path, context.RequestAborted).ConfigureAwait(false);
            await handler(context, ClientOf(context, store, caller)).ConfigureAwait(false);
        }

        IKeyValueClient ClientOf(HttpContext context, NodeStore store, Caller caller) =>
            store.ClientFor(caller, connection: mayWatch ? context.Connection.Id : null);
    }

    private void Add(string path, HttpRoute route, Func<HttpContext, Task> check) => _routes.Add(path, new HttpRoute(route.Method, async context =>
    {
        await check(context).ConfigureAwait(false);
        await route.Handler(context).ConfigureAwait(false);
    }));
}
