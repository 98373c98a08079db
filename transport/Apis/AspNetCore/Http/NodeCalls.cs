using System.Runtime.CompilerServices;
using DEngine.Connection;
using DEngine.Engine;

namespace DEngine.Server.Http;

/// <summary>Sends a node's HTTP requests to other nodes. It connects as a peer does, with the node's own certificate if TLS is enabled.</summary>
internal static class NodeCalls
{
    private static readonly ConditionalWeakTable<ConnectionOptions, HttpClient> Clients = [];

    /// <summary>Returns the node's HTTP client, which has no timeout, and closes idle connections by itself.</summary>
    public static HttpClient Of(ClusterView view) => Clients.GetValue(view.Dialing, static dialing => new HttpClient(new SocketsHttpHandler
    {
        UseProxy = false,
        AllowAutoRedirect = false,
        MaxConnectionsPerServer = 4,
        ConnectCallback = (connection, cancellationToken) => TcpDialer.OpenStreamAsync(connection.DnsEndPoint, dialing, cancellationToken),
    })
    {
        Timeout = Timeout.InfiniteTimeSpan,
        MaxResponseContentBufferSize = 1 << 20,
    });
}
