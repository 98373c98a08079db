using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Tls;

namespace DEngine.Connection;

/// <summary>Socket helpers that all connections share.</summary>
internal static class TcpSockets
{
    private const int TcpLevel = 6;
    private const int TcpUserTimeoutOnLinux = 18;
    private const int TcpDeferAcceptOnLinux = 9;

    public static void Prepare(Socket socket, ConnectionOptions options)
    {
        if (socket.AddressFamily == AddressFamily.Unix) return;
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 15);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 5);
        if (!OperatingSystem.IsLinux()) return;

        // Without this option, a connection across a healed partition waits for TCP's own backoff, which can take minutes.
        int milliseconds = (int)options.UnacknowledgedTimeout.TotalMilliseconds;
        socket.SetRawSocketOption(TcpLevel, TcpUserTimeoutOnLinux, MemoryMarshal.AsBytes(new ReadOnlySpan<int>(in milliseconds)));
    }

    /// <summary>
    /// Makes the listener accept a connection only when its first bytes have arrived, or after a second. The connection can then identify itself before a flood
    /// of connections evicts it.
    /// </summary>
    public static void DeferAccept(Socket listener)
    {
        if (OperatingSystem.IsLinux()) listener.SetRawSocketOption(TcpLevel, TcpDeferAcceptOnLinux, BitConverter.GetBytes(1));
    }

    /// <summary>Returns the remote address, without its port.</summary>
    public static IPAddress SourceOf(Socket socket)
    {
        try
        {
            if (socket.RemoteEndPoint is not IPEndPoint { Address: var address }) return IPAddress.None;
            return address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address;
        }
        catch (Exception error) when (IsConnectionGone(error))
        {
            return IPAddress.None;
        }
    }

    /// <summary>Sends all the bytes.</summary>
    public static async ValueTask SendAllAsync(Socket socket, ReadOnlyMemory<byte> bytes, CancellationToken cancellationToken = default)
    {
        while (!bytes.IsEmpty)
        {
            int sent = await socket.SendAsync(bytes, SocketFlags.None, cancellationToken).ConfigureAwait(false);
            bytes = bytes[sent..];
        }
    }

    /// <summary>Signals to the remote side that nothing more will be sent.</summary>
    public static Task EndSendingAsync(Stream stream)
    {
        if (stream is SslStream secure) return secure.ShutdownAsync();
        ((NetworkStream)stream).Socket.Shutdown(SocketShutdown.Send);
        return Task.CompletedTask;
    }

    /// <summary>Returns whether an exception means that the connection is gone, rather than that this code has a bug.</summary>
    public static bool IsConnectionGone(Exception error) =>
        error is SocketException or IOException or ObjectDisposedException or OperationCanceledException;

    /// <summary>
    /// Returns a human-readable reason for an error. The operating system's message for an unresolved name is replaced, because it does not say what the
    /// problem is.
    /// </summary>
    public static string ReasonOf(Exception error) =>
        IsUnresolved(error) ? "its name cannot be resolved"
            : error is IOException { InnerException: SocketException cause } and not TlsException ? cause.Message : error.Message;

    public static bool IsUnresolved(Exception error) =>
        error is SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData or SocketError.NoRecovery };

    /// <summary>Connects, sends the handshake, and reads the response.</summary>
    /// <inheritdoc cref="TcpDialer.DialAsync" path="/exception"/>
    public static async Task<EstablishedConnection> ConnectAsync(
        string host, int port, ClientHello hello, ConnectionOptions options, CancellationToken cancellationToken)
    {
        // A peer performs the handshake on one address at a time, because a node closes a peer's connection when a later one sends its handshake.
        using var turn = new SemaphoreSlim(hello.IsFromNode ? 1 : int.MaxValue);
        (Socket socket, (Stream stream, ServerHello serverHello)) =
            await TcpDialer.DialStreamAsync(host, port, options, ExchangeHellosAsync, cancellationToken).ConfigureAwait(false);
        return new EstablishedConnection(socket, serverHello) { Stream = stream };

        async Task<(Stream, ServerHello)> ExchangeHellosAsync(Stream opened, CancellationToken lost)
        {
            await turn.WaitAsync(lost).ConfigureAwait(false);
            try
            {
                return (opened, await TcpDialer.WithinTimeoutAsync(options, TimeProvider.System, deadline => HandshakeAsync(opened, hello, deadline), lost)
                    .ConfigureAwait(false));
            }
            catch
            {
                turn.Release();
                throw;
            }
        }
    }

    /// <summary>
    /// Sends the handshake and reads the response. It reads nothing after the response, because those bytes belong to the connection. A stream that cannot peek
    /// is read byte by byte.
    /// </summary>
    public static async Task<ServerHello> HandshakeAsync(Stream stream, ClientHello hello, CancellationToken cancellationToken)
    {
        Socket? plain = (stream as NetworkStream)?.Socket;
        byte[] buffer = new byte[Handshake.HelloBytesMax];
        await stream.WriteAsync(buffer.AsMemory(0, Handshake.Write(buffer, hello)), cancellationToken).ConfigureAwait(false);
        for (int received = 0; ;)
        {
            int count = plain is null
                ? await stream.ReadAsync(buffer.AsMemory(received, Math.Min(1, buffer.Length - received)), cancellationToken).ConfigureAwait(false)
                : await plain.ReceiveAsync(buffer.AsMemory(received), SocketFlags.Peek, cancellationToken).ConfigureAwait(false);
            if (count == 0) throw new IOException("closed by the other side without a response");
            if (buffer[0] == TlsRejection.FirstByte)
                throw await TlsRejection.ReadAsync(stream, buffer.AsMemory(0, plain is null ? count : 0), cancellationToken).ConfigureAwait(false);
            HelloStatus status = Handshake.Parse(buffer.AsSpan(0, received + count), out ServerHello? serverHello, out int length);
            if (status is not (HelloStatus.Ok or HelloStatus.NeedMore)) throw new IOException("the server at this address is not a DEngine node");
            int end = serverHello is null ? received + count : length;
            received += plain is null
                ? count
                : await plain.ReceiveAsync(buffer.AsMemory(received..end), SocketFlags.None, cancellationToken).ConfigureAwait(false);
            if (serverHello is not null && received == end) return serverHello;
        }
    }
}

/// <summary>An outgoing connection, and the node's response to its handshake.</summary>
internal sealed record EstablishedConnection(Socket Socket, ServerHello ServerHello)
{
    /// <summary>The stream that carries the frames, with or without TLS. It owns the socket.</summary>
    public required Stream Stream { get; init; }
}
