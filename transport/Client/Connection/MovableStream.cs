using System.Net.Sockets;

namespace DEngine.Connection;

/// <summary>The socket stream below TLS. After the handshake, a node's event loop can take over its reads and writes, transparently to TLS.</summary>
internal class MovableStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    /// <summary>The stream that reads and writes the socket from now on. Set it only while no read or write is in progress.</summary>
    public Stream? Driver { get; set; }

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
        Driver?.ReadAsync(buffer, cancellationToken) ?? base.ReadAsync(buffer, cancellationToken);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        Driver?.WriteAsync(buffer, cancellationToken) ?? base.WriteAsync(buffer, cancellationToken);

    protected override void Dispose(bool disposing)
    {
        if (disposing) Driver?.Dispose();
        base.Dispose(disposing);
    }
}
