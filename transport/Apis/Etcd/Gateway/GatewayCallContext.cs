using Grpc.Core;

namespace DEngine.Etcd.Gateway;

/// <summary>Presents a request of the gateway to a service as a gRPC call.</summary>
internal sealed class GatewayCallContext : ServerCallContext
{
    /// <summary>Where <c>GetHttpContext</c> of Grpc.AspNetCore looks.</summary>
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

    /// <summary>Services read the headers of the <see cref="HttpContext"/>.</summary>
    protected override Metadata RequestHeadersCore => Metadata.Empty;

    protected override Metadata ResponseTrailersCore => field ??= [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => new(null, []);

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) => throw new NotSupportedException();

    /// <summary>The headers wait for the first answer, which decides the HTTP status.</summary>
    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}
