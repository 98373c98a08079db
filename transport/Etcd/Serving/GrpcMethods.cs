using System.Collections.Frozen;
using Grpc.AspNetCore.Server;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;

namespace DEngine.Etcd.Serving;

/// <summary>The handler of each gRPC method by its path, as Grpc.AspNetCore builds it.</summary>
internal sealed class GrpcMethods : IEndpointRouteBuilder, IServiceMethodProvider<EtcdServices>, IGrpcServiceActivator<EtcdServices>, IDisposable
{
    private readonly EtcdNode _node;
    private readonly EtcdServices _services;
    private readonly ServiceProvider _provider;
    private readonly FrozenDictionary<string, RequestDelegate> _handlers;

    public GrpcMethods(EtcdNode node, EtcdServices services)
    {
        (_node, _services) = (node, services);
        ServiceCollection parts = [];

        // The library would log every refusal. EtcdErrors logs what is unexpected.
        parts.AddSingleton<ILoggerFactory>(Microsoft.Extensions.Logging.Abstractions.NullLoggerFactory.Instance).AddLogging();
        parts.AddSingleton<IServiceMethodProvider<EtcdServices>>(this).AddSingleton<IGrpcServiceActivator<EtcdServices>>(this);
        parts.AddGrpc(options => options.IgnoreUnknownServices = true);
        _provider = parts.BuildServiceProvider();
        this.MapGrpcService<EtcdServices>();
        _handlers = DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()
            .ToFrozenDictionary(endpoint => endpoint.RoutePattern.RawText!, endpoint => endpoint.RequestDelegate!, StringComparer.Ordinal);
    }

    public IServiceProvider ServiceProvider => _provider;

    public ICollection<EndpointDataSource> DataSources { get; } = [];

    public RequestDelegate? Find(string? path) => _handlers.GetValueOrDefault(path ?? "");

    public IApplicationBuilder CreateApplicationBuilder() => new ApplicationBuilder(_provider);

    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<EtcdServices> context)
    {
        Binder binder = new(context, _node);
        _services.Bind(binder);
    }

    public GrpcActivatorHandle<EtcdServices> Create(IServiceProvider serviceProvider) => new(_services, created: false, state: null);

    public ValueTask ReleaseAsync(GrpcActivatorHandle<EtcdServices> service) => default;

    public void Dispose() => _provider.Dispose();

    /// <summary>Adds methods whose exceptions become etcd's errors.</summary>
    private sealed class Binder(ServiceMethodProviderContext<EtcdServices> methods, EtcdNode node) : ServiceBinderBase
    {
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, Grpc.Core.UnaryServerMethod<TRequest, TResponse>? handler) =>
            methods.AddUnaryMethod(method, [], async (_, request, context) =>
            {
                try
                {
                    return await handler!(request, context).ConfigureAwait(false);
                }
                catch (Exception error) when (error is not RpcException)
                {
                    throw EtcdErrors.From(error, node);
                }
            });

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, Grpc.Core.ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            methods.AddServerStreamingMethod(method, [], (_, request, responses, context) => StreamAsync(() => handler!(request, responses, context)));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, Grpc.Core.DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            methods.AddDuplexStreamingMethod(method, [], (_, requests, responses, context) => StreamAsync(() => handler!(requests, responses, context)));

        private async Task StreamAsync(Func<Task> call)
        {
            try
            {
                await call().ConfigureAwait(false);
            }
            catch (Exception error) when (error is not RpcException)
            {
                throw EtcdErrors.From(error, node);
            }
        }
    }
}
