using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Protocol.Wire.Greeting;

/// <summary>The purpose of a connection. The values are sent on the wire, and must never change.</summary>
internal enum ConnectionRole : byte
{
    /// <summary>Another node of the cluster.</summary>
    Peer = 1,

    /// <summary>A native client.</summary>
    Client = 2,

    /// <summary>A second connection from another node, used only for heartbeats and their responses.</summary>
    Heartbeats = 3,

    /// <summary>A client that sends SQL to one database, in frames of its own. Releases before 0.9.0 reject its hello as invalid.</summary>
    Sql = 4,
}

/// <summary>
/// The result of a handshake. After any result other than <see cref="Ok"/>, the connection is closed. The values are sent on the wire, and must never change.
/// </summary>
internal enum HandshakeStatus : byte
{
    /// <summary>Frames may follow.</summary>
    Ok = 0,

    /// <summary>The two sides run releases that are not adjacent, or have no wire version in common.</summary>
    UnsupportedVersion = 1,

    /// <summary>This node belongs to a different cluster, which the response names.</summary>
    WrongCluster = 2,

    /// <summary>This is not the requested node. The response contains its actual node ID.</summary>
    WrongNode = 3,

    /// <summary>The sender's node ID is already used by this node, or by another running node.</summary>
    NumberTaken = 4,

    /// <summary>The node is stopping. Try another, or later.</summary>
    Stopping = 5,

    /// <summary>The hello was corrupted or inconsistent.</summary>
    BadHello = 6,

    /// <summary>
    /// This node's log belongs to a different lineage than the sender's, because one of the two clusters was restored from a backup or created again from
    /// scratch (Z6).
    /// </summary>
    OtherHistory = 7,

    /// <summary>The node has reached its limit on clients. Try another node, or try again later.</summary>
    Full = 8,
}

/// <summary>The first bytes that the opening side of a connection sends.</summary>
internal sealed record ClientHello
{
    /// <summary>Oldest version of the wire format that the sender can speak.</summary>
    public required ushort VersionMin { get; init; }

    /// <summary>Newest version of the wire format that the sender can speak.</summary>
    public required ushort VersionMax { get; init; }

    /// <summary>What the connection is for.</summary>
    public required ConnectionRole Role { get; init; }

    /// <summary>The ID of the cluster that the sender wants to reach. A client may leave it empty to accept any cluster, but a peer may not.</summary>
    public required string ClusterId { get; init; }

    /// <summary>The sender, if a peer; <see cref="NodeId.None"/> if a client.</summary>
    public required NodeId Sender { get; init; }

    /// <summary>The node that the sender wants to reach, or <see cref="NodeId.None"/> for any node.</summary>
    public required NodeId Target { get; init; }

    /// <summary>Largest whole frame that the sender accepts, at least <see cref="FrameFormat.MessageOverheadBytesMax"/>.</summary>
    public required int FrameBytesMax { get; init; }

    /// <summary>The directory that the sender runs on, if a peer; default if a client.</summary>
    public DirectoryStamp Directory { get; init; }

    /// <summary>The sender's release.</summary>
    public ReleaseNumber Release { get; init; } = ReleaseNumber.Current;

    /// <summary>Whether the sender claims to be a node.</summary>
    internal bool IsFromNode => Role is not (ConnectionRole.Client or ConnectionRole.Sql);
}

/// <summary>The response to a <see cref="ClientHello"/>.</summary>
internal sealed record ServerHello
{
    /// <summary>The version that both will speak; 0 unless <see cref="HandshakeStatus.Ok"/>.</summary>
    public required ushort Version { get; init; }

    /// <summary>Whether frames may follow.</summary>
    public required HandshakeStatus Status { get; init; }

    /// <summary>The cluster that the responding node belongs to.</summary>
    public required string ClusterId { get; init; }

    /// <summary>The responding node.</summary>
    public required NodeId Node { get; init; }

    /// <summary>The maximum total size of a frame that the responding node accepts on this connection.</summary>
    public required int FrameBytesMax { get; init; }

    /// <summary>Describes the responding node's data directory. A client receives only the directory's identity and lineage.</summary>
    public DirectoryStamp Directory { get; init; }

    /// <summary>The responding node's release.</summary>
    public ReleaseNumber Release { get; init; } = ReleaseNumber.Current;
}
