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

    /// <summary>Returns a response as the opening side must treat it. An older node accepts a newer release, so the opening side has to reject it.</summary>
    public static ServerHello Review(ServerHello response, ClientHello sent)
    {
        // A client does not learn a node's feature level. Release 0.8 gives it one of these two wire versions.
        bool isOld = response.Release != ReleaseNumber.None ? response.Release.IsBefore(ReleaseNumber.Previous)
            : sent.IsFromNode ? HasOldLevel(response.Directory)
            : response.Version is not (Handshake.ClientVersion or Handshake.PeerVersion);
        return isOld && response.Status == HandshakeStatus.Ok ? response with { Status = HandshakeStatus.UnsupportedVersion, Version = 0 } : response;
    }

    /// <summary>
    /// Returns whether a hello comes from a release that is too old. Clients of 0.5 to 0.7 cannot be told from those of 0.8, and use the same protocol.
    /// </summary>
    public static bool IsTooOld(ClientHello hello) => hello.Release != ReleaseNumber.None ? hello.Release.IsBefore(ReleaseNumber.Previous)
        : hello.IsFromNode ? HasOldLevel(hello.Directory)
        : hello.VersionMax < Handshake.ClientVersion;

    /// <summary>Release 0.8 is the only one without a release number that supports feature level 0.8.</summary>
    private static bool HasOldLevel(in DirectoryStamp node) => node.Incarnation.Level is var level && level != FeatureLevel.None && level < FeatureLevel.Sixth;

    private static HandshakeStatus Validate(ClientHello hello, HandshakeIdentity own)
    {
        bool peer = hello.IsFromNode;
        if (hello.VersionMin == 0 || hello.VersionMin > hello.VersionMax || peer == hello.Sender.IsNone) return HandshakeStatus.BadHello;
        if (IsTooOld(hello) || hello.VersionMin > own.VersionMax || hello.VersionMax < own.VersionMin) return HandshakeStatus.UnsupportedVersion;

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
