using DEngine.Protocol.Primitives;

namespace DEngine.Core.Writes;

/// <summary>The kind of caller that is waiting for a response.</summary>
internal enum ReplyRoute : byte
{
    /// <summary>A caller that is reached through <see cref="Nodes.IReplySink"/>. The ID is its token.</summary>
    Sink = 0,

    /// <summary>A follower that forwarded the write. The ID is the one that the follower assigned.</summary>
    Peer = 1,

    /// <summary>The node's own session. The ID identifies the attempt.</summary>
    OwnSession = 2,

    /// <summary>No caller is waiting for the response.</summary>
    Nobody = 3,
}

/// <summary>The destination of a response.</summary>
internal readonly record struct ReplyTarget(ReplyRoute Route, NodeId Peer, ulong Id)
{
    public static ReplyTarget Nobody => new(ReplyRoute.Nobody, NodeId.None, 0);

    public static ReplyTarget Sink(ulong token) => new(ReplyRoute.Sink, NodeId.None, token);

    public static ReplyTarget ForPeer(NodeId peer, ulong id) => new(ReplyRoute.Peer, peer, id);

    public static ReplyTarget OwnSession(ulong attempt) => new(ReplyRoute.OwnSession, NodeId.None, attempt);
}
