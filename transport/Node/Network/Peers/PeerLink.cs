using System.Diagnostics.CodeAnalysis;
using DEngine.Connection;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.Polling;
using DEngine.Threads;
using DEngine.Tls;

namespace DEngine.Network.Peers;

/// <summary>
/// The link to one peer: a connection that this node dials and sends frames on. The event loop appends frames to one buffer while the other is being sent, so a
/// slow or dead peer costs the loop at most a copy. While there is no connection, frames are dropped, and Raft retransmits what matters.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Any thread may call a link that has just ended. Its fields hold no timer and no handle.")]
internal sealed class PeerLink
{
    /// <summary>
    /// How long the frames that are being sent may take once a new handshake is required. A peer that has disappeared without closing the connection never
    /// accepts them.
    /// </summary>
    private static readonly TimeSpan LastFramesTime = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TransportOptions _options;
    private readonly ITransportObserver? _observer;
    private readonly Action<NodeId, DirectoryStamp>? _onHandshake;
    private readonly FrameExchange<RealThreads> _frames;
    private readonly SilenceDetector _silenceDetector = new();
    private readonly SemaphoreSlim _nudge = new(0, 1);
    private readonly HashSet<HandshakeStatus> _rejections = [];
    private readonly Dictionary<string, int> _tlsFailures = [];
    private volatile ClientHello _hello;
    private volatile ServerHello? _serverHello;
    private volatile IReadOnlyList<string> _addresses = [];
    private volatile string _address = "";
    private volatile string? _connectedAddress;
    private volatile bool _hasDialed;
    private volatile CancellationTokenSource? _sending;
    private volatile string? _silence;
    private bool _wasReported;
    private bool _wasLookupReported;
    private TimeSpan _backoff;

    public PeerLink(ClientHello hello, TransportOptions options, ITransportObserver? observer, Action<NodeId, DirectoryStamp>? onHandshake)
    {
        Peer = hello.Target;
        _hello = hello;
        _options = options;
        _observer = observer;
        _onHandshake = onHandshake;
        _frames = new FrameExchange<RealThreads>(options.PeerPendingBytesMax, options.PeerPendingFramesMax);
    }

    public NodeId Peer { get; }

    /// <summary>Receives the address and the reason when a connection is closed because nothing gets through. It may be called on any thread.</summary>
    public Action<string, string>? OnSilent { get; init; }

    /// <summary>Hands a connection over to the event loop's poller, if there is one.</summary>
    public required Func<Stream, Stream> Adopt { get; init; }

    public IReadOnlyList<string> Addresses => _addresses;

    /// <summary>The number of frames that were dropped because too many were waiting. Thread-safe.</summary>
    public long DroppedFrames => _frames.Dropped;

    /// <summary>Whether frames can currently be sent. Thread-safe.</summary>
    public bool IsConnected => _frames.IsOpen;

    /// <summary>
    /// Sets the directory stamp, which describes this node's data directory, that this node sends from the next handshake on. Any change other than to
    /// the authentication rule, such as a new lineage, triggers a new handshake immediately. Thread-safe.
    /// </summary>
    public void SetDirectory(in DirectoryStamp stamp)
    {
        bool isDue = _hello.Directory with { AuthenticationRule = stamp.AuthenticationRule } != stamp;

        // Set the stamp first, so that the sending task finds it when it sees that a new handshake is required.
        _hello = _hello with { Directory = stamp };
        if (!isDue) return;
        Renew();
        EndBackoff();
    }

    /// <summary>
    /// The directory stamp that the peer sent when the current connection was made, or the default value if there is no connection. Thread-safe.
    /// </summary>
    public DirectoryStamp ConnectedTo => IsConnected && _serverHello is { } serverHello ? serverHello.Directory : default;

    /// <summary>The address of the current connection, or null if there is none. Thread-safe.</summary>
    public string? ConnectedAt => IsConnected ? _connectedAddress : null;

    /// <summary>
    /// Sets the addresses at which the peer is dialed, in order. An existing connection is kept unless its address has been removed, or a new address now comes
    /// first.
    /// </summary>
    public void SetAddresses(IReadOnlyList<string> addresses)
    {
        IReadOnlyList<string> before = _addresses;
        if (addresses.SequenceEqual(before)) return;
        _addresses = addresses;
        if (!addresses.Contains(_address) || (addresses[0] != _address && addresses[0] != before[0])) Renew();
        EndBackoff();
    }

    /// <summary>Copies a frame for sending, or drops it. Call it only on the event loop.</summary>
    public void Append(ReadOnlySpan<byte> frame)
    {
        _frames.Append(frame);
    }

    /// <summary>Makes the sending task send the appended frames. Call it only on the event loop.</summary>
    public void Flush() => _frames.Flush();

    /// <summary>
    /// The incarnation of the peer that responded when its address was last dialed (Z4). It is <see cref="Incarnation.None"/> if none did, and
    /// <see cref="Incarnation.NotAsked"/> before the first attempt. Thread-safe.
    /// </summary>
    public Incarnation RespondingIncarnation => _serverHello?.Directory.Incarnation ?? (_hasDialed ? Incarnation.None : Incarnation.NotAsked);

    /// <summary>
    /// Called when a process has connected to this node as the peer. Ends any backoff delay. If a different incarnation of the directory responded at the
    /// peer's address, that address is dialed again, because either that process has disappeared without closing the connection, or the new one is a copy that
    /// runs elsewhere. Thread-safe.
    /// </summary>
    public void OnInboundConnection(in DirectoryStamp seenStamp)
    {
        if (_serverHello is { } serverHello && serverHello.Directory.Incarnation != seenStamp.Incarnation) Renew();
        EndBackoff();
    }

    /// <summary>Closes the connection, so that a new one is made with a new handshake. Thread-safe.</summary>
    public void Renew()
    {
        _frames.Renew();
        try
        {
            _sending?.CancelAfter(LastFramesTime);
        }
        catch (ObjectDisposedException)
        {
            // That connection has already ended.
        }
    }

    private void EndBackoff()
    {
        try
        {
            if (_nudge.CurrentCount == 0) _nudge.Release();
        }
        catch (SemaphoreFullException)
        {
            // Another call was faster.
        }
    }

    /// <summary>Makes <see cref="RunAsync"/> end. It does not wait, and runs no part of that method on this thread.</summary>
    public void Stop() => _ = _stopping.CancelAsync();

    /// <summary>Dials, sends, and redials until the link is stopped.</summary>
    public async Task RunAsync()
    {
        CancellationToken cancellationToken = _stopping.Token;
        _backoff = _options.RedialMin;
        while (!cancellationToken.IsCancellationRequested)
        {
            if (await TryAddressesAsync(cancellationToken).ConfigureAwait(false)) _backoff = _options.RedialMin;
            if (cancellationToken.IsCancellationRequested) return;
            try
            {
                // Add jitter, so that nodes that lost their connections at the same instant do not keep redialing at the same instant.
                TimeSpan pause = _backoff * (0.5 + Random.Shared.NextDouble());
                await _nudge.WaitAsync(pause < _options.RedialMax ? pause : _options.RedialMax, cancellationToken).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            _backoff = _backoff * 2 < _options.RedialMax ? _backoff * 2 : _options.RedialMax;
        }
    }

    /// <summary>Tries the peer's addresses in order. Returns true if the peer accepted a connection at one of them.</summary>
    private async Task<bool> TryAddressesAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<string> addresses = _addresses;
        foreach (string text in addresses)
        {
            _address = text;
            if (addresses != _addresses) break;
            if (NodeAddress.TryParse(text, out NodeAddress address) && await TryRunConnectionAsync(address, cancellationToken).ConfigureAwait(false))
                return true;
        }

        return false;
    }

    /// <summary>Runs one connection from dialing to its end. Returns true if the peer accepted it.</summary>
    private async Task<bool> TryRunConnectionAsync(NodeAddress address, CancellationToken cancellationToken)
    {
        bool accepted = false;
        int handshakeNumber = _frames.HandshakeNumber;
        _silence = null;
        try
        {
            EstablishedConnection established =
                await TcpSockets.ConnectAsync(address.Host, address.Port, _hello, _options, cancellationToken).ConfigureAwait(false);
            ServerHello serverHello = HandshakePolicy.Review(established.ServerHello, _hello);
            using (established.Stream)
            {
                if (serverHello.Node == Peer && serverHello.ClusterId == _hello.ClusterId && serverHello.Status != HandshakeStatus.UnsupportedVersion)
                    _onHandshake?.Invoke(Peer, serverHello.Directory);
                accepted = serverHello.Status == HandshakeStatus.Ok;
                if (!accepted)
                {
                    ReportRejection(serverHello);
                    return false;
                }

                _serverHello = serverHello;
                _connectedAddress = _address;
                using Stream stream = Adopt(established.Stream);
                await SendUntilLostAsync(stream, handshakeNumber, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (TlsException error)
        {
            ReportTlsFailure(error.Message);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            if (!cancellationToken.IsCancellationRequested && _frames.HandshakeNumber == handshakeNumber)
                ReportLost(accepted, _silence ?? TcpSockets.ReasonOf(error), isSlowLookup: error is SlowLookupException);
        }
        finally
        {
            // The last accepted handshake stays valid until the address has been dialed again, because only the connection may have failed, and not the peer.
            if (!accepted) _serverHello = null;
            _hasDialed = true;
        }

        return accepted;
    }

    private async Task SendUntilLostAsync(Stream stream, int handshakeNumber, CancellationToken cancellationToken)
    {
        using var sending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _sending = sending;
        _silenceDetector.Begin();
        if (!_frames.TryOpen(handshakeNumber)) return;
        _observer?.OnPeerConnected(Peer, _address);
        _wasReported = _wasLookupReported = false;
        _rejections.Clear();
        _tlsFailures.Clear();
        using CancellationTokenRegistration stop = cancellationToken.Register(static state => ((PeerLink)state!)._frames.Wake(), this);
        using var ticks = new PeriodicTimer(_options.PeerSilenceTimeout / SilenceDetector.TicksPerTimeout);
        Task closed = ReceiveUntilClosedAsync(stream);
        Task watching = CloseIfSilentAsync(stream, ticks);
        try
        {
            while (!cancellationToken.IsCancellationRequested && !closed.IsCompleted && _frames.IsOpen)
            {
                await _frames.WaitAsync().ConfigureAwait(false);
                while (_frames.TryTake(out ReadOnlyMemory<byte> frames))
                {
                    _silenceDetector.OnSending(frames.Length);
                    await stream.WriteAsync(frames, sending.Token).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            _frames.Close();
            stream.Dispose();
            ticks.Dispose();
            await Task.WhenAll(closed, watching).ConfigureAwait(false);

            // The observer may run application code, so leave the event loop.
            if (Poller.IsOnLoop) await Task.Yield();
        }

        if (!cancellationToken.IsCancellationRequested && _frames.HandshakeNumber == handshakeNumber)
            ReportLost(wasConnected: true, _silence ?? "closed by the other side");
    }

    private async Task CloseIfSilentAsync(Stream stream, PeriodicTimer ticks)
    {
        while (await ticks.WaitForNextTickAsync().ConfigureAwait(false))
        {
            if (_silenceDetector.Tick() is not { } silentTicks) continue;
            string reason = $"the connection was open, but no data got through for {(ticks.Period * silentTicks).TotalSeconds:0.#} s (the node is frozen, "
                + "its thread pool is blocked, or a proxy or the network is dropping traffic)";
            _silence = reason;
            stream.Dispose();
            OnSilent?.Invoke(_address, reason);
            return;
        }
    }

    /// <summary>
    /// Reads receipts, the periodic reports of how many bytes the peer has received. They are all that the peer sends on this connection.
    /// </summary>
    private async Task ReceiveUntilClosedAsync(Stream stream)
    {
        byte[] bytes = new byte[Receipt.Bytes];
        int length = 0;
        try
        {
            while (await stream.ReadAsync(bytes.AsMemory(length)).ConfigureAwait(false) is > 0 and var count)
            {
                length = (length + count) % bytes.Length;
                if (length == 0) _silenceDetector.OnReceipt(Receipt.Read(bytes));
            }
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // A closed connection is what this method waits for.
        }

        // Close the exchange, because the sending task may wake up before this task has completed.
        _frames.Close();
        _frames.Wake();
    }

    /// <summary>
    /// Reports a lost connection or a slow DNS lookup immediately. A peer that has not been reached yet is reported only after it has had some time to start.
    /// </summary>
    private void ReportLost(bool wasConnected, string reason, bool isSlowLookup = false)
    {
        if (!wasConnected) _observer?.OnDialFailed(Peer, _address, reason);
        bool isDue = wasConnected || (isSlowLookup ? !_wasLookupReported : !_wasReported && _backoff >= _options.RedialMax);
        if (!isDue) return;
        _wasReported = true;
        _wasLookupReported |= isSlowLookup;
        _observer?.OnPeerLost(Peer, _address, reason);
    }

    /// <summary>Reports each reason once, on its second occurrence, because a peer that is stopping also aborts a handshake.</summary>
    private void ReportTlsFailure(string reason)
    {
        const int ReasonsMax = 16;
        _observer?.OnDialFailed(Peer, _address, reason);
        if (_tlsFailures.Count >= ReasonsMax) _tlsFailures.Clear();
        if ((_tlsFailures[reason] = _tlsFailures.GetValueOrDefault(reason) + 1) == 2) _observer?.OnPeerLost(Peer, _address, reason);
    }

    private void ReportRejection(ServerHello serverHello)
    {
        if (_rejections.Add(serverHello.Status)) _observer?.OnPeerRefuses(Peer, _address, serverHello);
    }
}
