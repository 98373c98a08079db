using DEngine.Connection;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network;

/// <summary>The limits and timeouts of a node's sockets.</summary>
internal sealed record TransportOptions : ConnectionOptions
{
    /// <summary>Gets the maximum number of concurrent client connections, including HTTP. Cluster members have additional slots.</summary>
    public int ConnectionsMax { get; init; } = 10_000;

    /// <summary>The heap memory that an idle connection uses.</summary>
    internal const int ConnectionBytes = 32 << 10;

    /// <summary>Whether an operator has set <see cref="ConnectionsMax"/>, in which case it applies even under memory pressure.</summary>
    internal bool IsConnectionsMaxExplicit { get; init; }

    /// <summary>Gets the number of additional slots for health checks. Nodes that want to join get the same number. It must be at least 1.</summary>
    public int SparePlaces { get; init; } = 32;

    /// <summary>
    /// Gets the maximum total size of the long requests and responses that all native clients hold at the same time. Beyond it, a request is rejected as
    /// Overloaded, and a response is streamed from the store.
    /// </summary>
    public long ClientBytesMax { get; init; } = 32 << 20;

    /// <summary>Gets the time after which a native client that is still sending one long request, or receiving one long response, is disconnected.</summary>
    public TimeSpan LongFrameTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>Gets how long a connection may take to identify itself as a member's when no client slot is free.</summary>
    public TimeSpan MemberHelloTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Gets how long a new connection may take to identify itself.</summary>
    public TimeSpan HelloTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Gets the initial delay before a peer is redialed. It doubles with each attempt, with jitter.</summary>
    public TimeSpan RedialMin { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>Gets the maximum delay before a peer is redialed.</summary>
    public TimeSpan RedialMax { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// A connection to a peer is closed and redialed if nothing has got through for this long. It should be several times <see cref="ReceiptInterval"/>.
    /// </summary>
    internal TimeSpan PeerSilenceTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The interval at which this node tells a peer, on a connection that the peer has dialed, how many bytes it has received.</summary>
    internal TimeSpan ReceiptInterval { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Gets the maximum number of bytes that may wait to be sent to one peer, unless a single frame is larger. Further frames are dropped and counted.
    /// </summary>
    public int PeerPendingBytesMax { get; init; } = 32 << 20;

    /// <summary>Gets the maximum number of frames that may wait to be sent to one peer.</summary>
    public int PeerPendingFramesMax { get; init; } = 4096;

    /// <summary>Gets the maximum number of pending requests from one native client. At this limit, its next request is not read.</summary>
    public int ClientRequestsInFlightMax { get; init; } = 4096;

    /// <summary>Gets the maximum number of entries in one scan by a native client, whatever limit it requests.</summary>
    public int ScanEntriesMax { get; init; } = 10_000;

    /// <summary>Gets the maximum total size of a frame between peers.</summary>
    public int PeerFrameBytesMax { get; init; } = FrameFormat.PeerFrameBytesMax;
}
