using Microsoft.AspNetCore.Connections;

namespace DEngine.Server.Http;

/// <summary>etcd's API at a node. The package DEngine.Etcd implements it, so that this assembly needs no gRPC.</summary>
internal interface IEtcdApi : IAsyncDisposable
{
    /// <summary>Answers a request that is no gRPC to one of etcd's paths, whatever its method.</summary>
    Task ServeGatewayAsync(HttpContext context);

    /// <summary>Serves a connection that begins with the preface of HTTP/2, until it ends.</summary>
    /// <param name="connection">Nothing of it has been read.</param>
    /// <param name="others">Gets its requests that are no gRPC.</param>
    Task ServeHttp2Async(ConnectionContext connection, Http2Requests others);
}

/// <summary>Makes an <see cref="IEtcdApi"/> that costs nothing until it is used.</summary>
internal delegate IEtcdApi EtcdApiFactory(NodeHandle node, RequestLimits limits, ILoggerFactory loggers);
