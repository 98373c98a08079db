using System.ComponentModel;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Protocol.Wire.Greeting;

/// <summary>What a node says of itself when it is connected to.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record HandshakeIdentity
{
    /// <summary>The cluster it belongs to; see <see cref="Handshake.IsClusterId"/>.</summary>
    public required string ClusterId { get; init; }

    /// <summary>The node.</summary>
    public required NodeId Node { get; init; }

    /// <summary>What the process that this node is connected to under a number says of its directory; default: there is no connection. Any thread.</summary>
    public Func<NodeId, DirectoryStamp> ConnectedAs { get; init; } = static _ => default;

    /// <summary>Oldest version of the wire format that it can speak, 1 and up.</summary>
    public ushort VersionMin { get; init; } = Handshake.WireVersion;

    /// <summary>Newest version of the wire format that it can speak.</summary>
    public ushort VersionMax { get; init; } = Handshake.WireVersion;

    /// <summary>Largest whole frame that it accepts from a peer.</summary>
    public int PeerFrameBytesMax { get; init; } = FrameFormat.PeerFrameBytesMax;

    /// <summary>Largest whole frame that it accepts from a client.</summary>
    public int ClientFrameBytesMax { get; init; } = FrameFormat.ClientFrameBytesMax;

    /// <summary>The directory that it runs on, in which life, and the history that its log belongs to by now.</summary>
    public DirectoryStamp Directory { get; init; }

    /// <summary>Whether it is stopping.</summary>
    public bool Stopping { get; init; }
}

/// <summary>Decides whether a connection is accepted, and how the two sides will speak. Pure; callable from any thread.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HandshakePolicy
{
    /// <summary>
    /// Answers a hello. Where more than one thing is wrong the answer names the one that is to be mended first: the hello itself, then its
    /// version, then where it was sent to, then the sender, then its history (Z6); what passes by itself, stopping, comes last.
    /// </summary>
    public static ServerHello Answer(ClientHello hello, HandshakeIdentity own)
    {
        HandshakeStatus status = Judge(hello, own);
        bool ok = status == HandshakeStatus.Ok;
        return new ServerHello
        {
            Version = ok ? Math.Min(hello.VersionMax, own.VersionMax) : (ushort)0,
            Status = status,
            ClusterId = own.ClusterId,
            Node = own.Node,
            FrameBytesMax = hello.Role != ConnectionRole.Client ? own.PeerFrameBytesMax : own.ClientFrameBytesMax,
            Directory = hello.Role != ConnectionRole.Client ? own.Directory : new DirectoryStamp(own.Directory.Directory, default, own.Directory.History),
        };
    }

    /// <summary>Answers bytes that begin like a hello and are none (<see cref="HelloStatus.Invalid"/>).</summary>
    public static ServerHello AnswerInvalid(HandshakeIdentity own) => new()
    {
        Version = 0,
        Status = HandshakeStatus.BadHello,
        ClusterId = own.ClusterId,
        Node = own.Node,
        FrameBytesMax = own.ClientFrameBytesMax,
    };

    private static HandshakeStatus Judge(ClientHello hello, HandshakeIdentity own)
    {
        bool peer = hello.Role != ConnectionRole.Client;
        if (hello.VersionMin == 0 || hello.VersionMin > hello.VersionMax || peer == hello.Sender.IsNone) return HandshakeStatus.BadHello;
        if (hello.VersionMin > own.VersionMax || hello.VersionMax < own.VersionMin) return HandshakeStatus.UnsupportedVersion;

        bool anyCluster = !peer && hello.ClusterId.Length == 0;
        if (!anyCluster && !string.Equals(hello.ClusterId, own.ClusterId, StringComparison.Ordinal)) return HandshakeStatus.WrongCluster;
        if (!hello.Target.IsNone && hello.Target != own.Node) return HandshakeStatus.WrongNode;
        if (peer && (hello.Sender == own.Node || IsTaken(hello.Directory, own.ConnectedAs(hello.Sender)))) return HandshakeStatus.NumberTaken;
        if (peer && !own.Directory.History.IsRelatedTo(hello.Directory.History)) return HandshakeStatus.OtherHistory;
        return own.Stopping ? HandshakeStatus.Stopping : HandshakeStatus.Ok;
    }

    /// <summary>A new directory has the number of a node that runs at another address. No frame could tell it so: those go to that node.</summary>
    private static bool IsTaken(in DirectoryStamp sender, in DirectoryStamp connected) =>
        sender.History.IsNone && !connected.Directory.IsNone && connected.Directory != sender.Directory && connected.Address != sender.Address;
}
