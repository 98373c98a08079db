using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Protocol.Wire.Greeting;

/// <summary>The information about itself that a node uses to respond to an incoming handshake.</summary>
internal sealed record HandshakeIdentity
{
    /// <summary>The ID of the node's cluster. See <see cref="Handshake.IsClusterId"/>.</summary>
    public required string ClusterId { get; init; }

    /// <summary>The node.</summary>
    public required NodeId Node { get; init; }

    /// <summary>
    /// Returns the directory stamp of the process that is currently connected under a node ID, or the default value if there is no such connection. It may be
    /// called on any thread.
    /// </summary>
    public Func<NodeId, DirectoryStamp> ConnectedAs { get; init; } = static _ => default;

    /// <summary>The oldest wire version that the node supports, at least 1.</summary>
    public ushort VersionMin { get; init; } = Handshake.WireVersion;

    /// <summary>The newest wire version that the node supports.</summary>
    public ushort VersionMax { get; init; } = Handshake.WireVersion;

    /// <summary>The maximum total size of a frame that the node accepts from a peer.</summary>
    public int PeerFrameBytesMax { get; init; } = FrameFormat.PeerFrameBytesMax;

    /// <summary>The maximum total size of a frame that the node accepts from a client.</summary>
    public int ClientFrameBytesMax { get; init; } = FrameFormat.ClientFrameBytesMax;

    /// <summary>The node's data directory, its incarnation, and the lineage that its log currently belongs to.</summary>
    public DirectoryStamp Directory { get; init; }

    /// <summary>Whether the node is stopping.</summary>
    public bool Stopping { get; init; }
}

/// <summary>Decides whether a connection is accepted, and which wire version and frame size it uses. Stateless and thread-safe.</summary>
internal static class HandshakePolicy
{
    /// <summary>
    /// Returns the response to a hello. If there are several problems, it reports the one to fix first. The order is the hello itself, its version, its
    /// destination, the sender, and the sender's lineage (Z6). A stopping node is a transient condition, so it comes last.
    /// </summary>
    public static ServerHello Answer(ClientHello hello, HandshakeIdentity own)
    {
        HandshakeStatus status = Validate(hello, own);
        bool ok = status == HandshakeStatus.Ok;
        return new ServerHello
        {
            Version = ok ? Math.Min(hello.VersionMax, own.VersionMax) : (ushort)0,
            Status = status,
            ClusterId = own.ClusterId,
            Node = own.Node,
            FrameBytesMax = hello.IsFromNode ? own.PeerFrameBytesMax : own.ClientFrameBytesMax,
            Directory = hello.IsFromNode ? own.Directory : new DirectoryStamp(own.Directory.Directory, default, own.Directory.History),
        };
    }

    /// <summary>Returns the response to bytes that start like a hello but are invalid (<see cref="HelloStatus.Invalid"/>).</summary>
    public static ServerHello AnswerInvalid(HandshakeIdentity own) => new()
    {
        Version = 0,
        Status = HandshakeStatus.BadHello,
        ClusterId = own.ClusterId,
        Node = own.Node,
        FrameBytesMax = own.ClientFrameBytesMax,
    };

    private static HandshakeStatus Validate(ClientHello hello, HandshakeIdentity own)
    {
        bool peer = hello.IsFromNode;
        if (hello.VersionMin == 0 || hello.VersionMin > hello.VersionMax || peer == hello.Sender.IsNone) return HandshakeStatus.BadHello;
        if (hello.VersionMin > own.VersionMax || hello.VersionMax < own.VersionMin) return HandshakeStatus.UnsupportedVersion;

        bool anyCluster = !peer && hello.ClusterId.Length == 0;
        if (!anyCluster && !string.Equals(hello.ClusterId, own.ClusterId, StringComparison.Ordinal)) return HandshakeStatus.WrongCluster;
        if (!hello.Target.IsNone && hello.Target != own.Node) return HandshakeStatus.WrongNode;
        if (peer && (hello.Sender == own.Node || IsTaken(hello.Directory, own.ConnectedAs(hello.Sender)))) return HandshakeStatus.NumberTaken;
        if (peer && !own.Directory.History.IsRelatedTo(hello.Directory.History)) return HandshakeStatus.OtherHistory;
        return own.Stopping ? HandshakeStatus.Stopping : HandshakeStatus.Ok;
    }

    /// <summary>
    /// Returns whether a sender with a new data directory uses the node ID of a node that is running at another address. Only the handshake can report this to
    /// the sender, because frames for that ID go to the other node.
    /// </summary>
    private static bool IsTaken(in DirectoryStamp sender, in DirectoryStamp connected) =>
        sender.History.IsNone && !connected.Directory.IsNone && connected.Directory != sender.Directory && connected.Address != sender.Address;
}
