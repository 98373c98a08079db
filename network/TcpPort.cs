using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using DEngine.Connection;
using DEngine.Core.Identity;
using DEngine.Network.Clients;
using DEngine.Network.Peers;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Threads;

namespace DEngine.Network;

/// <summary>
/// The one port of a node. Peers, native clients and HTTP all come here; the first byte tells them apart. What is none of them is closed, and said so
/// once a minute for each source.
/// </summary>
public sealed class TcpPort : IAsyncDisposable
{
    private static readonly TimeSpan AcceptPause = TimeSpan.FromMilliseconds(50);

    /// <summary>Between two lines about one source.</summary>
    private static readonly TimeSpan RefusalInterval = TimeSpan.FromMinutes(1);

    private readonly Socket _listener;
    private readonly TcpPortServices _services;
    private readonly TransportOptions _options;
    private readonly ConnectionPlaces _places;
    private readonly MonotonicClock _clock = new();
    private readonly Throttle<IPAddress> _refused = new(RefusalInterval);
    private readonly ConcurrentDictionary<Socket, Task> _connections = new();
    private readonly Throttle<NodeId> _twice = new(RefusalInterval);
    private readonly PeerConnections<Socket> _peers = new();
    private readonly ConcurrentDictionary<Socket, HistoryId> _histories = new();
    private readonly Lock _peersGate = new();
    private volatile HandshakeIdentity _identity;
    private Task _accepting = Task.CompletedTask;
    private volatile bool _isStopping;
    private bool _inTrouble;

    /// <param name="listener">Bound and listening (<see cref="Listen"/>); the port's from here on.</param>
    /// <param name="services">Where connections lead.</param>
    /// <param name="options">Limits.</param>
    public TcpPort(Socket listener, TcpPortServices services, TransportOptions options)
    {
        ArgumentNullException.ThrowIfNull(listener);
        ArgumentNullException.ThrowIfNull(services);
        _listener = listener;
        _services = services;
        _options = options;
        _places = new ConnectionPlaces(options.ConnectionsMax);
        _identity = services.Identity;
    }

    /// <summary>Accepted connections at the moment, HTTP that was handed on not counted.</summary>
    public int Connections => _connections.Count;

    /// <summary>Binds and listens, so that connections wait until the port is started.</summary>
    /// <exception cref="SocketException">The address is taken, or not this machine's.</exception>
    public static Socket Listen(IPEndPoint address)
    {
        ArgumentNullException.ThrowIfNull(address);
        var listener = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            listener.Bind(address);
            listener.Listen(512);
            return listener;
        }
        catch
        {
            listener.Dispose();
            throw;
        }
    }

    /// <summary>Starts accepting. Once.</summary>
    public void Start() => _accepting = VitalTask.RunAsync(AcceptAsync, _services.OnFatal);

    /// <summary>Takes no more connections; those that are there go on.</summary>
    public async Task StopAcceptingAsync()
    {
        _isStopping = true;
        lock (_peersGate) _identity = _identity with { Stopping = true };
        _listener.Dispose();
        await _accepting.ConfigureAwait(false);
    }

    /// <summary>Closes everything.</summary>
    public async ValueTask DisposeAsync()
    {
        await StopAcceptingAsync().ConfigureAwait(false);
        foreach (Socket socket in _connections.Keys) socket.Dispose();
        await Task.WhenAll(_connections.Values).ConfigureAwait(false);
    }

    /// <summary>What this node says of its directory from now on, and holds against those that greet it. Any thread.</summary>
    public void SetDirectory(in DirectoryStamp stamp)
    {
        lock (_peersGate) _identity = _identity with { Directory = stamp };
        CloseOtherHistories();
    }

    /// <summary>
    /// An empty node accepts any peer, and may form a cluster afterwards. A peer of another one then has to greet again, and be refused: a follower sends no
    /// frame by which this node would hear of that cluster.
    /// </summary>
    private void CloseOtherHistories()
    {
        foreach ((Socket socket, HistoryId history) in _histories)
        {
            if (!_identity.Directory.History.IsRelatedTo(history)) socket.Dispose();
        }
    }

    private async Task AcceptAsync()
    {
        while (!_isStopping)
        {
            try
            {
                Socket socket = await _listener.AcceptAsync().ConfigureAwait(false);
                _inTrouble = false;
                Begin(socket);
            }
            catch (Exception error) when (TcpSockets.IsConnectionGone(error))
            {
                if (_isStopping) return;

                // Out of descriptors, or a connection that was gone before it was accepted: neither ends a node.
                if (!_inTrouble) _services.Observer.OnListenerTrouble(error.Message);
                _inTrouble = true;
                await Task.Delay(AcceptPause).ConfigureAwait(false);
            }
        }
    }

    private void Begin(Socket socket)
    {
        // Asked now: a socket that is closed no longer gives the address at its other end.
        IPAddress source = TcpSockets.SourceOf(socket);
        bool isForClient = _places.Take(socket);
        var started = new TaskCompletionSource();
        Task running = RunAsync(socket, source, isForClient, started.Task);
        _connections.TryAdd(socket, running);
        started.SetResult();
    }

    private void RefuseForWantOfPlace(IPAddress source) =>
        Refuse(source, $"{_options.ConnectionsMax} connections are open already (raft.limits.max_connections, and how many files this process may open)");

    private async Task RunAsync(Socket socket, IPAddress source, bool isForClient, Task started)
    {
        await started.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        bool handedOn = false;
        try
        {
            handedOn = await ServeAsync(socket, source, isForClient).ConfigureAwait(false);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // Connections come and go.
        }
        catch (InvariantViolationException error)
        {
            _services.OnFatal(error);
        }
#pragma warning disable CA1031 // Whatever it was: nothing of the node hangs on one connection, and it must not be lost.
        catch (Exception error)
#pragma warning restore CA1031
        {
            _services.Observer.OnConnectionFailed(source.ToString(), error);
        }
        finally
        {
            if (!handedOn)
            {
                socket.Dispose();
                _places.GiveBack(socket);
            }

            _connections.TryRemove(socket, out _);
        }
    }

    /// <summary>True when the HTTP server has taken the socket over.</summary>
    private async Task<bool> ServeAsync(Socket socket, IPAddress source, bool isForClient)
    {
        using var deadline = new CancellationTokenSource(isForClient ? _options.HelloTimeout : _options.MemberHelloTimeout);
        byte[] buffer = new byte[Handshake.HelloBytesMax];
        int count = await socket.ReceiveAsync(buffer.AsMemory(0, 1), SocketFlags.Peek, deadline.Token).ConfigureAwait(false);
        if (count == 0) return false;
        byte first = buffer[0];
        if (first == Handshake.FirstByte)
        {
            TcpSockets.Prepare(socket, _options);
            await GreetAsync(socket, source, isForClient, buffer, deadline).ConfigureAwait(false);
            return false;
        }

        if (char.IsAsciiLetterUpper((char)first) && _services.HttpConnections is { } http)
        {
            if (!isForClient) RefuseForWantOfPlace(source);
            if (!isForClient || _isStopping || !http(socket)) return false;
            _places.HandOn(socket);
            return true;
        }

        if (char.IsAsciiLetterUpper((char)first))
        {
            await NoHttp.AnswerAsync(socket, buffer, deadline.Token).ConfigureAwait(false);
            Refuse(source, "it speaks HTTP, which a node inside an application does not");
            return false;
        }

        Refuse(source, $"what it sends begins with 0x{first:X2}, and so neither as HTTP does nor as nodes and native clients do");
        return false;
    }

    private async Task GreetAsync(Socket socket, IPAddress source, bool isForClient, byte[] buffer, CancellationTokenSource deadline)
    {
        int received = 0;
        ClientHello? hello;
        int length;
        HelloStatus status;
        do
        {
            int count = await socket.ReceiveAsync(buffer.AsMemory(received), SocketFlags.None, deadline.Token).ConfigureAwait(false);
            if (count == 0) return;
            received += count;
            status = Handshake.Parse(buffer.AsSpan(0, received), out hello, out length);
        }
        while (status == HelloStatus.NeedMore);

        HandshakeIdentity identity = _identity;
        bool readable = status == HelloStatus.Ok && hello is not null;
        if (!isForClient && hello?.Role != ConnectionRole.Peer)
        {
            RefuseForWantOfPlace(source);
            return;
        }

        ServerHello answer = readable ? HandshakePolicy.Answer(hello!, identity) : HandshakePolicy.AnswerInvalid(identity);
        byte[] answerBytes = new byte[Handshake.HelloBytesMax];
        int answerLength = Handshake.Write(answerBytes, answer);
        await TcpSockets.SendAllAsync(socket, answerBytes.AsMemory(0, answerLength), deadline.Token).ConfigureAwait(false);
        if (answer.Status == HandshakeStatus.OtherHistory) _services.Clients.Loop.PostGreeting(hello!.Sender, hello.Directory);
        if (answer.Status != HandshakeStatus.Ok)
        {
            if (answer.Status != HandshakeStatus.Stopping) Refuse(source, Describe(answer.Status, hello));
            return;
        }

        _places.Stays(socket);
        deadline.CancelAfter(Timeout.InfiniteTimeSpan);
        string? fault = await RunAcceptedAsync(socket, source, hello!, buffer.AsMemory(length..received)).ConfigureAwait(false);
        if (fault is not null) Refuse(source, fault);
    }

    private Task<string?> RunAcceptedAsync(Socket socket, IPAddress source, ClientHello hello, ReadOnlyMemory<byte> received) =>
        hello.Role == ConnectionRole.Peer
            ? RunPeerAsync(socket, source, hello, received)
            : new ClientConnection(socket, _services.Clients, _options, hello.FrameBytesMax).RunAsync(received);

    private async Task<string?> RunPeerAsync(Socket socket, IPAddress source, ClientHello hello, ReadOnlyMemory<byte> received)
    {
        NodeId peer = hello.Sender;
        List<Socket> over = [];
        bool isOnly;
        lock (_peersGate) isOnly = _peers.Add(peer, hello.Directory, socket, over);
        try
        {
            foreach (Socket before in over) before.Dispose();
            _histories[socket] = hello.Directory.History;
            CloseOtherHistories();
            if (!isOnly && _twice.IsDue(peer, _clock.Now, out _)) _services.Observer.OnPeerTwice(peer, source.ToString());
            _services.OnPeerSeen(peer, hello.Directory);
            var connection = new PeerConnection(socket, peer, hello.Directory, _services.Clients.Loop, _options.PeerFrameBytesMax);
            return await connection.RunAsync(received).ConfigureAwait(false);
        }
        finally
        {
            _histories.TryRemove(socket, out _);
            lock (_peersGate) _peers.Remove(peer, socket);
        }
    }

    private void Refuse(IPAddress source, string reason)
    {
        if (_refused.IsDue(source, _clock.Now, out int more)) _services.Observer.OnConnectionRefused(source.ToString(), reason, more);
    }

    private string Describe(HandshakeStatus status, ClientHello? hello) => status switch
    {
        HandshakeStatus.WrongCluster =>
            $"{Sender(hello)} asks for cluster \"{hello?.ClusterId}\", this node belongs to \"{_identity.ClusterId}\"; compare cluster_id",
        HandshakeStatus.WrongNode =>
            $"{Sender(hello)} asks for node {hello?.Target.Value}, this is node {_identity.Node.Value}; compare the addresses in initial_cluster",
        HandshakeStatus.NumberTaken =>
            $"it says it is node {hello?.Sender.Value}, and another node runs under that number; give the new one a node_id of its own",
        HandshakeStatus.OtherHistory =>
            $"{Sender(hello)} has a log of another history ({hello?.Directory.History}) than this node ({_identity.Directory.History}): one of the two was restored "
            + $"from a backup, or formed anew; stop the one that is wrong, empty its data directory, and say `dengine replace` for it",
        HandshakeStatus.UnsupportedVersion => $"it speaks versions {hello?.VersionMin} to {hello?.VersionMax} of the wire format, this node {Handshake.WireVersion}",
        HandshakeStatus.BadHello or HandshakeStatus.Ok or HandshakeStatus.Stopping => "its greeting was damaged",
        _ => $"its greeting was answered {status}",
    };

    private static string Sender(ClientHello? hello) => hello?.Role == ConnectionRole.Peer ? $"node {hello.Sender.Value}" : "a client";
}

/// <summary>Where the connections of a <see cref="TcpPort"/> lead.</summary>
public sealed record TcpPortServices
{
    /// <summary>What this node says of itself.</summary>
    public required HandshakeIdentity Identity { get; init; }

    /// <summary>For native clients, and the loop for peers.</summary>
    public required ClientServices Clients { get; init; }

    /// <summary>Told what is refused.</summary>
    public required ITransportObserver Observer { get; init; }

    /// <summary>A broken invariant was found on a connection: the process must not go on.</summary>
    public required Action<Exception> OnFatal { get; init; }

    /// <summary>Told of every peer that connects.</summary>
    public required Action<NodeId, DirectoryStamp> OnPeerSeen { get; init; }

    /// <summary>Takes over sockets on which HTTP is spoken, nothing read yet; false when it does not want one. Null: HTTP is refused.</summary>
    public Func<Socket, bool>? HttpConnections { get; init; }
}
