using DEngine.Etcd.Gateway;
using DEngine.Etcd.Serving;
using DEngine.Server.Http;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Etcd;

/// <summary>The etcd API of one node. The gRPC server and the JSON gateway are each created on first use.</summary>
internal sealed class EtcdApi : IEtcdApi
{
    private readonly Lazy<JsonGateway> _gateway;
    private readonly Lazy<Task<GrpcServer>> _grpc;

    private EtcdApi(EtcdNode node)
    {
        Lazy<EtcdServices> services = new(() =>
        {
            ProtoFiles.Build();
            return new EtcdServices(node);
        });
        _gateway = new(() => new JsonGateway(node, services.Value));
        _grpc = new(() => Task.Run(() => new GrpcServer(node, services.Value)));
    }

    /// <inheritdoc cref="EtcdApiFactory"/>
    public static IEtcdApi Create(NodeHandle node, HttpRequestLimits limits, ILoggerFactory loggers) => new EtcdApi(new EtcdNode(node, limits, loggers));

    public Task ServeGatewayAsync(HttpContext context) => _gateway.Value.ServeAsync(context);

    public async Task ServeHttp2Async(ConnectionContext connection, Http2Requests others)
    {
        connection.Features.Set(others);
        await (await _grpc.Value.ConfigureAwait(false)).ServeAsync(connection).ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        if (_grpc.IsValueCreated) await (await _grpc.Value.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
    }
}
