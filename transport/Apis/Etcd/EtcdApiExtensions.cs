using DEngine.Etcd;
using DEngine.Server.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace DEngine;

/// <summary>
/// Provides extension methods that enable the etcd v3 API (docs/guides/etcd.md) on an embedded node, over gRPC and JSON on the node's own port. They also
/// enable the HTTP API of <see cref="HttpApiExtensions"/>.
/// </summary>
public static class EtcdApiExtensions
{
    /// <summary>
    /// Enables the etcd v3 API and the HTTP API on the embedded node that <c>AddDEngine</c> registers. Both are served on the node's own port, so the
    /// application does not need a web server.
    /// </summary>
    public static IServiceCollection AddDEngineEtcdApi(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.Replace(ServiceDescriptor.Singleton(
            provider => NodeHttp.Factory(EtcdApi.Create, provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None)));
    }

    /// <summary>
    /// Returns a copy of the engine services with the etcd v3 API and the HTTP API enabled. Pass the copy to <c>EmbeddedEngine.StartAsync</c>.
    /// </summary>
    public static EngineServices WithEtcdApi(this EngineServices services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services with { HttpApi = NodeHttp.Factory(EtcdApi.Create, CancellationToken.None) };
    }
}
