using System.Net.Sockets;
using DEngine.Connection;

namespace DEngine.Network;

/// <summary>
/// Reads from a connection that has no place of its own yet. A flood pushes out thousands of those a second, and members wait behind them to be accepted. So
/// their end is no exception, which would cost more than everything else that is done for them.
/// </summary>
internal static class FirstBytes
{
    /// <returns>Bytes in the buffer; 0: the connection has ended, in whatever way. The deadline ends it.</returns>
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

    /// <summary>Disposing of a socket with a receive under way would reset it.</summary>
    public static void End(Socket socket)
    {
        try
        {
            socket.Shutdown(SocketShutdown.Both);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // It has ended already.
        }
    }
}
