using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Runtime.EventLoop;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Serves HTTP/2 connections. A client sends at most one flow-control window per round trip, so a distant client needs a large window. However, the node has to
/// buffer a whole window if its handlers do not read. A connection therefore reserves a wide window from the memory budget, and gets a narrow one if the budget
/// is exhausted.
/// </summary>
internal sealed class GrpcServer : IAsyncDisposable
{
    /// <summary>
    /// The window sizes. Kestrel replenishes a window when half of it has been read, so with a round trip of 70 ms these allow about 60 MB and 2 MB per second.
    /// </summary>
    private const int WideBytesMax = 8 << 20, NarrowBytes = 256 << 10;

    /// <summary>A small node reduces the size of its wide windows, so that its budget has room for this many.</summary>
    private const int WideWindowsMin = 16;

    private readonly EtcdNode _node;
    private readonly ByteBudget _windows;
    private readonly int _wideBytes;
    private readonly Lock _gate = new();
    private readonly Dictionary<ConnectionContext, ConnectionUse?> _wideConnections = [];
    private readonly GrpcMethods _methods;
    private readonly SemaphoreSlim _unauthenticatedTurns = new(UnauthenticatedFrameThrottle.TurnsMax);
    private readonly SemaphoreSlim _inputTurns = new(PacedInput.TurnsMax);

    /// <summary>
    /// One server for each window size, because Kestrel uses the same size for all connections of a server. Each starts with its first connection.
    /// </summary>
    private readonly Lazy<Task<Http2Server>> _wide, _narrow;

    public GrpcServer(EtcdNode node, EtcdServices services)
    {
        _node = node;
        _methods = new GrpcMethods(node, services);
        _windows = new ByteBudget(node.Limits.WindowBytes);
        _wideBytes = (int)Math.Clamp(node.Limits.WindowBytes / WideWindowsMin, NarrowBytes, WideBytesMax);
        (GrpcDispatcher dispatcher, Http2CallLimits callLimits) = (new GrpcDispatcher(node, _methods), new Http2CallLimits(() => node.Limits.Heap));
        _wide = new(() => Http2Server.StartAsync(_wideBytes, Around, dispatcher, node.Loggers));
        _narrow = new(() => Http2Server.StartAsync(NarrowBytes, Around, dispatcher, node.Loggers));

        ConnectionDelegate Around(ConnectionDelegate http2) =>
            LingeringClose.Around(
                PacedInput.Around(UnauthenticatedFrameThrottle.Around(callLimits.Around(ResponseCoalescer.Around(http2)), _unauthenticatedTurns), _inputTurns));
    }

    public async Task ServeAsync(ConnectionContext connection)
    {
        long borrowed = 0;
        HeapAccount? heap = _node.Limits.Heap;
        bool fits = !(heap?.Add(HeapUse.Windows, _wideBytes) > 0);
        bool isWide = fits && _windows.TryHold(ref borrowed, _wideBytes);
        if (!isWide) _ = heap?.Add(HeapUse.Windows, -_wideBytes);
        if (isWide && heap is not null)
        {
            lock (_gate) _wideConnections.Add(connection, connection.Features.Get<ConnectionAuthentication>()?.Use);
            heap.SetEvictor(HeapUse.Windows, EvictWindows);
        }

        try
        {
            Http2Server server = await (isWide ? _wide : _narrow).Value.ConfigureAwait(false);
            await server.ServeAsync(connection).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate) _wideConnections.Remove(connection);
            _ = heap?.Add(HeapUse.Windows, -borrowed);
            _windows.Release(ref borrowed);
        }
    }

    /// <summary>Stops the servers. Call it only after the last connection has ended.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (Lazy<Task<Http2Server>> server in new[] { _wide, _narrow }.Where(static server => server.IsValueCreated))
            await (await server.Value.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
        _methods.Dispose();
    }

    /// <summary>
    /// Frees memory by closing connections with wide windows, idle ones first. Kestrel cannot shrink the window of an open connection, so the client has to
    /// reconnect.
    /// </summary>
    private void EvictWindows(long bytes)
    {
        lock (_gate)
        {
            for (; bytes > 0 && _wideConnections.Count > 0; bytes -= _wideBytes)
            {
                ConnectionContext lowest = _wideConnections.MinBy(static pair => pair.Value?.Rank ?? default).Key;
                _wideConnections.Remove(lowest);
                lowest.Abort(new ConnectionAbortedException("The store has grown, and needs the memory of this connection's flow-control window."));
            }
        }
    }
}
