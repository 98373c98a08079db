using System.Net;
using DEngine.Configuration;
using DEngine.Configuration.Schema;
using DEngine.Engine;
using DEngine.Network;
using DEngine.Network.Tls;
using Microsoft.Extensions.Primitives;

namespace DEngine.Server.Http;

/// <summary>
/// Protects a node on loopback from DNS rebinding, in which a web page makes its own host name resolve to 127.0.0.1 and then reads the node as its own origin.
/// The browser still sends that name in the Host header. A TLS handshake fails for such a name, and browsers use HTTP/2 only with TLS.
/// </summary>
internal sealed class HostFilter
{
    private readonly StringSegment[] _allowed;

    private HostFilter(IEnumerable<string> allowed) => _allowed = [.. allowed.Select(static host => new StringSegment(host))];

    /// <summary>Returns the node's filter, or null if the node listens beyond loopback, where clients can use any name for it.</summary>
    public static HostFilter? Of(DEngineOptions options)
    {
        ListenPolicy policy = new(options);
        return policy.AllowsNetwork && !new NodeAddress(AddressType.HostOf(options.Cluster.ListenAddress)!, 1).IsLoopback
            ? null
            : new HostFilter(["localhost", "*.localhost", .. policy.OwnHosts, .. HostsType.HostsIn(options.Cluster.AllowedHosts)]);
    }

    /// <exception cref="ApiException">The request names a host that is not this node's.</exception>
    public void Check(HttpContext context)
    {
        HttpRequest request = context.Request;
        string header = request.Headers.Host.ToString();
        if (header.Length == 0 || IPEndPoint.TryParse(header, out _) || HostString.MatchesAny(header, _allowed)) return;
        if (context.Features.Get<TlsConnection>() is not null
            || HttpProtocol.IsHttp2(request.Protocol) || PlainHttp.IsProbe(request.Method, request.Path.Value)) return;
        if (context.Connection.LocalIpAddress is not { } local || !IPAddress.IsLoopback(local)) return;
        throw new ApiException(new ApiError(StatusCodes.Status421MisdirectedRequest, ErrorCodes.InvalidRequest,
            $"the host name {new HostString(header).Host} is not allowed, because a web page could use it to read a node on loopback; use localhost or an IP "
            + $"address, or add the name to {FieldPaths.AllowedHosts} (--host-whitelist when the node runs as etcd)"));
    }
}
