using DEngine.Etcd;
using DEngine.Server.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace DEngine;

/// <summary>
/// Gives an embedded node etcd's v3 API (docs/guides/etcd.md), by gRPC and as JSON on the node's own port. The HTTP API of <see cref="HttpApiExtensions"/> comes with it.
/// </summary>
public static class EtcdApiExtensions
{
    /// <summary>Serves etcd's API at the engine of <c>AddDEngine</c>. The application needs no web server of its own.</summary>
    public static IServiceCollection AddDEngineEtcdApi(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services.Replace(ServiceDescriptor.Singleton(
            provider => NodeHttp.Factory(EtcdApi.Create, provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? CancellationToken.None)));
    }

    /// <summary>A copy of the services with which <c>EmbeddedEngine.StartAsync</c> serves etcd's API.</summary>
    public static EngineServices WithEtcdApi(this EngineServices services)
    {
        ArgumentNullException.ThrowIfNull(services);
        return services with { HttpApi = NodeHttp.Factory(EtcdApi.Create, CancellationToken.None) };
    }
}
