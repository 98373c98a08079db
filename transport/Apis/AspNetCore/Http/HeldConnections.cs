using DEngine.Engine;
using DEngine.Network.Access;
using DEngine.Store;

namespace DEngine.Server.Http;

/// <summary>
/// Limits the requests that hold a connection for a long time, such as watches, to three quarters of the node's connections. The other quarter
/// stays available for short requests, such as the writes that those watches are waiting for.
/// </summary>
internal sealed class HeldConnections
{
    private readonly WaitingRequests _requests = new();

    /// <returns>The slot, which must be disposed when the request ends.</returns>
    /// <exception cref="OverloadedException">All slots are taken, and no other owner has clearly more than the caller.</exception>
    public IDisposable Take(HttpContext context, ClusterView view, NodeAuthentication authentication)
    {
        (Caller caller, AccessGate access, int countMax) = (Callers.Of(context), authentication.Access, Math.Max(1, view.Metrics.ClientConnectionsMax * 3 / 4));
        IDisposable? place = _requests.TryAdd(context, caller, access, countMax);
        if (place is null && access.IsAdministrator(caller)) place = _requests.TryAdd(context, caller, access, countMax + WatchShares.Reserve);
        if (place is not null) return place;
        context.Response.Headers.Connection = "close";
        throw new OverloadedException(
            $"Too many HTTP watches: this node has reached its limit of {countMax}, which is three quarters of its connection limit "
            + "(raft.limits.max_connections). Start the watch on another node.");
    }
}
