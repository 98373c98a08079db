using System.Net.Sockets;
using DEngine.Connection;

namespace DEngine.Network;

internal static class AcceptLoop
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    /// <summary>Accepts until the listener is closed.</summary>
    /// <param name="listener">Bound and listening.</param>
    /// <param name="take">Gets each connection; the next one is accepted after it.</param>
    /// <param name="onTrouble">Told why none can be accepted, once until one can again.</param>
    public static async Task RunAsync(Socket listener, Func<Socket, Task> take, Action<string> onTrouble)
    {
        bool isInTrouble = false;
        while (true)
        {
            try
            {
                await take(await listener.AcceptAsync().ConfigureAwait(false)).ConfigureAwait(false);
                isInTrouble = false;

                // In a flood there is always another one: those that have a place get their turn first.
                await Task.Yield();
            }
            catch (Exception error) when (TcpSockets.IsConnectionGone(error))
            {
                if (error is ObjectDisposedException or SocketException { SocketErrorCode: SocketError.OperationAborted }) return;

                // Out of descriptors, or a connection that was gone before it was accepted: neither ends a node.
                if (!isInTrouble) onTrouble(error.Message);
                isInTrouble = true;
                await Task.Delay(Pause).ConfigureAwait(false);
            }
        }
    }
}
