using System.Net.Sockets;
using DEngine.Connection;

namespace DEngine.Network;

/// <summary>
/// Reads from a connection that has no slot of its own yet. A flood evicts thousands of such connections per second, while members wait after them to be
/// accepted. The end of such a connection therefore does not throw an exception, which would cost more than all other work for it.
/// </summary>
internal static class FirstBytes
{
    /// <returns>The number of bytes received, or 0 if the connection has ended for any reason. The connection is shut down when the deadline expires.</returns>
    public static async ValueTask<int> ReceiveAsync(Socket socket, Memory<byte> buffer, SocketFlags flags, CancellationToken deadline)
    {
        using CancellationTokenRegistration closing = deadline.Register(() => End(socket));
        if (socket.SafeHandle.IsClosed || deadline.IsCancellationRequested) return 0;
        var done = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var receive = new SocketAsyncEventArgs { SocketFlags = flags };
        receive.SetBuffer(buffer);
        receive.Completed += (_, _) => done.SetResult();
        if (socket.ReceiveAsync(receive)) await done.Task.ConfigureAwait(false);
        return receive.SocketError == SocketError.Success ? receive.BytesTransferred : 0;
    }

    /// <summary>Shuts a socket down. Disposing of it while a receive is in progress would reset the connection.</summary>
    public static void End(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // The connection has already ended.
        }
    }
}
