using System.ComponentModel;
using DEngine.Core.EventLoop;
using DEngine.Core.Members;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Threads;

namespace DEngine.Network.Peers;

/// <summary>The ways to all peers. The node says which there are (<see cref="SetRoutes"/>).</summary>
/// <param name="own">What this node says of itself.</param>
/// <param name="options">Limits.</param>
/// <param name="observer">Told what happens to connections.</param>
/// <param name="onFatal">A link has ended by an unexpected exception: the node must not go on without it.</param>
/// <param name="onGreeting">Told what a peer says of its directory in each answer to a greeting, also where it refuses this node. Any thread.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PeerNetwork(
    HandshakeIdentity own, TransportOptions options, ITransportObserver observer, Action<Exception> onFatal, Action<NodeId, DirectoryStamp>? onGreeting = null)
    : INodeNetwork, IAsyncDisposable
{
    private readonly List<Task> _running = [];
    private volatile PeerLink[] _links = [];

    /// <summary>A second link to each peer that has been sent a heartbeat or an answer to one: no entry or snapshot is in their way there.</summary>
    private volatile PeerLink[] _ahead = [];
    private DirectoryStamp _directory = own.Directory;
    private bool _isStarted;
    private long _droppedBefore;

    /// <summary>Frames that were dropped because too many were waiting. Any thread.</summary>
    public long DroppedFrames => Volatile.Read(ref _droppedBefore) + _links.Sum(link => link.DroppedFrames);

    /// <inheritdoc cref="PeerLink.Adopt"/>
    internal Func<Stream, Stream> Adopt { get; init; } = static stream => stream;

    /// <summary>What this node says of its directory from now on: every peer is told at once, in a new greeting. Loop thread, or before it starts.</summary>
    public void SetDirectory(in DirectoryStamp stamp)
    {
        _directory = stamp;
        foreach (PeerLink link in _links.Concat(_ahead)) link.SetDirectory(stamp);
    }

    /// <inheritdoc/>
    public void SetRoutes(IReadOnlyList<PeerRoute> routes)
    {
        PeerLink[] before = [.. _links, .. _ahead];
        _links = [.. routes.Select(LinkFor)];
        _ahead = [.. _ahead.Where(link => Find(link.Peer) is not null)];
        foreach (PeerLink link in _ahead) link.SetAddresses(Find(link.Peer)!.Addresses);
        foreach (PeerLink gone in before.Except(_links).Except(_ahead))
        {
            Interlocked.Add(ref _droppedBefore, gone.DroppedFrames);
            gone.Stop();
        }

        _running.RemoveAll(task => task.IsCompleted);
        if (_isStarted) _running.AddRange(_links.Except(before).Select(RunAsync));
    }

    /// <summary>Starts dialling. Once, before the loop starts.</summary>
    public void Start()
    {
        _isStarted = true;
        _running.AddRange(_links.Select(RunAsync));
    }

    /// <inheritdoc/>
    public void Send(NodeId target, ReadOnlySpan<byte> frame) => Find(target)?.Append(frame);

    /// <inheritdoc/>
    /// <remarks>Only to the process that entries reach: a peer that gets none must not look healthy.</remarks>
    public void SendAhead(NodeId target, ReadOnlySpan<byte> frame)
    {
        if (Find(target) is not { IsConnected: true } link) return;
        PeerLink ahead = Find(_ahead, target) ?? OpenAhead(link);
        (ahead.IsConnected && ahead.Answering == link.Answering ? ahead : link).Append(frame);
    }

    /// <inheritdoc/>
    public void Flush()
    {
        foreach (PeerLink link in _ahead) link.Flush();
        foreach (PeerLink link in _links) link.Flush();
    }

    /// <summary>The peer has connected to this node and said what its directory is, so it can be connected to. Any thread.</summary>
    public void OnPeerSeen(NodeId peer, DirectoryStamp said)
    {
        Find(peer)?.OnSeen(said);
        Find(_ahead, peer)?.OnSeen(said);
    }

    /// <inheritdoc cref="TcpPortServices.OnPeerHeard"/>
    internal void OnPeerHeard(NodeId peer, MessageKind kind)
    {
        Find(peer)?.OnHeard(kind);
        Find(_ahead, peer)?.OnHeard(kind);
    }

    /// <summary>Where a peer is looked for first; null: nowhere. Any thread.</summary>
    public string? AddressOf(NodeId peer) => Find(peer)?.Addresses[0];

    /// <inheritdoc/>
    public string? ConnectedAt(NodeId peer) => Find(peer)?.ConnectedAt;

    /// <inheritdoc cref="HandshakeIdentity.ConnectedAs"/>
    public DirectoryStamp ConnectedAs(NodeId peer) => Find(peer)?.ConnectedTo ?? default;

    /// <inheritdoc/>
    public bool IsConnected(NodeId peer) => Find(peer)?.IsConnected ?? false;

    /// <inheritdoc/>
    public Incarnation AnsweringAt(NodeId peer) => Find(peer)?.Answering ?? Incarnation.None;

    /// <summary>Closes all connections. After the loop has ended.</summary>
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

            // The second link takes the same way. If it carries only answers to a peer without receipts, it cannot notice the silence itself.
            OnSilent = (_, _) => Find(_ahead, route.Peer)?.Renew(),
        };
        link.SetAddresses(route.Addresses);
        return link;
    }

    private PeerLink OpenAhead(PeerLink beside)
    {
        var link = new PeerLink(HelloTo(beside.Peer) with { Role = ConnectionRole.Heartbeats }, options, observer: null, onGreeting: null)
        {
            Adopt = Adopt,
            OnSilent = (address, reason) => observer.OnPeerLost(beside.Peer, address, $"for heartbeats, {reason}"),
        };
        link.SetAddresses(beside.Addresses);
        _ahead = [.. _ahead, link];
        _running.Add(RunAsync(link));
        return link;
    }

    private Task RunAsync(PeerLink link) => VitalTask.RunAsync(link.RunAsync, onFatal);

    private ClientHello HelloTo(NodeId peer) => new()
    {
        VersionMin = own.VersionMin,
        VersionMax = Math.Max(own.VersionMax, Receipt.WireVersion),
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
