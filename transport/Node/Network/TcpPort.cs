using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Core.Identity;
using DEngine.Network.Access;
using DEngine.Network.Clients;
using DEngine.Network.Limits;
using DEngine.Network.Peers;
using DEngine.Network.Responses;
using DEngine.Network.Tls;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.EventLoop;
using DEngine.Runtime.Polling;
using DEngine.Threads;
using DEngine.Tls;

namespace DEngine.Network;

/// <summary>
/// A node's single port, which serves peers, native clients and HTTP. The first byte distinguishes them, also inside TLS. Any other connection is closed, which
/// is logged at most once a minute for each source.
/// </summary>
internal sealed partial class TcpPort : IAsyncDisposable
{
    private const byte TlsHandshake = 0x16;
    private const int EmptyLineBytesMax = 16;

    /// <summary>The minimum interval between two log messages about the same source.</summary>
    private static readonly TimeSpan RejectionInterval = TimeSpan.FromMinutes(1);

    private readonly Listeners _listeners;
    private readonly TcpPortServices _services;
    private readonly TransportOptions _options;
    private readonly PortConnectionSlots _slots;
    private readonly DeletedUsers? _deletedUsers;
    private readonly ByteBudget _memory;
    private readonly ByteBudget _readMemory;
    private readonly ResponseMemoryPool _responsePool;
    private readonly MonotonicClock _clock = new();
    private readonly Throttle<IPAddress> _rejected = new(RejectionInterval);
    private readonly ConcurrentDictionary<Socket, Task> _connections = new();
    private readonly Throttle<NodeId> _duplicatePeerWarnings = new(RejectionInterval);
    private readonly PeerConnections<Socket> _peers = new();
    private readonly PeerConnections<Socket> _heartbeats = new();
    private readonly ConcurrentDictionary<Socket, HistoryId> _histories = new();
    private readonly Lock _peersGate = new();
    private readonly ClientServices? _clients;
    private volatile HandshakeIdentity _identity;
    private Task _accepting = Task.CompletedTask;
    private volatile bool _isStopping;
    private long _beyondLimit;

    /// <param name="listener">A socket that is bound and listening (<see cref="Listen"/>). The port takes ownership of it.</param>
    /// <param name="services">The services to which connections are passed.</param>
    /// <param name="options">The limits and timeouts.</param>
    public TcpPort(Socket listener, TcpPortServices services, TransportOptions options)
        : this(new Listeners([listener ?? throw new ArgumentNullException(nameof(listener))]), services, options)
    {
    }

    internal TcpPort(Listeners listeners, TcpPortServices services, TransportOptions options)
    {
        ArgumentNullException.ThrowIfNull(services);
        _listeners = listeners;
        _services = services;
        _clients = services.Clients?.WithStoreService();
        _options = options;
        HeapAccount? heap = services.Clients?.Loop?.Heap;
        _slots = new PortConnectionSlots(
            options.ConnectionsMax, options.SparePlaces, static socket => ConnectionAuthentication.Of(socket)?.Owner ?? default,
            static socket => ConnectionAuthentication.Of(socket) is { IsLoggingIn: true }, static socket => ConnectionAuthentication.Of(socket)?.Use,
            count => heap is null || heap.Set(HeapUse.Connections, (long)count * TransportOptions.ConnectionBytes) <= 0 || options.IsConnectionsMaxExplicit)
        {
            IsUnauthenticated = static socket => ConnectionAuthentication.Of(socket) is { IsUnauthenticated: true },
        };
        if (_clients?.StoreService is { } service) _deletedUsers = new DeletedUsers(service.Access, _slots);
        heap?.MeasureConnections = () => (long)_slots.Clients * TransportOptions.ConnectionBytes;
        if (!options.IsConnectionsMaxExplicit) heap?.SetEvictor(HeapUse.Connections, EvictConnections);
        _memory = new ByteBudget(options.ClientBytesMax);
        _readMemory = new ByteBudget(options.ClientBytesMax / 2) { Heap = heap };
        _responsePool = new ResponseMemoryPool(options.ClientBytesMax) { Heap = heap };
        ushort version = services.Clients?.StoreService is null ? Handshake.PeerVersion : Handshake.ClientVersion;
        _identity = services.Identity with { VersionMax = Math.Max(services.Identity.VersionMax, version) };
    }

    /// <summary>Gets the current number of accepted connections, excluding those that were passed to the HTTP server.</summary>
    public int Connections => _connections.Count;

    /// <summary>Gets the current number of connections that count against <see cref="TransportOptions.ConnectionsMax"/>.</summary>
    public int ClientConnections => _slots.Clients;

    /// <summary>Gets the total number of connections that arrived while all client slots were in use.</summary>
    public long BeyondLimit => Interlocked.Read(ref _beyondLimit);

    /// <summary>The current limit on <see cref="ClientConnections"/>. It shrinks as the store grows, unless an operator has set it.</summary>
    internal int ClientConnectionsMax => !_options.IsConnectionsMaxExplicit && _services.Clients?.Loop?.Heap is { } heap
        ? (int)Math.Min(_options.ConnectionsMax, heap.LimitOf(HeapUse.Connections) / TransportOptions.ConnectionBytes)
        : _options.ConnectionsMax;

    /// <summary>The owner and the address of each of the <see cref="ClientConnections"/>.</summary>
    internal IEnumerable<(Owner Owner, string Origin)> ClientOwners =>
        _slots.ClientSockets.Select(ConnectionAuthentication.Of).OfType<ConnectionAuthentication>()
            .Select(static authentication => (authentication.Owner, authentication.Origin));

    /// <summary>Binds and listens, so that connections wait until the port is started. <c>[::]</c> also accepts IPv4, even on a machine without IPv6.</summary>
    /// <exception cref="SocketException">The address is in use, or does not belong to this machine.</exception>
    public static Socket Listen(IPEndPoint address)
    {
        ArgumentNullException.ThrowIfNull(address);
        if (address.Address.Equals(IPAddress.IPv6Any) && !Socket.OSSupportsIPv6) address = new IPEndPoint(IPAddress.Any, address.Port);
        var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            if (address.Address.Equals(IPAddress.IPv6Any)) listener.DualMode = true;
            listener.Bind(address);
            TcpSockets.DeferAccept(listener);

            // Use the longest backlog that the system allows, because a member whose connection attempt is dropped during a flood waits a second before it
            // retries.
            listener.Listen();
            return listener;
        }
        catch
        {
            listener.Dispose();
            throw;
        }
    }

    /// <summary>Starts accepting connections. Call it only once.</summary>
    public void Start()
    {
        foreach (Socket waiting in _listeners.TakeWaiting()) _ = Begin(waiting);
        _accepting = _listeners.AcceptAsync(
            listener => VitalTask.RunAsync(() => AcceptLoop.RunAsync(listener, Begin, _services.Observer.OnListenerTrouble), _services.OnFatal));
    }

    /// <summary>Stops accepting connections. Existing connections stay open.</summary>
    public async Task StopAcceptingAsync()
    {
        _isStopping = true;
        lock (_peersGate) _identity = _identity with { Stopping = true };
        _listeners.Dispose();
        await _accepting.ConfigureAwait(false);
    }

    /// <summary>Closes the port and its connections.</summary>
    public async ValueTask DisposeAsync()
    {
        await StopAcceptingAsync().ConfigureAwait(false);
        _deletedUsers?.Dispose();
        foreach (Socket socket in _connections.Keys) PolledStream.Close(socket);
        await Task.WhenAll(_connections.Values).ConfigureAwait(false);
    }

    /// <summary>Sets the directory stamp that this node reports in handshakes from now on, and against which it checks connecting peers. Thread-safe.</summary>
    public void SetDirectory(in DirectoryStamp stamp)
    {
        lock (_peersGate) _identity = _identity with { Directory = stamp };
        CloseOtherHistories();
    }

    /// <summary>
    /// Closes the connections of peers from an unrelated lineage. An empty node accepts any peer, and may form a cluster afterwards. A peer from another
    /// cluster must then repeat the handshake, where it is rejected. Otherwise the mismatch could go unnoticed, because a follower sends no frame that
    /// would reveal its cluster.
    /// </summary>
    private void CloseOtherHistories()
    {
        foreach ((Socket socket, HistoryId history) in _histories)
        {
            if (!_identity.Directory.History.IsRelatedTo(history)) PolledStream.Close(socket);
        }
    }

    private void EvictConnections(long bytes)
    {
        while (bytes > 0 && _slots.TryEvictClient()) bytes -= TransportOptions.ConnectionBytes;
        _ = _services.Clients?.Loop?.Heap?.Set(HeapUse.Connections, (long)_slots.Clients * TransportOptions.ConnectionBytes);
        if (!_rejected.IsDue(IPAddress.Broadcast, _clock.Now, out _)) return;
        _services.Observer.OnListenerTrouble(
            $"client connections were closed, because the store has grown and leaves memory for only about {_slots.Clients}. "
            + "Give the node more memory, delete data, or use fewer connections");
    }

    private Task Begin(Socket socket)
    {
        // Get the address now, because a closed socket no longer reports its remote address.
        IPAddress source = TcpSockets.SourceOf(socket);
        string origin = source.Equals(IPAddress.None) ? "unix" : source.ToString();
        if (_clients?.StoreService is { } service) new ConnectionAuthentication(socket, origin, service.Access, _slots, _deletedUsers!).Begin();
        bool isForClient = _slots.Take(socket);
        if (!isForClient) OnNoFreeSlot();
        var started = new TaskCompletionSource();
        Task running = RunAsync(socket, source, isForClient, started.Task);
        _connections.TryAdd(socket, running);

        // Read what has already arrived immediately, before further connections can take this one's slot.
        started.SetResult();
        return Task.CompletedTask;
    }

    /// <summary>Counts a connection that found no free slot. This is logged at most once a minute, however many sources there are.</summary>
    private void OnNoFreeSlot()
    {
        Interlocked.Increment(ref _beyondLimit);
        if (!_rejected.IsDue(IPAddress.Any, _clock.Now, out _)) return;
        int limit = ClientConnectionsMax;
        string cause = limit < _options.ConnectionsMax
            ? $"instead of the usual {_options.ConnectionsMax}, because the store's data and open calls leave no memory for more. "
                + "If the store is nearly full, delete data or give the node more memory. "
            : "(raft.limits.max_connections, the memory budget, ulimit -n). ";
        _services.Observer.OnListenerTrouble(
            $"the limit of {limit} open connections is reached {cause}"
            + "The client with the most connections loses some to make room, and `dengine top` identifies it. Members and health checks can still connect");
    }

    private async Task RunAsync(Socket socket, IPAddress source, bool isForClient, Task started)
    {
        await started.ConfigureAwait(false);
        bool handedOn = false;
        try
        {
            handedOn = await ServeAsync(socket, source, isForClient).ConfigureAwait(false);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // A closed connection is not an error.
        }
        catch (InvariantViolationException error)
        {
            _services.OnFatal(error);
        }
#pragma warning disable CA1031 // One connection's failure must be reported, and must not stop the node.
        catch (Exception error)
#pragma warning restore CA1031
        {
            _services.Observer.OnConnectionFailed(source.ToString(), error);
        }
        finally
        {
            if (!handedOn) socket.Dispose();
            _connections.TryRemove(socket, out _);
        }
    }

    /// <summary>Serves a connection. Returns true if the HTTP server has taken the socket over.</summary>
    private async Task<bool> ServeAsync(Socket socket, IPAddress source, bool isForClient)
    {
        using var deadline = new CancellationTokenSource(isForClient || ConnectionAuthentication.Of(socket) is { IsUnauthenticated: true }
            ? _options.HelloTimeout
            : _options.MemberHelloTimeout);
        byte[] buffer = new byte[Handshake.HelloBytesMax];
        if (await PeekFirstByteAsync(socket, buffer.AsMemory(0, 1), deadline.Token).ConfigureAwait(false) is not { } first) return false;

        // This applies to HTTP too, because the web server counts what the operating system has buffered as read, and would wait for minutes on a client that
        // reads nothing.
        if (isForClient || first is Handshake.FirstByte or TlsHandshake) TcpSockets.Prepare(socket, _options);
        if (_services.Tls is { } tls && first == TlsHandshake)
            return await ServeTlsAsync(tls, socket, source, isForClient, buffer, deadline).ConfigureAwait(false);
        if (_services.Tls is { AllowsClearText: false })
        {
            await RejectClearTextAsync(socket, source, buffer, deadline.Token).ConfigureAwait(false);
            return false;
        }

        if (first == Handshake.FirstByte)
        {
            await HandshakeAsync(socket, tls: null, source, isForClient, buffer, deadline).ConfigureAwait(false);
            return false;
        }

        if (char.IsAsciiLetterUpper((char)first)) return await ServeHttpAsync(socket, source, isForClient, deadline.Token).ConfigureAwait(false);
        Reject(source, first == TlsHandshake
            ? "it uses TLS, but TLS is not enabled on this node (tls.enable_tls)"
            : $"it uses an unknown protocol: its first byte is 0x{first:X2}, which is neither HTTP nor DEngine's native protocol");
        return false;
    }

    /// <summary>
    /// Returns the first byte without consuming it, or null if the connection has ended. Skips empty lines, which may precede an HTTP request (RFC 9112,
    /// section 2.2).
    /// </summary>
    private static async ValueTask<byte?> PeekFirstByteAsync(Socket socket, Memory<byte> one, CancellationToken deadline)
    {
        for (int dropped = 0; await FirstBytes.ReceiveAsync(socket, one, SocketFlags.Peek, deadline).ConfigureAwait(false) > 0; dropped++)
        {
            if (one.Span[0] is not ((byte)'\r' or (byte)'\n') || dropped == EmptyLineBytesMax) return one.Span[0];
            await FirstBytes.ReceiveAsync(socket, one, SocketFlags.None, deadline).ConfigureAwait(false);
        }

        return null;
    }

    private async Task<bool> ServeHttpAsync(Socket socket, IPAddress source, bool isForClient, CancellationToken deadline)
    {
        Func<Socket, bool>? http = _services.HttpConnections;
        if (http is not null && isForClient) return http(socket);
        byte[] head = new byte[PlainHttp.HeadBytesMax];
        if (http is null)
        {
            Reject(source, "it sent an HTTP request, but this embedded node has no HTTP API");
        }
        else if (await PlainHttp.PeekHeadAsync(socket, head, deadline).ConfigureAwait(false) is var count && PlainHttp.IsHealthCheck(head.AsSpan(0, count)))
        {
            return await _slots.OnHealthCheckAsync(socket).ConfigureAwait(false) && http(socket);
        }
        else if (count > 0 && TryKeepConnection(socket))
        {
            TcpSockets.Prepare(socket, _options);
            return http(socket);
        }

        await PlainHttp.RespondAsync(socket, http is null ? PlainHttp.NoApi : PlainHttp.NoConnectionSlot, head, deadline).ConfigureAwait(false);
        return false;
    }

    private async Task HandshakeAsync(Socket socket, TlsConnection? tls, IPAddress source, bool isForClient, byte[] buffer, CancellationTokenSource deadline)
    {
        int received = tls?.Received.Length ?? 0;
        ClientHello? hello;
        int length;
        HelloStatus status;
        while ((status = Handshake.Parse(buffer.AsSpan(0, received), out hello, out length)) == HelloStatus.NeedMore)
        {
            int count = tls is null
                ? await FirstBytes.ReceiveAsync(socket, buffer.AsMemory(received), SocketFlags.None, deadline.Token).ConfigureAwait(false)
                : await tls.Stream.ReadAsync(buffer.AsMemory(received), deadline.Token).ConfigureAwait(false);
            if (count == 0) return;
            received += count;
        }

        if (!_services.AdmitsPeers && hello is { IsFromNode: true })
        {
            Reject(source, $"it claims to be node {hello.Sender.Value}, but this node was started as a single member; start this node with `dengine start` to "
                + "add other members");
            return;
        }

        if (tls is not null && hello is { IsFromNode: true } && _services.Tls!.CheckPeer(hello.Sender, tls.Certificate) is { } problem)
        {
            RejectTls(source, TlsFault.NoMember, problem);
            await RespondAsync(tls, TlsRejection.Write(problem), buffer, deadline.Token).ConfigureAwait(false);
            return;
        }

        HandshakeIdentity identity = _identity;
        bool readable = status == HelloStatus.Ok && hello is not null;
        ServerHello serverHello = readable ? HandshakePolicy.Answer(hello!, identity) : HandshakePolicy.AnswerInvalid(identity);
        string? name = tls?.Certificate is { } certificate ? CertificateChecks.CommonNameOf(certificate) : null;
        if (serverHello.Status == HandshakeStatus.Ok && !TryFindSlot(socket, hello!, isForClient, name))
            serverHello = serverHello with { Status = HandshakeStatus.Full, Version = 0 };
        byte[] responseBytes = new byte[Handshake.HelloBytesMax];
        int responseLength = Handshake.Write(responseBytes, serverHello);
        if (tls is null) await TcpSockets.SendAllAsync(socket, responseBytes.AsMemory(0, responseLength), deadline.Token).ConfigureAwait(false);
        else await tls.Stream.WriteAsync(responseBytes.AsMemory(0, responseLength), deadline.Token).ConfigureAwait(false);
        if (serverHello.Status == HandshakeStatus.OtherHistory) _services.Clients.Loop.PostGreeting(hello!.Sender, hello.Directory);
        if (serverHello.Status != HandshakeStatus.Ok)
        {
            if (serverHello.Status is not (HandshakeStatus.Stopping or HandshakeStatus.Full)) Reject(source, Describe(serverHello.Status, hello));
            return;
        }

        deadline.CancelAfter(Timeout.InfiniteTimeSpan);
        await Task.Yield();
        Stream accepted = tls?.Stream ?? new NetworkStream(socket, ownsSocket: true);
        if (hello!.Role == ConnectionRole.Sql)
        {
            var sql = new SqlSocket(socket, accepted, source.ToString(), name, serverHello.FrameBytesMax);
            await (_services.SqlConnections?.Invoke(sql) ?? Task.CompletedTask).ConfigureAwait(false);
            return;
        }

        using Stream stream = _services.Clients.Loop.Adopt(accepted, isPeer: hello.IsFromNode);
        string? fault = await RunAcceptedAsync(socket, stream, source, name, hello, serverHello, buffer.AsMemory(length..received)).ConfigureAwait(false);
        if (fault is not null) Reject(source, fault);
    }

    private static bool TryKeepConnection(Socket socket) => ConnectionAuthentication.Of(socket)?.TryKeepConnection() == true;

    private bool TryFindSlot(Socket socket, ClientHello hello, bool isForClient, string? certificateName)
    {
        ConnectionAuthentication? authentication = ConnectionAuthentication.Of(socket);
        if (!hello.IsFromNode)
        {
            if (!isForClient && !TryKeepConnection(socket)) return false;
            if (certificateName is not null) authentication?.OnRequest(Caller.From(authentication.Origin, certificateName: certificateName), mayLogIn: true);
            return authentication is not { IsRejected: true };
        }

        authentication?.MarkAuthenticated();
        if (_services.IsMember(hello.Sender, hello.Directory.Directory)) _slots.OnMember(socket, hello.Sender);
        else _slots.OnNonMember(socket);
        return true;
    }

    private Task<string?> RunAcceptedAsync(
        Socket socket, Stream stream, IPAddress source, string? certificateName, ClientHello hello, ServerHello serverHello, ReadOnlyMemory<byte> received) =>
        hello.IsFromNode
            ? RunPeerAsync(socket, stream, source, hello, received)
            : new ClientConnection(stream, _clients!, _options, _memory, _readMemory, hello.FrameBytesMax)
            {
                SupportsStore = serverHello.Version >= Handshake.ClientVersion,
                ResponsePool = _responsePool,
                Node = _identity.Node,
                Origin = source.ToString(),
                History = () => _identity.Directory.History,
                ReportedHistory = serverHello.Directory.History,
                CertificateName = certificateName,
                Authentication = ConnectionAuthentication.Of(socket),
            }.RunAsync(received);

    private async Task<string?> RunPeerAsync(Socket socket, Stream stream, IPAddress source, ClientHello hello, ReadOnlyMemory<byte> received)
    {
        NodeId peer = hello.Sender;
        List<Socket> over = [];
        bool isOnly;
        PeerConnections<Socket> peers = hello.Role == ConnectionRole.Peer ? _peers : _heartbeats;
        lock (_peersGate) isOnly = peers.Add(peer, hello.Directory, socket, over);
        try
        {
            foreach (Socket before in over) PolledStream.Close(before);
            _histories[socket] = hello.Directory.History;
            if (!_identity.Directory.History.IsRelatedTo(hello.Directory.History)) return null;
            if (!isOnly && _duplicatePeerWarnings.IsDue(peer, _clock.Now, out _)) _services.Observer.OnPeerTwice(peer, source.ToString());
            _services.OnPeerSeen(peer, hello.Directory);
            var connection = new PeerConnection(stream, hello, _services.Clients.Loop, _options);
            return await connection.RunAsync(received).ConfigureAwait(false);
        }
        finally
        {
            _histories.TryRemove(socket, out _);
            lock (_peersGate) peers.Remove(peer, socket);
            _services.Clients.Loop.PostSuspicion(peer);
        }
    }

    private void Reject(IPAddress source, string reason)
    {
        if (_rejected.IsDue(source, _clock.Now, out int more)) _services.Observer.OnConnectionRefused(source.ToString(), reason, more);
    }

    private string Describe(HandshakeStatus status, ClientHello? hello) => status switch
    {
        HandshakeStatus.WrongCluster =>
            $"{Sender(hello)} expects cluster \"{hello?.ClusterId}\", but this node belongs to \"{_identity.ClusterId}\"; compare cluster_id",
        HandshakeStatus.WrongNode =>
            $"{Sender(hello)} expects node {hello?.Target.Value}, but this is node {_identity.Node.Value}; compare the addresses in initial_cluster",
        HandshakeStatus.NumberTaken =>
            $"it claims to be node {hello?.Sender.Value}, but another node is running with that ID; give the new node a unique node_id",
        HandshakeStatus.OtherHistory =>
            $"{Sender(hello)} has a log from a different cluster history ({hello?.Directory.History}) than this node ({_identity.Directory.History}): "
            + "one of the two was restored from a backup, or formed a new cluster; stop the node with the wrong data, empty its data directory, "
            + "and run `dengine replace` for it",
        HandshakeStatus.UnsupportedVersion =>
            hello!.IsFromNode ? hello.Release.DescribePeerMismatch(hello.Sender) : hello.Release.DescribeMismatch("a client"),
        HandshakeStatus.BadHello or HandshakeStatus.Ok or HandshakeStatus.Stopping => "its handshake was corrupted, or came from release 0.1.0-preview",
        _ => $"its handshake was rejected with status {status}",
    };

    private static string Sender(ClientHello? hello) => hello is { IsFromNode: true } ? $"node {hello.Sender.Value}" : "a client";
}

/// <summary>The services to which a <see cref="TcpPort"/> passes its connections.</summary>
internal sealed record TcpPortServices
{
    /// <summary>Gets the identity that this node presents in handshakes.</summary>
    public required HandshakeIdentity Identity { get; init; }

    /// <summary>Gets the services for native clients. Their event loop also serves peers.</summary>
    public required ClientServices Clients { get; init; }

    /// <summary>Gets the observer that is notified of rejected connections.</summary>
    public required ITransportObserver Observer { get; init; }

    /// <summary>Gets the callback for an invariant violation on a connection, after which the process must not continue.</summary>
    public required Action<Exception> OnFatal { get; init; }

    /// <summary>
    /// Gets a function that returns whether the node with this ID and data directory may use a member's connection slots. It may be called on any thread.
    /// </summary>
    public Func<NodeId, NodeIdentity, bool> IsMember { get; init; } = static (_, _) => false;

    /// <summary>Gets the callback that is invoked for every peer that connects.</summary>
    public required Action<NodeId, DirectoryStamp> OnPeerSeen { get; init; }

    /// <summary>
    /// Gets the callback that takes over HTTP sockets, from which nothing has been read yet. It returns false to decline a socket. If it is null, HTTP is
    /// rejected.
    /// </summary>
    public Func<Socket, bool>? HttpConnections { get; init; }

    /// <summary>Like <see cref="HttpConnections"/>, but for HTTP over TLS.</summary>
    internal Func<TlsConnection, bool>? HttpsConnections { get; init; }

    /// <summary>Serves a remote SQL connection until it ends. If it is null, such a connection is closed.</summary>
    internal Func<SqlSocket, Task>? SqlConnections { get; init; }

    /// <summary>Whether HTTPS connections may use HTTP/2.</summary>
    internal bool ServesHttp2 { get; init; }

    /// <summary>Whether peers may connect. If false, only clients may.</summary>
    internal bool AdmitsPeers { get; init; } = true;

    /// <summary>The TLS acceptor, or null if the port does not use TLS.</summary>
    internal TlsAcceptor? Tls { get; init; }
}
