using System.ComponentModel;
using DEngine.Protocol.Wire.Frames;
using DEngine.Tls;

namespace DEngine.Connection;

/// <summary>Limits and times of a connection to a node, whether a client or another node opens it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public record ConnectionOptions
{
    /// <summary>How long each step of connecting may take: the look-up of the name, the connection to one address, and the handshake.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>Bytes that were sent and not acknowledged by the other machine for so long end the connection (Linux).</summary>
    public TimeSpan UnacknowledgedTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Largest whole frame from or to a native client.</summary>
    public int ClientFrameBytesMax { get; init; } = FrameFormat.ClientFrameBytesMax;

    internal NameResolver Names { get; init; } = NameResolver.Default;

    /// <summary>Null: connections are dialled in clear text.</summary>
    internal TlsDialing? Tls { get; init; }
}
