using DEngine.Protocol.Wire.Frames;
using DEngine.Tls;

namespace DEngine.Connection;

/// <summary>The limits and timeouts of a connection to a node, whether a client or another node opens it.</summary>
internal record ConnectionOptions
{
    /// <summary>How long each step of connecting may take: the name lookup, the connection to one address, and the handshake.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>How long sent bytes may remain unacknowledged by the other machine before the connection is closed. It applies only on Linux.</summary>
    public TimeSpan UnacknowledgedTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The maximum size of a complete frame from or to a native client, in bytes.</summary>
    public int ClientFrameBytesMax { get; init; } = FrameFormat.ClientFrameBytesMax;

    internal NameResolver Names { get; init; } = NameResolver.Default;

    /// <summary>The TLS settings for outgoing connections, or null to connect in clear text.</summary>
    internal TlsDialing? Tls { get; init; }
}
