using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Network.Tls;

/// <summary>An accepted connection whose handshake is done.</summary>
/// <param name="Socket">The socket, which holds the connection's slot. Disposing of it closes the connection.</param>
/// <param name="Stream">The decrypted stream.</param>
/// <param name="Certificate">The remote side's verified certificate, or null if it presented no valid certificate.</param>
internal sealed record TlsConnection(Socket Socket, Stream Stream, X509Certificate2? Certificate)
{
    /// <summary>The bytes that the port has already read from the stream.</summary>
    public ReadOnlyMemory<byte> Received { get; init; }

    /// <summary>
    /// Whether the certificate may be a member's. It is false if the node accepts no peers, in which case no certificate counts as a member's, whatever its
    /// usages.
    /// </summary>
    public bool MayBeMember { get; init; } = true;

    public bool IsHttp2 { get; init; }

    /// <summary>Whether the remote side also offered HTTP/1.1, which a gRPC client does not.</summary>
    public bool OffersHttp1 { get; init; }

    /// <summary>The reason why the remote side is rejected, or null if it is accepted. The reason is sent to it before the connection is closed.</summary>
    public string? Rejection { get; init; }
}
