using System.Net.Sockets;
using System.Text;
using DEngine.Connection;

namespace DEngine.Network;

/// <summary>
/// Responds to health checks on a node's port while the node reads its data, so that a supervisor does not kill a long startup. Other connections wait unread,
/// and the <see cref="TcpPort"/> later gets them from <see cref="Listeners.TakeWaiting"/>.
/// </summary>
internal sealed class StartingPort : IAsyncDisposable
{
    /// <summary>Beyond this number of connections, the oldest is closed, because the storage needs file descriptors too.</summary>
    private const int ConnectionsMax = 64;

    /// <summary>The delay before connections are accepted. A startup with little data has finished by then, so this class costs it nothing.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(250);

    private readonly Listeners _listeners;
    private readonly Func<string> _reason;
    private readonly CancellationTokenSource _started = new();
    private readonly List<(Socket Socket, Task Answering)> _connections = [];
    private readonly Task _accepting;

    /// <param name="listeners">The listeners. Nothing else may accept on them until this object is disposed of.</param>
    /// <param name="reason">Returns why the node is not ready, in ASCII that needs no escaping in JSON.</param>
    public StartingPort(Listeners listeners, Func<string> reason)
    {
        (_listeners, _reason) = (listeners, reason);
        _accepting = listeners.AcceptAsync(AcceptAsync);
    }

    public async ValueTask DisposeAsync()
    {
        await _started.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(false);
        foreach ((Socket socket, Task responding) in _connections)
        {
            await responding.ConfigureAwait(false);
            if (!socket.SafeHandle.IsClosed) _listeners.Keep(socket);
        }

        _started.Dispose();
    }

    private async Task AcceptAsync(Socket listener)
    {
        while (true)
        {
            await Task.Delay(Delay, _started.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_started.IsCancellationRequested) return;
            try
            {
                while (true) Take(await listener.AcceptAsync(_started.Token).ConfigureAwait(false));
            }
            catch (Exception error) when (TcpSockets.IsConnectionGone(error))
            {
                // The node has started, or is temporarily out of file descriptors.
            }
        }
    }

    private void Take(Socket socket)
    {
        lock (_connections)
        {
            _connections.RemoveAll(connection => connection.Socket.SafeHandle.IsClosed);
            if (_connections.Count >= ConnectionsMax) _connections[0].Socket.Dispose();
            _connections.Add((socket, RespondIfHealthCheckAsync(socket, _started.Token)));
        }
    }

    private async Task RespondIfHealthCheckAsync(Socket socket, CancellationToken started)
    {
        byte[] head = new byte[PlainHttp.HeadBytesMax];
        try
        {
            int count = await socket.ReceiveAsync(head, SocketFlags.Peek, started).ConfigureAwait(false);
            if (ResponseFor(head.AsSpan(0, count)) is not { } response) return;
            using (socket) await PlainHttp.RespondAsync(socket, response, head, started).ConfigureAwait(false);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            if (!started.IsCancellationRequested) socket.Dispose();
        }
    }

    /// <summary>Returns the response to a health check, or null if the request is not one.</summary>
    private byte[]? ResponseFor(ReadOnlySpan<byte> head)
    {
        if (Encoding.ASCII.GetString(head[..Math.Min(head.Length, 16)]).Split(' ', '?')
            is not [("GET" or "HEAD") and var method, ("/healthz" or "/readyz" or "/primary" or "/replica") and var path, _, ..]) return null;
        (string status, string body) = path == "/healthz"
            ? ("200 OK", "{\"status\":\"alive\"}\n")
            : ("503 Service Unavailable\r\nRetry-After: 1", $"{{\"error\":\"{ErrorCodes.NotReady}\",\"message\":\"{_reason()}\"}}\n");
        return Encoding.ASCII.GetBytes(
            $"HTTP/1.1 {status}\r\nContent-Type: application/json\r\nContent-Length: {body.Length}\r\nConnection: "
                + $"close\r\n\r\n{(method == "GET" ? body : "")}");
    }
}
