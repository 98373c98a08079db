using DEngine.Server.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace DEngine;

/// <summary>
/// Provides extension methods that enable the HTTP API (docs/reference/http.md) on an embedded node, so that the <c>dengine</c> CLI and Prometheus can connect
/// to it.
/// </summary>
/// <remarks>
/// The API is served on the node's own port, with the same authentication as other client connections. Health checks and metrics are also served on
/// <c>monitoring.prometheus_port</c>, if it is enabled.
/// </remarks>
public static class HttpApiExtensions
{
    /// <summary>
    /// Enables the HTTP API on the embedded node that <c>AddDEngine</c> registers. The API is served on the node's own port, so the application does not need a
    /// web server.
    /// </summary>
    public static IServiceCollection AddDEngineHttpApi(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.TryAddSingleton(
            provider => NodeHttp.Factory(etcd: null, provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None));
        return services;
    }

    /// <summary>Returns a copy of the engine services with the HTTP API enabled. Pass the copy to <c>EmbeddedEngine.StartAsync</c>.</summary>
    public static EngineServices WithHttpApi(this EngineServices services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services with { HttpApi = services.HttpApi ?? NodeHttp.Factory(etcd: null, CancellationToken.None) };
    }
}
