using DEngine.Engine;

namespace DEngine.Server.Http;

/// <summary>Counts the requests that keep a connection for long, such as watches. A quarter of the connections stays for the requests that they wait for.</summary>
internal sealed class HeldConnections
{
    private int _count;

    /// <exception cref="OverloadedException">All places are taken.</exception>
    public Place Take(HttpContext context, ClusterView view)
    {
        int countMax = Math.Max(1, view.Metrics.ClientConnectionsMax * 3 / 4);
        if (Interlocked.Increment(ref _count) <= countMax) return new Place(this);
        _ = Interlocked.Decrement(ref _count);
        context.Response.Headers.Connection = "close";
        throw new OverloadedException(
            $"This node serves {countMax} watches over HTTP, three quarters of its connections (raft.limits.max_connections). Watch at another node.");
    }

    /// <summary>Disposed of once, when the request ends.</summary>
    public readonly struct Place(HeldConnections places) : IDisposable
    {
        public void Dispose() => Interlocked.Decrement(ref places._count);
    }
}
