using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;

namespace DEngine.Network.Tls;

/// <summary>An accepted connection whose handshake is done.</summary>
/// <param name="Socket">Holds the connection's place. Disposing of it ends the connection.</param>
/// <param name="Stream">Decrypted.</param>
/// <param name="Certificate">The other side's, verified; null: it has shown none.</param>
internal sealed record TlsConnection(Socket Socket, Stream Stream, X509Certificate2? Certificate)
{
    /// <summary>What the port has read from the stream already.</summary>
    public ReadOnlyMemory<byte> Received { get; init; }

    /// <summary>False: the node admits no peer, so no certificate is a member's, whatever its usages.</summary>
    public bool MayBeMember { get; init; } = true;

    public bool IsHttp2 { get; init; }

    /// <summary>The other side would have taken HTTP/1.1 too, as a client of gRPC would not.</summary>
    public bool OffersHttp1 { get; init; }

    /// <summary>Why the other side is refused, which it is told before the connection is closed; null: it may stay.</summary>
    public string? Refusal { get; init; }
}
