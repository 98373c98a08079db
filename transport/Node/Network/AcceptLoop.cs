using System.Net.Sockets;
using DEngine.Connection;

namespace DEngine.Network;

internal static class AcceptLoop
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>Accepts connections until the listener is closed.</summary>
    /// <param name="listener">A socket that is bound and listening.</param>
    /// <param name="take">Receives each connection. The next one is accepted only after this has completed.</param>
    /// <param name="onTrouble">Receives the reason why no connection can be accepted. It is not called again until an accept has succeeded.</param>
    public static async Task RunAsync(Socket listener, Func<Socket, Task> take, Action<string> onTrouble)
    {
        bool isInTrouble = false;
        while (true)
        {
            try
            {
                await take(await listener.AcceptAsync().ConfigureAwait(false)).ConfigureAwait(false);
                isInTrouble = false;

                // During a flood, another connection is always waiting. Yield, so that the connections that already have a slot are served first.
                await Task.Yield();
            }
            catch (Exception error) when (TcpSockets.IsConnectionGone(error))
            {
                if (error is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted }) return;

                // The process is out of file descriptors, or a connection was closed before it was accepted. Neither is fatal for the node.
                if (!isInTrouble) onTrouble(error.Message);
                isInTrouble = true;
                await Task.Delay(Pause).ConfigureAwait(false);
            }
        }
    }
}
