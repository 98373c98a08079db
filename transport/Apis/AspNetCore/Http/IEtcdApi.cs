using Microsoft.AspNetCore.Connections;

namespace DEngine.Server.Http;

/// <summary>The etcd API of a node. The DEngine.Etcd package implements it, so that this assembly does not depend on gRPC.</summary>
internal interface IEtcdApi : IAsyncDisposable
{
    /// <summary>Serves a non-gRPC request to one of etcd's paths, whatever its HTTP method.</summary>
    Task ServeGatewayAsync(HttpContext context);

    /// <summary>Serves a connection that begins with the HTTP/2 preface, until it closes.</summary>
    /// <param name="connection">The connection, from which no bytes have been consumed.</param>
    /// <param name="others">Serves the connection's requests that are not gRPC.</param>
    Task ServeHttp2Async(ConnectionContext connection, Http2Requests others);
}

/// <summary>Makes an <see cref="IEtcdApi"/> that costs nothing until it is used.</summary>
internal delegate IEtcdApi EtcdApiFactory(NodeHandle node, HttpRequestLimits limits, ILoggerFactory loggers);
