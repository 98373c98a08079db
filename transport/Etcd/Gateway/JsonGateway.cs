using DEngine.Server.Http;

namespace DEngine.Etcd.Gateway;

/// <summary>etcd's services as JSON over HTTP/1.1.</summary>
internal sealed class JsonGateway(EtcdNode node, EtcdServices services)
{
    public EtcdNode Node => node;

    public EtcdServices Services => services;

    public Task ServeAsync(HttpContext context) => throw new ApiException(ApiError.NotImplemented($"{context.Request.Path.Value} of etcd's API is not served yet"));
}
