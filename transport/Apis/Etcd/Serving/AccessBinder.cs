using DEngine.Engine;
using DEngine.Etcd.Rpc;
using DEngine.Server.Http;
using Grpc.Core;

namespace DEngine.Etcd.Serving;

/// <summary>Wraps each method, for gRPC and the gateway, with a check of its caller. A method that is not listed here requires the root role.</summary>
internal sealed class AccessBinder(ServiceBinderBase inner, EtcdNode node) : ServiceBinderBase
{
    /// <summary>
    /// Rejects an unauthenticated caller before its request is read. A watch stream is let through, because etcd clients authenticate again only if the
    /// rejection is the response to an individual watch.
    /// </summary>
    /// <exception cref="RpcException">The call is rejected.</exception>
    public static async Task DemandAuthenticationAsync(EtcdNode node, IMethod method, HttpContext context)
    {
        if (node.Handle.Parts is not { Authentication.Access.IsEnabled: true } || IsOpen(method) || method.ServiceName == "etcdserverpb.Watch") return;
        try
        {
            NodeAuthentication authentication = node.Enter(context).Authentication;
            await authentication.Access.DemandAuthenticationAsync(Callers.Of(context), method.FullName, context.RequestAborted).ConfigureAwait(false);
        }
        catch (Exception error) when (error is not RpcException)
        {
            throw EtcdErrors.From(error, node, context);
        }
    }

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        inner.AddMethod(method, NeedsNoCheck(method) ? handler : async (request, context) =>
        {
            await CheckAsync(method, request, context).ConfigureAwait(false);
            return await handler!(request, context).ConfigureAwait(false);
        });

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        inner.AddMethod(method, NeedsNoCheck(method) ? handler : async (request, responses, context) =>
        {
            await CheckAsync(method, request, context).ConfigureAwait(false);
            await handler!(request, responses, context).ConfigureAwait(false);
        });

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        inner.AddMethod(method, NeedsNoCheck(method) ? handler : async (requests, responses, context) =>
        {
            await CheckAsync(method, request: null, context).ConfigureAwait(false);
            await handler!(requests, responses, context).ConfigureAwait(false);
        });

    private static bool NeedsNoCheck(IMethod method) => IsOpen(method) || UsesOnlyStore(method);

    /// <summary>
    /// Returns whether a method needs no authentication. Clients such as Patroni and the native client request the members' addresses before they authenticate.
    /// </summary>
    private static bool IsOpen(IMethod method) => (method.ServiceName, method.Name)
        is ("grpc.health.v1.Health" or "grpc.reflection.v1.ServerReflection" or "grpc.reflection.v1alpha.ServerReflection", _)
        or ("etcdserverpb.Auth", "Authenticate" or "AuthStatus")
        or ("etcdserverpb.Cluster", "MemberList")
        or ("d_engine.client.RaftClientService", "WatchMembership")
        or ("d_engine.server.cluster.ClusterManagementService", "GetClusterMetadata" or "DiscoverLeader");

    /// <summary>Returns whether a method reads and changes data only through <see cref="EtcdCall.Client"/>, which checks the caller's permissions.</summary>
    private static bool UsesOnlyStore(IMethod method) => (method.ServiceName, method.Name)
        is ("etcdserverpb.KV", "Range" or "RangeStream" or "Put" or "DeleteRange" or "Txn")
        or ("etcdserverpb.Watch", "Watch")
        or ("etcdserverpb.Lease", "LeaseGrant" or "LeaseRevoke" or "LeaseKeepAlive" or "LeaseTimeToLive" or "LeaseLeases")
        or ("v3lockpb.Lock", "Lock" or "Unlock")
        or ("v3electionpb.Election", "Campaign" or "Proclaim" or "Leader" or "Observe" or "Resign")
        or ("etcdserverpb.Auth", "UserGet" or "RoleGet")
        or ("d_engine.client.RaftClientService", "HandleClientWrite" or "HandleClientRead" or "HandleClientScan" or "Watch");

    private Task CheckAsync(IMethod method, object? request, ServerCallContext context)
    {
        (NodeAuthentication authentication, HttpContext http) = (node.Enter(context).Authentication, context.GetHttpContext());
        return request is StatusRequest or AlarmRequest { Action: AlarmRequest.Types.AlarmAction.Get }
            ? authentication.Access.DemandAuthenticationAsync(Callers.Of(http), method.FullName, context.CancellationToken)
            : Callers.DemandRootAsync(http, authentication, method.FullName, isAuthorizedAgainByLeader: true, context.CancellationToken);
    }
}
