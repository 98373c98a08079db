using System.Net;
using System.Net.Sockets;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Threads;

namespace DEngine.Connection;

/// <summary>
/// Connects and performs the handshake for a native client, without using the thread pool. Each address gets its own thread, which blocks in each step.
/// </summary>
internal static class DirectDialer
{
    /// <returns>The socket's stream, the stream for frames (which is a different stream with TLS), and the node's handshake response.</returns>
    /// <inheritdoc cref="TcpDialer.DialAsync" path="/exception"/>
    public static async Call<(DirectStream Wire, Stream Frames, ServerHello Answer)> ConnectAsync(
        string host, int port, ClientHello hello, ConnectionOptions options, CancellationToken cancellationToken) =>
        (await TcpDialer.RaceAsync(
            host, port, options, TimerThread.Shared,
            (target, raceEnded) => DedicatedThread.RunAsync(() => Attempt(target, host, hello, options, raceEnded)), cancellationToken)).Answer;

    private static (Socket, (DirectStream, Stream, ServerHello)) Attempt(
        IPEndPoint target, string host, ClientHello hello, ConnectionOptions options, CancellationToken raceEnded)
    {
        Socket socket = TcpDialer.SocketFor(target);
        var wire = new DirectStream(socket);
        Stream frames = wire;
        try
        {
            Step(deadline =>
            {
                wire.Connect(target, deadline);
                return Task.FromResult(true);
            });
            TcpDialer.OnConnected(socket, options);
            if (options.Tls is { } tls) frames = Step(deadline => tls.SecureAsync(wire, host, deadline));
            return (socket, (wire, frames, Step(deadline => TcpSockets.HandshakeAsync(frames, hello, deadline))));
        }
        catch
        {
            frames.Dispose();
            throw;
        }

        // The stream is blocking, so the task has already completed when it is returned.
        T Step<T>(Func<CancellationToken, Task<T>> step) => TcpDialer.WithinTimeoutAsync(options, TimerThread.Shared, step, raceEnded).GetAwaiter().GetResult();
    }
}
