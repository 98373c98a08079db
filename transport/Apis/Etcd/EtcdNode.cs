using DEngine.Engine;
using DEngine.Etcd.Services;
using DEngine.Server.Http;
using Grpc.Core;

namespace DEngine.Etcd;

/// <summary>Gives the etcd services access to the node. Thread-safe.</summary>
internal sealed class EtcdNode(NodeHandle handle, HttpRequestLimits limits, ILoggerFactory loggers)
{
    /// <summary>
    /// The etcd release whose API is served. Kubernetes trusts progress requests from 3.5.13 on, and kubeadm 1.34 rejects versions before 3.5.24.
    /// </summary>
    public const string Version = "3.5.24";

    /// <summary>The metadata by which a client asks for an error instead of a wait while there is no leader.</summary>
    private const string RequireLeader = "hasleader";

    /// <summary>
    /// The node handle, for operations that need no caller, such as health checks. API calls use <see cref="Enter(HttpContext, bool, bool)"/>.
    /// </summary>
    public NodeHandle Handle => handle;

    /// <summary>The request limits, which are shared with the node's HTTP API.</summary>
    public HttpRequestLimits Limits => limits;

    public ClientAddresses ClientAddresses { get; } = new();

    public ILoggerFactory Loggers => loggers;

    public ILogger Log { get; } = loggers.CreateLogger("DEngine.Etcd");

    /// <inheritdoc cref="NodeHandle.Stopping"/>
    public CancellationToken Stopping => handle.Stopping;

    public static bool RequiresLeader(HttpContext context) => context.Request.Headers[RequireLeader] == "true";

    /// <inheritdoc cref="Enter(HttpContext, bool, bool)"/>
    public EtcdCall Enter(ServerCallContext context, bool followsEtcd = true, bool mayWatch = false) => Enter(context.GetHttpContext(), followsEtcd, mayWatch);

    /// <summary>Returns the node's components and a store client for a call. Every call, over gRPC or JSON, begins here.</summary>
    /// <remarks>A node that is stopping still serves the calls that have reached it, because etcd clients never retry a rejected write.</remarks>
    /// <param name="context">The call's context.</param>
    /// <param name="followsEtcd">
    /// False for d-engine's service, whose reads obey raft.read_consistency.allow_client_override, and whose writes do not wait until this node applies them.
    /// </param>
    /// <param name="mayWatch">Whether the call opens watches, which are then attributed to its connection.</param>
    /// <exception cref="RpcException">The node is starting, or it knows of no leader and the client requires one.</exception>
    public EtcdCall Enter(HttpContext context, bool followsEtcd = true, bool mayWatch = false)
    {
        NodeParts parts = handle.Parts ?? throw EtcdErrors.Own(StatusCode.Unavailable, handle.Progress.Reason);
        if (parts.View.Leader is null && RequiresLeader(context)) throw EtcdErrors.NoLeader();
        return new EtcdCall(
            parts, parts.Store.ClientFor(Callers.OfEtcd(context, parts.Authentication), followsEtcd, mayWatch ? context.Connection.Id : null), this);
    }
}
