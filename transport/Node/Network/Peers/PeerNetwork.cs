using DEngine.Core.EventLoop;
using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Threads;

namespace DEngine.Network.Peers;

/// <summary>The links to all peers. The node specifies the peers with <see cref="SetRoutes"/>.</summary>
/// <param name="own">The identity that this node presents in handshakes.</param>
/// <param name="options">The limits and timeouts.</param>
/// <param name="observer">The observer that is notified of connection events.</param>
/// <param name="onFatal">Called when a link has ended with an unexpected exception. The node must not continue without that link.</param>
/// <param name="onGreeting">
/// Receives the directory stamp in each of a peer's handshake responses, even if the peer rejects this node. It may be called on any thread.
/// </param>
internal sealed class PeerNetwork(
    HandshakeIdentity own, TransportOptions options, ITransportObserver observer, Action<Exception> onFatal, Action<NodeId, DirectoryStamp>? onGreeting = null)
    : INodeNetwork, IAsyncDisposable
{
    private readonly List<Task> _running = [];
    private volatile PeerLink[] _links = [];

    /// <summary>
    /// A second link to each peer that has been sent a heartbeat or a heartbeat response. On that link, those messages do not wait for entries or
    /// snapshots.
    /// </summary>
    private volatile PeerLink[] _heartbeatLinks = [];
    private DirectoryStamp _directory = own.Directory;
    private bool _isStarted;
    private long _droppedBefore;

    /// <summary>Gets the number of frames that were dropped because too many were waiting. Thread-safe.</summary>
    public long DroppedFrames => Volatile.Read(ref _droppedBefore) + _links.Sum(link => link.DroppedFrames);

    /// <inheritdoc cref="PeerLink.Adopt"/>
    internal Func<Stream, Stream> Adopt { get; init; } = static stream => stream;

    /// <summary>
    /// Sets the directory stamp that this node presents from now on. If the change requires it, every peer is notified immediately with a new handshake. Call
    /// it only on the event loop, or before the loop starts.
    /// </summary>
    public void SetDirectory(in DirectoryStamp stamp)
    {
        _directory = stamp;
        foreach (PeerLink link in _links.Concat(_heartbeatLinks)) link.SetDirectory(stamp);
    }

    /// <inheritdoc/>
    public void SetRoutes(IReadOnlyList<PeerRoute> routes)
    {
        PeerLink[] before = [.. _links, .. _heartbeatLinks];
        _links = [.. routes.Select(LinkFor)];
        _heartbeatLinks = [.. _heartbeatLinks.Where(link => Find(link.Peer) is not null)];
        foreach (PeerLink link in _heartbeatLinks) link.SetAddresses(Find(link.Peer)!.Addresses);
        foreach (PeerLink gone in before.Except(_links).Except(_heartbeatLinks))
        {
            Interlocked.Add(ref _droppedBefore, gone.DroppedFrames);
            gone.Stop();
        }

        _running.RemoveAll(task => task.IsCompleted);
        if (_isStarted) _running.AddRange(_links.Except(before).Select(RunAsync));
    }

    /// <summary>Starts dialing. Call it only once, before the event loop starts.</summary>
    public void Start()
    {
        _isStarted = true;
        _running.AddRange(_links.Select(RunAsync));
    }

    /// <inheritdoc/>
    public void Send(NodeId target, ReadOnlySpan<byte> frame) => Find(target)?.Append(frame);

    /// <inheritdoc/>
    /// <remarks>The frame is sent only to the process that also receives the entries, because a peer that receives none must not look healthy.</remarks>
    public void SendAhead(NodeId target, ReadOnlySpan<byte> frame)
    {
        if (Find(target) is not { IsConnected: true } link) return;
        PeerLink ahead = Find(_heartbeatLinks, target) ?? OpenHeartbeatLink(link);
        (ahead.IsConnected && ahead.RespondingIncarnation == link.RespondingIncarnation ? ahead : link).Append(frame);
    }

    /// <inheritdoc/>
    public void Flush()
    {
        foreach (PeerLink link in _heartbeatLinks) link.Flush();
        foreach (PeerLink link in _links) link.Flush();
    }

    /// <summary>Reports that a peer has connected to this node and presented its directory stamp, so it can be dialed now. Thread-safe.</summary>
    public void OnPeerSeen(NodeId peer, DirectoryStamp said)
    {
        Find(peer)?.OnInboundConnection(said);
        Find(_heartbeatLinks, peer)?.OnInboundConnection(said);
    }

    /// <summary>Returns the first address at which a peer is dialed, or null if there is no route to it. Thread-safe.</summary>
    public string? AddressOf(NodeId peer) => Find(peer)?.Addresses[0];

    /// <inheritdoc/>
    public string? ConnectedAt(NodeId peer) => Find(peer)?.ConnectedAt;

    /// <inheritdoc cref="HandshakeIdentity.ConnectedAs"/>
    public DirectoryStamp ConnectedAs(NodeId peer) => Find(peer)?.ConnectedTo ?? default;

    /// <inheritdoc/>
    public bool IsConnected(NodeId peer) => Find(peer)?.IsConnected ?? false;

    /// <inheritdoc/>
    public Incarnation AnsweringAt(NodeId peer) => Find(peer)?.RespondingIncarnation ?? Incarnation.None;

    /// <summary>Closes all connections. Call it after the event loop has stopped.</summary>
    public async ValueTask DisposeAsync()
    {
        SetRoutes([]);
        await Task.WhenAll(_running).ConfigureAwait(false);
    }

    private PeerLink LinkFor(PeerRoute route)
    {
        PeerLink link = Find(route.Peer) ?? new PeerLink(HelloTo(route.Peer), options, observer, onGreeting)
        {
            Adopt = Adopt,

            // Reconnect the second link too, because it takes the same network path. It cannot detect the silence itself if it carries only
            // responses, and the peer is too old to report how many bytes it has received.
            OnSilent = (_, _) => Find(_heartbeatLinks, route.Peer)?.Renew(),
        };
        link.SetAddresses(route.Addresses);
        return link;
    }

    private PeerLink OpenHeartbeatLink(PeerLink mainLink)
    {
        var link = new PeerLink(HelloTo(mainLink.Peer) with { Role = ConnectionRole.Heartbeats }, options, observer: null, onHandshake: null)
        {
            Adopt = Adopt,
            OnSilent = (address, reason) => observer.OnPeerLost(mainLink.Peer, address, $"for heartbeats, {reason}"),
        };
        link.SetAddresses(mainLink.Addresses);
        _heartbeatLinks = [.. _heartbeatLinks, link];
        _running.Add(RunAsync(link));
        return link;
    }

    private Task RunAsync(PeerLink link) => VitalTask.RunAsync(link.RunAsync, onFatal);

    private ClientHello HelloTo(NodeId peer) => new()
    {
        VersionMin = own.VersionMin,
        VersionMax = Math.Max(own.VersionMax, Handshake.PeerVersion),
        Role = ConnectionRole.Peer,
        ClusterId = own.ClusterId,
        Sender = own.Node,
        Target = peer,
        FrameBytesMax = own.PeerFrameBytesMax,
        Directory = _directory,
    };

    private PeerLink? Find(NodeId peer) => Find(_links, peer);

    private static PeerLink? Find(PeerLink[] links, NodeId peer)
    {
        foreach (PeerLink link in links)
        {
            if (link.Peer == peer) return link;
        }

        return null;
    }
}
