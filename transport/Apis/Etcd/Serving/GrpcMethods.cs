using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using DEngine.Etcd.Services;
using DEngine.Network.Requests;
using DEngine.Server.Http;
using Google.Protobuf;
using Grpc.AspNetCore.Server;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace DEngine.Etcd.Serving;

/// <summary>Maps each gRPC method's path to the handler that Grpc.AspNetCore builds for it.</summary>
internal sealed class GrpcMethods : IEndpointRouteBuilder, IServiceMethodProvider<EtcdServices>, IGrpcServiceActivator<EtcdServices>, IDisposable
{
    private readonly EtcdNode _node;
    private readonly EtcdServices _services;
    private readonly ServiceProvider _provider;
    private readonly FrozenDictionary<string, Handler> _handlers;

    public GrpcMethods(EtcdNode node, EtcdServices services)
    {
        (_node, _services) = (node, services);
        ServiceCollection parts = [];

        // The library's logging is disabled, because it would log every rejection. EtcdErrors logs unexpected errors.
        parts.AddSingleton<ILoggerFactory>(NullLoggerFactory.Instance).AddLogging();
        parts.AddSingleton<IServiceMethodProvider<EtcdServices>>(this).AddSingleton<IGrpcServiceActivator<EtcdServices>>(this);
        parts.AddGrpc(options =>
        {
            long transactionBytesMax = node.Limits.Transactions.TransactionBytesMax;
            (options.IgnoreUnknownServices, options.MaxReceiveMessageSize) = (true, (int)Math.Min(int.MaxValue, transactionBytesMax));
        });
        _provider = parts.BuildServiceProvider();
        this.MapGrpcService<EtcdServices>();
        _handlers = DataSources.SelectMany(source => source.Endpoints).OfType<RouteEndpoint>()
            .ToFrozenDictionary(endpoint => endpoint.RoutePattern.RawText!, HandlerOf, StringComparer.Ordinal);
    }

    public IServiceProvider ServiceProvider => _provider;

    public ICollection<EndpointDataSource> DataSources { get; } = [];

    public Handler? Find(string? path) => _handlers.GetValueOrDefault(path ?? "");

    public IApplicationBuilder CreateApplicationBuilder() => new ApplicationBuilder(_provider);

    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<EtcdServices> context)
    {
        AccessBinder binder = new(new Binder(context, _node), _node);
        Grpc.Health.V1.Health.BindService(binder, new HealthService(_node));
        ReflectionService.Bind(binder);
        _services.Bind(binder);
        Rust.RustClientService.Bind(binder, _node);
    }

    public GrpcActivatorHandle<EtcdServices> Create(IServiceProvider serviceProvider) => new(_services, created: false, state: null);

    public ValueTask ReleaseAsync(GrpcActivatorHandle<EtcdServices> service) => default;

    public void Dispose() => _provider.Dispose();

    private Handler HandlerOf(RouteEndpoint endpoint)
    {
        IMethod method = endpoint.Metadata.GetRequiredMetadata<GrpcMethodMetadata>().Method;
        return new Handler(endpoint.RequestDelegate!, context => AccessBinder.DemandAuthenticationAsync(_node, method, context),
            EtcdCounting.MethodOf(RequestFrontEnd.Grpc, method));
    }

    /// <summary>The handler of one gRPC method.</summary>
    /// <param name="Serve">Reads the request, and sends the response.</param>
    /// <param name="Admit">Checks the caller before the request is read.</param>
    /// <param name="Counted">The method as it appears in metrics.</param>
    internal sealed record Handler(RequestDelegate Serve, Func<HttpContext, Task> Admit, RequestMethod Counted);

    /// <summary>Adds methods, and converts their exceptions to etcd errors.</summary>
    private sealed class Binder(ServiceMethodProviderContext<EtcdServices> methods, EtcdNode node) : ServiceBinderBase
    {
        private int PartsMax => node.Limits.Transactions.PartsMax;

        [UnconditionalSuppressMessage("Trimming", "IL2091", Justification = "A message's parser keeps its constructor.")]
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, Grpc.Core.UnaryServerMethod<TRequest, TResponse>? handler)
        {
            // The library requires a response message, and encodes it whole. This sentinel stands for a response that has already been sent, and is not
            // encoded.
            TResponse sent = Activator.CreateInstance<TResponse>();
            Marshaller<TResponse> responses = Marshallers.Create(
                (response, context) =>
                {
                    if (!ReferenceEquals(response, sent)) method.ResponseMarshaller.ContextualSerializer(response, context);
                },
                method.ResponseMarshaller.ContextualDeserializer);
            Method<TRequest, TResponse> served = new(method.Type, method.ServiceName, method.Name, method.RequestMarshaller, responses);
            methods.AddUnaryMethod(ProtoReader.Guard(served, PartsMax), [], async (_, request, context) =>
            {
                try
                {
                    RequestNotes notes = RecordKey(request, context);
                    TResponse response = await handler!(request, context).ConfigureAwait(false);
                    notes.Bytes += ((IMessage)response).CalculateSize();
                    if (context.GetHttpContext().Features.Get<StreamedResponse>() is not { } streamed) return response;
                    await LongProto.RespondAsync(streamed, (IMessage)response, context).ConfigureAwait(false);
                    return sent;
                }
                catch (Exception error) when (error is not RpcException)
                {
                    throw EtcdErrors.From(error, node, context.GetHttpContext());
                }
            });
        }

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, Grpc.Core.ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            methods.AddServerStreamingMethod(
                ProtoReader.Guard(method, PartsMax), [], (_, request, responses, context) =>
                    StreamAsync(() => handler!(request, EtcdCounting.Counted(responses, RecordKey(request, context)), context), context));

        public override void AddMethod<TRequest, TResponse>(
            Method<TRequest, TResponse> method, Grpc.Core.DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            methods.AddDuplexStreamingMethod(
                ProtoReader.Guard(method, PartsMax), [], (_, requests, responses, context) =>
                    StreamAsync(() => handler!(requests, responses, context), context));

        private static RequestNotes RecordKey(object request, ServerCallContext context)
        {
            RequestNotes notes = RequestNotes.Of(context.GetHttpContext())!;
            notes.Key = EtcdCounting.KeyOf(request);
            return notes;
        }

        private async Task StreamAsync(Func<Task> call, ServerCallContext context)
        {
            try
            {
                await call().ConfigureAwait(false);
            }
            catch (InvalidOperationException)
                when (context.CancellationToken.IsCancellationRequested || context.GetHttpContext().RequestAborted.IsCancellationRequested)
            {
                // The library throws this on a write to a client that has disconnected.
            }
            catch (Exception error) when (error is not RpcException)
            {
                throw EtcdErrors.From(error, node, context.GetHttpContext());
            }
        }
    }
}
