using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Network.Limits;
using DEngine.Threads;

namespace DEngine.Network;

/// <summary>
/// The port for metrics and health checks. A connection is passed to the HTTP server only once its request has arrived, so that idle connections cannot lock
/// out a health check.
/// </summary>
internal sealed class MonitoringPort : IAsyncDisposable
{
    private static readonly TimeSpan HeadTimeout = TimeSpan.FromSeconds(10);

    private readonly Listeners _listeners;
    private readonly Func<Socket, bool> _http;
    private readonly Action<Exception> _onFatal;
    private readonly ConnectionSlots _waiting;
    private readonly ConnectionSlots _served;
    private readonly Task _accepting;

    /// <summary>Starts accepting connections.</summary>
    /// <param name="listener">A socket that is bound and listening (<see cref="TcpPort.Listen"/>). The port takes ownership of it.</param>
    /// <param name="http">Takes over a connection, and closes it after one response. Returns false to decline the connection.</param>
    /// <param name="onTrouble">Receives the reason why no connection can be accepted at the moment.</param>
    /// <param name="onFatal">Receives any unexpected exception.</param>
    public MonitoringPort(Socket listener, Func<Socket, bool> http, Action<string> onTrouble, Action<Exception> onFatal)
        : this(new Listeners([listener]), http, onTrouble, onFatal)
    {
    }

    internal MonitoringPort(Listeners listeners, Func<Socket, bool> http, Action<string> onTrouble, Action<Exception> onFatal)
    {
        (_listeners, _http, _onFatal) = (listeners, http, onFatal);
        int slots = DescriptorLimit.Spare(DescriptorLimit.Read());
        (_waiting, _served) = (new ConnectionSlots(slots), new ConnectionSlots(slots));
        _accepting = listeners.AcceptAsync(listener => VitalTask.RunAsync(() => AcceptLoop.RunAsync(listener, TakeAsync, onTrouble), onFatal));
    }

    /// <summary>Stops accepting connections.</summary>
    public async ValueTask DisposeAsync()
    {
        _listeners.Dispose();
        await _accepting.ConfigureAwait(false);
    }

    private async Task TakeAsync(Socket socket)
    {
        await _served.WaitForFreeSlotAsync().ConfigureAwait(false);
        _waiting.Take(socket);
        _ = HandOnAsync(socket);
    }

    private async Task HandOnAsync(Socket socket)
    {
        try
        {
            using var deadline = new CancellationTokenSource(HeadTimeout);
            byte[] head = new byte[PlainHttp.HeadBytesMax];
            int count = await PlainHttp.PeekHeadAsync(socket, head, deadline.Token).ConfigureAwait(false);
            if (PlainHttp.IsHeadComplete(head.AsSpan(0, count)) && await _served.TakeFromAsync(_waiting, socket).ConfigureAwait(false) && _http(socket)) return;
            if (count == head.Length && !PlainHttp.IsHeadComplete(head))
                await PlainHttp.RespondAsync(socket, PlainHttp.LongHead, head, deadline.Token).ConfigureAwait(false);
        }
#pragma warning disable CA1031 // Every exception except a lost connection must be reported as fatal.
        catch (Exception error)
#pragma warning restore CA1031
        {
            if (!TcpSockets.IsConnectionGone(error)) _onFatal(error);
        }

        socket.Dispose();
    }
}
