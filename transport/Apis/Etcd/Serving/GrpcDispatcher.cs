using System.Diagnostics;
using System.Globalization;
using DEngine.Engine;
using DEngine.Network;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Network.Requests;
using DEngine.Network.Responses;
using DEngine.Runtime.EventLoop;
using DEngine.Server.Http;
using DEngine.Tracing;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Abstractions;
using Microsoft.AspNetCore.Http.Features;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Dispatches each HTTP/2 request to its gRPC method, or else to the HTTP API, without routing or middleware. It also keeps the calls within the node's limits.
/// </summary>
internal sealed class GrpcDispatcher(EtcdNode node, GrpcMethods methods) : IHttpApplication<GrpcDispatcher.Slot>
{
    private const string ContentType = "application/grpc";
    private const string KeepAlivePath = "/etcdserverpb.Lease/LeaseKeepAlive";

    /// <summary>
    /// The reserve: the number of calls that are allowed beyond the call limit, so that a full node still passes health checks and admits an
    /// administrator. Long-running calls may use only half of them.
    /// </summary>
    private const int ReserveCalls = MemoryPlan.ReserveCalls;

    private static readonly Status TooManyRequests = EtcdErrors.TooManyRequests().Status;
    private static readonly Status NoGrpc = new(StatusCode.InvalidArgument, "the request is not a gRPC request");
    private static readonly RequestMethod UnknownMethod = RequestMethod.Of(RequestFrontEnd.Grpc, RequestMethod.Other, grpcType: "unary");
    private static readonly RequestMethod UnroutedHttp = RequestMethod.Of(RequestFrontEnd.Http, RequestMethod.Other);

    private readonly CallOwners _owners = node.Handle.Calls;

    /// <summary>The number of open calls, each weighted by <see cref="Http2CallLimits.WeightOf"/>.</summary>
    private int _calls;
    private long _callsMax;
    private Action<long>? _evictStreams;

    /// <summary>The node's call limit. There is none while the node is starting, because it then rejects calls immediately.</summary>
    private long CallsMax =>
        _callsMax > 0 ? _callsMax : node.Handle.Parts?.View.Options is { } options ? _callsMax = MemoryPlan.CallsOf(options) : long.MaxValue;

    public Slot CreateContext(IFeatureCollection contextFeatures)
    {
        var container = contextFeatures as IHostContextContainer<Slot>;
        if (container?.HostContext is { } used)
        {
            used.Http.Initialize(contextFeatures);
            return used;
        }

        DefaultHttpContext context = new(contextFeatures);
        Slot slot = new(context, new MemoryShare(node.Limits.MemoryFor, context), contextFeatures.GetRequiredFeature<Http2CallLimits.Share>());
        container?.HostContext = slot;
        return slot;
    }

    public Task ProcessRequestAsync(Slot context)
    {
        context.Connection.Use?.BeginRequest();
        DefaultHttpContext http = context.Http;
        GrpcMethods.Handler? method = methods.Find(http.Request.Path.Value);
        http.Features.Set(context.Notes);
        context.Notes.Begin(http);
        (context.Method, context.Rejection) = (method?.Counted ?? (IsGrpc(http) ? UnknownMethod : UnroutedHttp), TooManyRequests);
        if (context.Method.GrpcType is not (null or "unary")) node.Handle.Parts?.View.Metrics.Requests.OnStreamOpened(context.Method);
        context.Weight = Http2CallLimits.WeightOf(http);
        long excess = Interlocked.Add(ref _calls, context.Weight) - CallsMax;
        context.IsUnauthenticatedCall = IsUnauthenticatedCall(context, isGrpc: method is not null);
        context.Holder = _owners.Add(OwnerOf(context, isGrpc: method is not null), context.Weight, context.Holder);
        context.IsFirstKeepAlive = http.Request.Path.Value == KeepAlivePath && context.Connection.TryBeginFirstKeepAlive();
        excess = Math.Max(excess, ChargeHeap(context));
        if (context.IsUnauthenticatedCall && !context.Connection.TryBeginUnauthenticated(context.Weight, CallsMax)) return Task.CompletedTask;

        // Unavailable makes a client try another node, which matters if this one has not yet learned that authentication is enabled.
        if (method is not null && context.Connection.WhyNotServed is { } reason)
            return RejectAsync(context, new Status(StatusCode.Unavailable, $"dengine: {reason}"));
        if (method is not null && context.Connection.IsProvisional && Callers.IsOverConnectionLimit(http, node.Handle.Parts?.Authentication))
            return RejectAsync(context, TooManyRequests);
        if (excess > 0 && !MayExceed(context, isGrpc: method is not null, excess))
            return IsGrpc(http) ? RejectAsync(context, TooManyRequests) : ApiResponse.WriteErrorAsync(http, ApiError.NoCapacity);
        if (method is null) return ServeOtherAsync(context);
        if (method.Counted.Kind == MethodKind.Waiting && !context.IsFirstKeepAlive)
            context.Stream = _owners.AddStream(context.Holder, context.Connection, http);
        context.Rejection = NoGrpc;
        http.Features.Set<IRequestBodyPipeFeature>(new MeteredBody(http, context.RequestMemory, context.Notes, method.Admit));
        return EngineActivities.HasListeners ? ServeTracedAsync(method.Serve, http) : ServeAsync(method.Serve, http);
    }

    public void DisposeContext(Slot context, Exception? exception)
    {
        context.Connection.Use?.EndRequest();
        if (context.Stream is { } stream) _owners.RemoveStream(context.Holder!, stream);
        context.Stream = null;
        if (context.IsFirstKeepAlive) context.Connection.EndFirstKeepAlive();
        context.Holder?.Remove(context.Weight);
        Interlocked.Add(ref _calls, -context.Weight);
        _ = context.Heap?.Add(context.HeapUse, -context.Bytes);
        context.Connection.End(context.Http, context.Weight, context.IsUnauthenticatedCall);
        context.RequestMemory.TryHold(0);
        if (context.Method is { } method) Count(context, method);
        context.Http.Uninitialize();
    }

    /// <returns>The number of calls by which the heap limit is exceeded, including this call. It is 0 or less if the call fits.</returns>
    private long ChargeHeap(Slot call)
    {
        // A connection's first keepalive stream is charged as an ordinary call, so that other streams cannot prevent the renewal of leases.
        call.HeapUse = call.Method!.Kind == MethodKind.Waiting && !call.IsFirstKeepAlive ? HeapUse.Streams : HeapUse.Calls;
        call.Heap = node.Limits.Heap;
        long excessBytes = call.Heap?.Add(call.HeapUse, call.Bytes) ?? 0;
        bool isLimitExplicit = call.HeapUse == HeapUse.Streams && node.Handle.Parts?.View.Options.Watch.HasMaxWatcherCount == true;
        if (call.HeapUse == HeapUse.Streams && !isLimitExplicit && node.Handle.Parts is not null)
            call.Heap?.SetEvictor(HeapUse.Streams, _evictStreams ??= EvictStreams);
        return excessBytes <= 0 || isLimitExplicit ? 0 : (excessBytes + MemoryPlan.CallBytes - 1) / MemoryPlan.CallBytes;
    }

    private void EvictStreams(long bytes)
    {
        while (bytes > 0 && _owners.TryEvictStream()) bytes -= MemoryPlan.CallBytes;
    }

    private void Count(Slot call, RequestMethod method)
    {
        Status status = call.Http.Features.Get<IServerCallContextFeature>()?.ServerCallContext.Status ?? call.Rejection;

        // An exception that a handler throws after its client has disconnected is not a failure of the node.
        if (status.StatusCode is StatusCode.Unknown or StatusCode.Internal && call.Http.RequestAborted.IsCancellationRequested)
            status = Status.DefaultCancelled;
        call.Notes.End(node.Handle, method, call.Notes.Outcome ?? EtcdCounting.OutcomeOf(status), method == UnroutedHttp
            ? ApiError.NoCapacity.Status
            : (int)status.StatusCode);
    }

    /// <summary>
    /// Returns whether the call's connection is unauthenticated. The token is checked as soon as the headers arrive, because a client may open thousands of
    /// streams before it sends a request on the first.
    /// </summary>
    private bool IsUnauthenticatedCall(Slot call, bool isGrpc)
    {
        if (!call.Connection.IsUnauthenticated) return false;
        _ = CallerOf(call, isGrpc);
        return call.Connection.IsUnauthenticated;
    }

    /// <summary>
    /// Returns the call's owner, which is the owner of its connection. A certificate identifies that owner only once the caller of a request has been resolved.
    /// </summary>
    private Owner OwnerOf(Slot call, bool isGrpc)
    {
        if (!call.IsUnauthenticatedCall && call.Connection.Owner.User is null && node.Handle.Parts is { Authentication.Access.IsEnabled: true })
            _ = CallerOf(call, isGrpc);
        return call.Connection.Owner;
    }

    private Caller CallerOf(Slot call, bool isGrpc) =>
        isGrpc && node.Handle.Parts is { } parts ? Callers.OfEtcd(call.Http, parts.Authentication) : Callers.Of(call.Http);

    /// <summary>
    /// Returns whether a call may exceed the call limit. An evicted call takes a moment to end, so the call that replaces it also starts in the reserve.
    /// </summary>
    private bool MayExceed(Slot call, bool isGrpc, long excess)
    {
        HttpRequest request = call.Http.Request;
        if (excess > ReserveCalls || node.Handle.Parts?.Authentication.Access is not { } access) return false;
        if (PlainHttp.IsHealthCheck(request.Method, request.Path.Value) || Callers.IsLogin(request.Path.Value)) return true;
        Caller caller = CallerOf(call, isGrpc);
        if (excess > ReserveCalls / 2) return call.Method!.Kind != MethodKind.Waiting && access.IsAdministrator(caller);
        if (access.IsEnabled && access.OwnerOf(caller).User is null) return false;
        return _owners.TryEvictFor(call.Holder!, call.Weight, beforeOwnStreams: call.IsFirstKeepAlive)
            || call.IsFirstKeepAlive || access.IsAdministrator(caller);
    }

    private async Task ServeTracedAsync(RequestDelegate method, HttpContext context)
    {
        using Activity? span = HttpSpans.Start(context, context.Request.Path.Value![1..])?.SetTag("rpc.system", "grpc");
        await ServeAsync(method, context).ConfigureAwait(false);
        StatusCode status = context.Features.Get<IServerCallContextFeature>()?.ServerCallContext.Status.StatusCode ?? StatusCode.Unknown;

        // By OpenTelemetry's conventions, a caller's error does not mark the server's span as failed.
        bool hasFailed = status is StatusCode.Unknown or StatusCode.DeadlineExceeded
            or StatusCode.Unimplemented or StatusCode.Internal or StatusCode.Unavailable or StatusCode.DataLoss;
        EngineActivities.End(span?.SetTag("rpc.grpc.status_code", (int)status), status, hasFailed ? StatusCode.OK : status);
    }

    private async Task ServeAsync(RequestDelegate method, HttpContext context)
    {
        await method(context).ConfigureAwait(false);
        if (context.Features.Get<IServerCallContextFeature>()?.ServerCallContext
            is { Status: { StatusCode: StatusCode.Unknown, DebugException: { } fault } } call)
            SetFaultStatus(fault, call, context);

        // A unary response that holds memory is flushed here, because the library leaves it unflushed, and its memory is released when the request ends. An
        // error is not flushed, because it has only headers, which must end the stream.
        if (!context.Response.HasStarted
            || (context.Features.Get<BufferedResponseMemory>() is null && context.Features.Get<ResponseScope>() is not { IsFree: false })) return;
        try
        {
            _ = await context.Response.BodyWriter.FlushAsync().ConfigureAwait(false);
        }
        catch (InvalidOperationException)
        {
            // The library has ended the response at the call's deadline.
        }
    }

    /// <summary>
    /// Gives an exception from outside a handler the status that it would get inside one. The library would only report "Exception was thrown by handler".
    /// </summary>
    private void SetFaultStatus(Exception fault, ServerCallContext call, HttpContext context)
    {
        if (context.RequestAborted.IsCancellationRequested) return;
        call.Status = EtcdErrors.From(fault, node, context).Status;
        IHeaderDictionary end = context.Response.HasStarted
            ? context.Features.GetRequiredFeature<IHttpResponseTrailersFeature>().Trailers
            : context.Response.Headers;
        if (!end.IsReadOnly) Write(call.Status, end);
    }

    private static void Write(Status status, IHeaderDictionary end) =>
        (end.GrpcStatus, end.GrpcMessage) = (((int)status.StatusCode).ToString(CultureInfo.InvariantCulture), status.Detail);

    private static bool IsGrpc(HttpContext context) => context.Request.ContentType?.StartsWith(ContentType, StringComparison.OrdinalIgnoreCase) == true;

    private static Task ServeOtherAsync(Slot call)
    {
        if (IsGrpc(call.Http)) return RejectAsync(call, new Status(StatusCode.Unimplemented, "dengine: unknown service or method"));
        call.Method = null;
        return call.Http.Features.GetRequiredFeature<Http2Requests>().ServeAsync(call.Http);
    }

    private static Task RejectAsync(Slot call, Status status)
    {
        HttpContext context = call.Http;
        call.Rejection = status;
        context.Response.ContentType = ContentType;
        Write(status, context.Response.Headers);
        return Task.CompletedTask;
    }

    /// <summary>The state of a call. It is stored with a Kestrel stream object, which is reused for one call after another.</summary>
    internal sealed record Slot(DefaultHttpContext Http, MemoryShare RequestMemory, Http2CallLimits.Share Connection)
    {
        public int Weight { get; set; }

        public long Bytes => (long)Weight * MemoryPlan.CallBytes;

        /// <summary>The account that <see cref="Bytes"/> is charged to, or null if the call began while the node was starting.</summary>
        public HeapAccount? Heap { get; set; }

        public HeapUse HeapUse { get; set; }

        public RequestNotes Notes { get; } = new();

        /// <summary>The method under which the call is counted, or null if the HTTP API counts the request.</summary>
        public RequestMethod? Method { get; set; }

        /// <summary>The call's final status if it did not reach its handler.</summary>
        public Status Rejection { get; set; }

        /// <summary>Counts the call for its owner. It is kept for the next call, which is likely to have the same owner.</summary>
        public CallOwners.Holder? Holder { get; set; }

        /// <summary>The call's entry among the evictable streams, or null if it cannot be evicted.</summary>
        public IHttpRequestLifetimeFeature? Stream { get; set; }

        /// <summary>
        /// Whether this is the connection's first keepalive stream. A process renews all its leases over that stream, so it is never evicted, and may start in
        /// the reserve.
        /// </summary>
        public bool IsFirstKeepAlive { get; set; }

        /// <summary>Whether the call began on an unauthenticated connection.</summary>
        public bool IsUnauthenticatedCall { get; set; }
    }
}
