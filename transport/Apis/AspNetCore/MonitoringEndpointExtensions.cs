using DEngine.Configuration;
using DEngine.DependencyInjection;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace DEngine;

/// <summary>Puts a node's health checks and metrics into the application's own web server.</summary>
public static class MonitoringEndpointExtensions
{
    /// <summary>
    /// Maps <c>/metrics</c>, <c>/healthz</c>, <c>/readyz</c>, <c>/primary</c> and <c>/replica</c>, which answer as the server's do and change nothing. The node
    /// counts as not ready as soon as the application begins to stop.
    /// </summary>
    /// <param name="endpoints">The application, or a group with a prefix.</param>
    /// <param name="engine">The node; null: that of <c>AddDEngine</c>. With only <c>AddDEngineClient</c>, the last three paths tell whether the cluster serves.</param>
    /// <returns>For conventions on all five, such as <c>RequireAuthorization</c>.</returns>
    /// <exception cref="InvalidOperationException">There is neither an engine nor a client.</exception>
    public static IEndpointConventionBuilder MapDEngineMonitoring(this IEndpointRouteBuilder endpoints, EmbeddedEngine? engine = null)
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        NodeHandle node = new();
        IHostApplicationLifetime lifetime = endpoints.ServiceProvider.GetRequiredService<IHostApplicationLifetime>();
        if (engine is null && endpoints.ServiceProvider.GetService<EngineHost>() is null && endpoints.ServiceProvider.GetService<IKeyValueClient>() is not null)
            return Map(endpoints, new ClientMonitoring(ClientHealthCheck.For(endpoints.ServiceProvider), lifetime.ApplicationStopping).Handlers);
        if (engine is not null)
        {
            node.Set(engine.Parts);
        }
        else
        {
            EngineHost host = endpoints.ServiceProvider.GetService<EngineHost>()
                ?? throw new InvalidOperationException("MapDEngineMonitoring needs an engine: call AddDEngine on the application's services, or pass one.");
            _ = lifetime.ApplicationStarted.Register(() => node.Set(host.Engine.Parts));
        }

        _ = lifetime.ApplicationStopping.Register(node.SetStopping);
        _ = lifetime.ApplicationStopped.Register(node.Dispose);

        // These routes read no body, so the limits do not matter.
        ClusterApi cluster = new(node, RequestLimits.Of(new DEngineOptions()));
        return Map(endpoints, Routes.Monitoring(node, cluster, hangsUp: () => false).ToDictionary(route => route.Key, route => route.Value.Handler));
    }

    private static RouteGroupBuilder Map(IEndpointRouteBuilder endpoints, Dictionary<string, Func<HttpContext, Task>> handlers)
    {
        RouteGroupBuilder group = endpoints.MapGroup("");
        foreach ((string path, Func<HttpContext, Task> handler) in handlers)
            _ = group.MapMethods(path, [HttpMethods.Get, HttpMethods.Head], context => HttpErrorExtensions.AnswerErrorsAsync(context, handler));
        return group;
    }
}
