using DEngine.Configuration;
using DEngine.DependencyInjection;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine;

/// <summary>Provides extension methods that expose a node's health checks and metrics on the application's own web server.</summary>
public static class MonitoringEndpointExtensions
{
    /// <summary>
    /// Maps the read-only endpoints <c>/metrics</c>, <c>/healthz</c>, <c>/readyz</c>, <c>/primary</c> and <c>/replica</c>, which respond like those of the
    /// DEngine server. The node is reported as not ready as soon as the application begins to shut down.
    /// </summary>
    /// <param name="endpoints">The application, or a route group with a prefix.</param>
    /// <param name="engine">
    /// The node to monitor, or null to use the node that <c>AddDEngine</c> registers. If the application uses only <c>AddDEngineClient</c>, then
    /// <c>/readyz</c>, <c>/primary</c> and <c>/replica</c> report whether the cluster is available.
    /// </param>
    /// <returns>A builder that applies conventions, such as <c>RequireAuthorization</c>, to all five endpoints.</returns>
    /// <exception cref="InvalidOperationException">No engine was passed, and neither a node nor a client is registered.</exception>
    public static IEndpointConventionBuilder MapDEngineMonitoring(this IEndpointRouteBuilder endpoints, EmbeddedEngine? engine = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        NodeHandle node = new();
        IHostApplicationLifetime lifetime = endpoints.ServiceProvider.GetRequiredService<IHostApplicationLifetime>();
        if (engine is null && endpoints.ServiceProvider.GetService<EngineHost>() is null && endpoints.ServiceProvider.GetService<IKeyValueClient>() is not null)
            return Map(endpoints, new ClientMonitoring(ClientHealthCheck.For(endpoints.ServiceProvider), lifetime.ApplicationStopping).Handlers);
        if (engine is not null)
        {
            node.SetParts(engine.Parts);
        }
        else
        {
            EngineHost host = endpoints.ServiceProvider.GetService<EngineHost>()
                ?? throw new InvalidOperationException(
                    "MapDEngineMonitoring requires a DEngine node. Call AddDEngine on the service collection, or pass an EmbeddedEngine.");
            _ = lifetime.ApplicationStarted.Register(() => node.SetParts(host.Engine.Parts));
        }

        _ = lifetime.ApplicationStopping.Register(node.SetStopping);
        _ = lifetime.ApplicationStopped.Register(node.Dispose);

        // These routes read no body, so the limits do not matter.
        ClusterApi cluster = new(node, HttpRequestLimits.Of(new DEngineOptions()));
        return Map(endpoints, Routes.Monitoring(node, cluster, closesConnection: () => false).ToDictionary(route => route.Key, route => route.Value.Handler));
    }

    private static RouteGroupBuilder Map(IEndpointRouteBuilder endpoints, Dictionary<string, Func<HttpContext, Task>> handlers)
    {
        RouteGroupBuilder group = endpoints.MapGroup("");
        foreach ((string path, Func<HttpContext, Task> handler) in handlers)
            _ = group.MapMethods(path, [HttpMethods.Get, HttpMethods.Head], context => HttpErrorExtensions.WriteErrorsAsync(context, handler));
        return group;
    }
}
