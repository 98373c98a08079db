using DEngine.Server.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace DEngine;

/// <summary>
/// Gives an embedded node the HTTP API of the server (docs/reference/http.md), so that the <c>dengine</c> command line and Prometheus reach it. The API is served on the
/// node's own port, and health and metrics also on <c>monitoring.prometheus_port</c> if that is enabled. It checks logins as the port itself does.
/// </summary>
public static class HttpApiExtensions
{
    /// <summary>Serves the HTTP API at the engine of <c>AddDEngine</c>. The application needs no web server of its own.</summary>
    public static IServiceCollection AddDEngineHttpApi(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(
            provider => NodeHttp.Factory(etcd: null, provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None));
        return services;
    }

    /// <summary>A copy of the services with which <c>EmbeddedEngine.StartAsync</c> serves the HTTP API.</summary>
    public static EngineServices WithHttpApi(this EngineServices services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services with { HttpApi = services.HttpApi ?? NodeHttp.Factory(etcd: null, CancellationToken.None) };
    }
}
