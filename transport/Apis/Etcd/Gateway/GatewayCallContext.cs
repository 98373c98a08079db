using Grpc.Core;

namespace DEngine.Etcd.Gateway;

/// <summary>Presents a request of the gateway to a service as a gRPC call.</summary>
internal sealed class GatewayCallContext : ServerCallContext
{
    /// <summary>The key under which <c>GetHttpContext</c> of Grpc.AspNetCore looks up the context.</summary>
    private const string HttpContextKey = "__HttpContext";

    private readonly HttpContext _http;

    public GatewayCallContext(HttpContext http, IMethod method, CancellationToken cancellationToken)
    {
        (_http, MethodCore, CancellationTokenCore) = (http, method.FullName, cancellationToken);
        UserState[HttpContextKey] = http;
    }

    protected override string MethodCore { get; }

    protected override CancellationToken CancellationTokenCore { get; }

    protected override string HostCore => _http.Request.Host.ToString();

    protected override string PeerCore => $"{_http.Connection.RemoteIpAddress}:{_http.Connection.RemotePort}";

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    /// <summary>Always empty, because services read the headers from the <see cref="HttpContext"/>.</summary>
    protected override Metadata RequestHeadersCore => Metadata.Empty;

    protected override Metadata ResponseTrailersCore => field ??= [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => new(null, []);

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) => throw new NotSupportedException();

    /// <summary>Does nothing. The headers are sent with the first response, which determines the HTTP status.</summary>
    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}
