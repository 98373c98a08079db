using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using DEngine.Etcd.Serving;
using DEngine.Network.Access;
using DEngine.Network.Requests;
using DEngine.Server.Http;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Gateway;

/// <summary>Serves etcd's services as JSON over HTTP. It only translates: each path leads to the same method that gRPC calls.</summary>
internal sealed class JsonGateway
{
    private const string MetadataPrefix = "Grpc-Metadata-";

    private static readonly RequestMethod UnknownMethod = RequestMethod.Of(RequestFrontEnd.Gateway, RequestMethod.Other);

    private readonly EtcdNode _node;
    private readonly FrozenDictionary<string, Handler> _methods;

    public JsonGateway(EtcdNode node, EtcdServices services)
    {
        _node = node;
        Binder binder = new(node);
        services.Bind(new AccessBinder(binder, node));
        _methods = GatewayPaths.All.ToFrozenDictionary(route => route.Path, route => binder.Handlers[route.Method], StringComparer.Ordinal);
    }

    public async Task ServeAsync(HttpContext context)
    {
        try
        {
            await RouteAsync(context).ConfigureAwait(false);
        }
        catch (Exception error) when (!context.RequestAborted.IsCancellationRequested)
        {
            Status status = Translate(error, _node, context);
            if (context.Response.HasStarted) context.Abort();
            else await GatewayResponses.WriteErrorAsync(context, status, cause: CauseOf(error)).ConfigureAwait(false);
        }
    }

    /// <summary>Converts an exception to a gRPC status, and records the request's outcome.</summary>
    private static Status Translate(Exception error, EtcdNode node, HttpContext context)
    {
        Status status = (error switch
        {
            ApiException { Error.Code: ErrorCodes.TooLarge } or BadHttpRequestException { StatusCode: StatusCodes.Status413PayloadTooLarge } =>
                EtcdErrors.TooLarge(),
            ApiException { Error.Code: ErrorCodes.Overloaded } => EtcdErrors.TooManyRequests(),
            BadHttpRequestException => EtcdErrors.Own(StatusCode.InvalidArgument, error.Message),
            _ => EtcdErrors.From(error, node, context),
        }).Status;
        RequestNotes.Of(context)?.Outcome ??= EtcdCounting.OutcomeOf(status);
        return status;
    }

    private Task RouteAsync(HttpContext context)
    {
        HttpRequest request = context.Request;
        string path = request.Path.Value!;
        if (GatewayHealth.Find(path) is { } check)
            return HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method) ? check(context, _node) : RejectMethodAsync(context, "GET, HEAD");
        Handler? method = _methods.GetValueOrDefault(path);
        RequestNotes.Of(context)?.Method = method?.Counted ?? UnknownMethod;
        if (method is null) throw EtcdErrors.Own(StatusCode.NotFound, $"path {path} not found in the etcd API");
        if (!HttpMethods.IsPost(request.Method)) return RejectMethodAsync(context, HttpMethods.Post);

        foreach ((string name, var value) in request.Headers.Where(
            header => header.Key.StartsWith(MetadataPrefix, StringComparison.OrdinalIgnoreCase)).ToArray())
        {
            if (name.Length > MetadataPrefix.Length) _ = request.Headers.TryAdd(name[MetadataPrefix.Length..], value);
        }

        Callers.DemandConnectionSlot(context, _node.Handle.Parts?.Authentication);
        return method.Serve(context);
    }

    private static string? CauseOf(Exception error) => error switch
    {
        DEngineException rejection => rejection.Message,
        ApiException rejection => rejection.Error.Message,
        _ => null,
    };

    private static Task RejectMethodAsync(HttpContext context, string allowed)
    {
        context.Response.Headers.Allow = allowed;
        Status status = EtcdErrors.Own(StatusCode.Unimplemented, $"{context.Request.Path.Value} allows only {allowed}, not {context.Request.Method}").Status;
        return GatewayResponses.WriteErrorAsync(context, status, StatusCodes.Status405MethodNotAllowed);
    }

    private sealed record Handler(Func<HttpContext, Task> Serve, RequestMethod Counted);

    /// <summary>Creates an HTTP handler for each method.</summary>
    private sealed class Binder(EtcdNode node) : ServiceBinderBase
    {
        public Dictionary<string, Handler> Handlers { get; } = [];

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
            Add(method, async context =>
            {
                TRequest request = await ReadAsync<TRequest>(context, method).ConfigureAwait(false);
                using IDisposable? place = TakeSlot(context, method);
                TResponse response = await handler!(request, new GatewayCallContext(context, method, context.RequestAborted)).ConfigureAwait(false);
                await GatewayResponses.WriteAsync(context, (IMessage)response).ConfigureAwait(false);
            });

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            Add(method, context => StreamAsync(context, method, async call =>
                await handler!(await ReadAsync<TRequest>(context, method).ConfigureAwait(false),
                    new ResponseLines<TResponse>(call), call).ConfigureAwait(false)));

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            Add(method, context => StreamAsync(context, method, async call =>
            {
                await AccessBinder.DemandAuthenticationAsync(node, method, context).ConfigureAwait(false);
                await using RequestValues<TRequest> requests = new(context, node.Limits, call.CancellationToken);
                await handler!(requests, new ResponseLines<TResponse>(call), call).ConfigureAwait(false);
            }));

        private void Add(IMethod method, Func<HttpContext, Task> serve) =>
            Handlers.Add(method.FullName, new(serve, EtcdCounting.MethodOf(RequestFrontEnd.Gateway, method)));

        /// <summary>Reads a request message. An empty body is an empty request.</summary>
        [UnconditionalSuppressMessage("Trimming", "IL2091", Justification = "A message's parser keeps its constructor.")]
        private async ValueTask<TRequest> ReadAsync<TRequest>(HttpContext context, IMethod method)
        {
            await AccessBinder.DemandAuthenticationAsync(node, method, context).ConfigureAwait(false);
            TRequest read = await RequestReader.ReadAsync(context, node.Limits, node.Limits.TxnBodyBytesMax, 0, static (json, limits, _) =>
            {
                TRequest request = Activator.CreateInstance<TRequest>();
                ProtoJsonReader.TryRead(ref json, isLast: true, (IMessage)request!, limits.Transactions.PartsMax);
                return request;
            }).ConfigureAwait(false);
            RequestNotes.Of(context)?.Key = EtcdCounting.KeyOf(read);
            return read;
        }

        private async Task StreamAsync(HttpContext context, IMethod method, Func<ServerCallContext, Task> run)
        {
            using CancellationTokenSource ending = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, node.Stopping);
            try
            {
                using IDisposable? place = TakeSlot(context, method);
                await run(new GatewayCallContext(context, method, ending.Token)).ConfigureAwait(false);
            }
            catch (Exception error) when (!context.RequestAborted.IsCancellationRequested)
            {
                await GatewayResponses.WriteStreamErrorAsync(context, Translate(error, node, context)).ConfigureAwait(false);
            }

            await LineChunks.EndStreamAsync(context).ConfigureAwait(false);
        }

        /// <summary>
        /// Reserves a slot for a call that waits. An unauthenticated connection takes none of the users' slots, because it is closed as soon as another
        /// connection needs its connection slot.
        /// </summary>
        private IDisposable? TakeSlot(HttpContext context, IMethod method)
        {
            if (!GatewayPaths.IsLongWaiting(method) || node.Handle.Parts is not { } parts) return null;

            // Resolving the caller marks the connection as authenticated if its token is valid.
            _ = Callers.OfEtcd(context, parts.Authentication);
            return context.Features.Get<ConnectionAuthentication>() is { IsUnauthenticated: true }
                ? null
                : node.Limits.HeldConnections.Take(context, parts.View, parts.Authentication);
        }
    }
}
