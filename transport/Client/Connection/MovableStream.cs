using System.Net.Sockets;

namespace DEngine.Connection;

/// <summary>A socket under TLS. After the handshake a node's loop can take its reading and writing over, which TLS does not notice.</summary>
internal class MovableStream(Socket socket) : NetworkStream(socket, ownsSocket: true)
{
    /// <summary>Reads and writes the socket from now on. Set while no read or write is under way.</summary>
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
