using System.Diagnostics.CodeAnalysis;
using DEngine.Connection;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Runtime.Polling;
using DEngine.Threads;
using DEngine.Tls;

namespace DEngine.Network.Peers;

/// <summary>
/// The way to one peer: a connection that this node dials and sends frames on. The loop appends frames to one buffer while the other is being sent, so
/// a slow or dead peer costs the loop a copy at most. While there is no connection frames are dropped: Raft repeats what matters.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Any thread may call a link that has just ended. Its fields hold no timer and no handle.")]
internal sealed class PeerLink
{
    /// <summary>How long the frames under way may take when another greeting is due: a peer that has gone without a word takes none.</summary>
    private static readonly TimeSpan LastFramesTime = TimeSpan.FromMilliseconds(200);

    private readonly CancellationTokenSource _stopping = new();
    private readonly TransportOptions _options;
    private readonly ITransportObserver? _observer;
    private readonly Action<NodeId, DirectoryStamp>? _onGreeting;
    private readonly FrameExchange<RealThreads> _frames;
    private readonly SilenceWatch _watch;
    private readonly SemaphoreSlim _nudge = new(0, 1);
    private readonly HashSet<HandshakeStatus> _refusals = [];
    private readonly Dictionary<string, int> _tlsFailures = [];
    private volatile ClientHello _hello;
    private volatile ServerHello? _answer;
    private volatile IReadOnlyList<string> _addresses = [];
    private volatile string _address = "";
    private volatile string? _answeredAt;
    private volatile bool _isAsked;
    private volatile CancellationTokenSource? _sending;
    private volatile string? _silence;
    private bool _wasReported;
    private bool _wasLookupReported;
    private TimeSpan _backoff;

    public PeerLink(ClientHello hello, TransportOptions options, ITransportObserver? observer, Action<NodeId, DirectoryStamp>? onGreeting)
    {
        Peer = hello.Target;
        _hello = hello;
        _options = options;
        _observer = observer;
        _onGreeting = onGreeting;
        _frames = new FrameExchange<RealThreads>(options.PeerPendingBytesMax, options.PeerPendingFramesMax);
        _watch = new SilenceWatch(hello.Role == ConnectionRole.Heartbeats);
    }

    public NodeId Peer { get; }

    /// <summary>Told the address and the reason when a connection is given up as silent. Any thread.</summary>
    public Action<string, string>? OnSilent { get; init; }

    /// <summary>Gives a connection to the loop's poll, if there is one.</summary>
    public required Func<Stream, Stream> Adopt { get; init; }

    public IReadOnlyList<string> Addresses => _addresses;

    /// <summary>Frames that were dropped because too many were waiting. Any thread.</summary>
    public long DroppedFrames => _frames.Dropped;

    /// <summary>Whether frames can be sent at the moment. Any thread.</summary>
    public bool IsConnected => _frames.IsOpen;

    /// <summary>What this node says of its directory from the next greeting on; another history needs a greeting at once. Any thread.</summary>
    public void SetDirectory(in DirectoryStamp stamp)
    {
        bool isDue = _hello.Directory with { Logins = stamp.Logins } != stamp;

        // In this order: the sender, when it sees that another greeting is due, finds the new one.
        _hello = _hello with { Directory = stamp };
        if (!isDue) return;
        Renew();
        Nudge();
    }

    /// <summary>What the peer said of its directory when the present connection was made; default: there is none. Any thread.</summary>
    public DirectoryStamp ConnectedTo => IsConnected && _answer is { } answer ? answer.Directory : default;

    /// <summary>The address of the present connection; null: there is none. Any thread.</summary>
    public string? ConnectedAt => IsConnected ? _answeredAt : null;

    /// <summary>Where the peer is looked for, in this order. A connection stays unless its address is gone, or another one now comes first.</summary>
    public void SetAddresses(IReadOnlyList<string> addresses)
    {
        IReadOnlyList<string> before = _addresses;
        if (addresses.SequenceEqual(before)) return;
        _addresses = addresses;
        if (!addresses.Contains(_address) || (addresses[0] != _address && addresses[0] != before[0])) Renew();
        Nudge();
    }

    /// <summary>Loop thread. Copies the frame, or drops it.</summary>
    public void Append(ReadOnlySpan<byte> frame)
    {
        _watch.OnFrame(frame);
        _frames.Append(frame);
    }

    /// <inheritdoc cref="SilenceWatch.OnHeard"/>
    public void OnHeard(MessageKind kind) => _watch.OnHeard(kind);

    /// <summary>Loop thread. Has the sender send what was appended.</summary>
    public void Flush() => _frames.Flush();

    /// <summary>The life in which the peer has answered when its address was last asked (Z4); none: nothing did. Any thread.</summary>
    public Incarnation Answering => _answer?.Directory.Incarnation ?? (_isAsked ? Incarnation.None : Incarnation.NotAsked);

    /// <summary>
    /// A process has greeted this node as the peer: no backoff is waited out. If another life of the directory answered at the peer's address, the address is
    /// asked again: that process may be gone without a word, or this one is a copy that runs elsewhere. Any thread.
    /// </summary>
    public void OnSeen(in DirectoryStamp said)
    {
        if (_answer is { } answer && answer.Directory.Incarnation != said.Incarnation) Renew();
        Nudge();
    }

    /// <summary>Closes the connection, and greets again over a new one. Any thread.</summary>
    public void Renew()
    {
        _frames.Renew();
        try
        {
            _sending?.CancelAfter(LastFramesTime);
        }
        catch (ObjectDisposedException)
        {
            // That connection has ended by itself.
        }
    }

    private void Nudge()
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

    /// <summary>Has <see cref="RunAsync"/> end. Does not wait, and runs nothing of it on this thread.</summary>
    public void Stop() => _ = _stopping.CancelAsync();

    /// <summary>Dials, sends, and dials again until stopped.</summary>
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
                // Jitter, so that nodes that lost each other at the same instant do not meet again and again at the same instant.
                await _nudge.WaitAsync(_backoff * (0.5 + Random.Shared.NextDouble()), cancellationToken).ConfigureAwait(false);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            _backoff = _backoff * 2 < _options.RedialMax ? _backoff * 2 : _options.RedialMax;
        }
    }

    /// <summary>True when the peer had accepted a connection at one of its addresses.</summary>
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

    /// <summary>One connection, from dialling to its end; true when the peer had accepted it.</summary>
    private async Task<bool> TryRunConnectionAsync(NodeAddress address, CancellationToken cancellationToken)
    {
        bool accepted = false;
        int greeting = _frames.Greeting;
        _silence = null;
        try
        {
            GreetedConnection greeted = await TcpSockets.ConnectAsync(address.Host, address.Port, _hello, _options, cancellationToken).ConfigureAwait(false);
            ServerHello answer = greeted.Answer;
            using (greeted.Stream)
            {
                if (answer.Node == Peer && answer.ClusterId == _hello.ClusterId) _onGreeting?.Invoke(Peer, answer.Directory);
                accepted = answer.Status == HandshakeStatus.Ok;
                if (!accepted)
                {
                    ReportRefusal(answer);
                    return false;
                }

                _answer = answer;
                _answeredAt = _address;
                using Stream stream = Adopt(greeted.Stream);
                await SendUntilLostAsync(stream, greeting, answer.Version >= Receipt.WireVersion, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (TlsException error)
        {
            ReportTlsFailure(error.Message);
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            if (!cancellationToken.IsCancellationRequested && _frames.Greeting == greeting)
                ReportLost(accepted, _silence ?? TcpSockets.ReasonOf(error), isSlowLookup: error is SlowLookupException);
        }
        finally
        {
            // What has answered counts until the address has been asked again: the connection alone may have broken.
            if (!accepted) _answer = null;
            _isAsked = true;
        }

        return accepted;
    }

    private async Task SendUntilLostAsync(Stream stream, int greeting, bool hasReceipts, CancellationToken cancellationToken)
    {
        using var sending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _sending = sending;
        _watch.Begin(hasReceipts);
        if (!_frames.TryOpen(greeting)) return;
        _observer?.OnPeerConnected(Peer, _address);
        _wasReported = _wasLookupReported = false;
        _refusals.Clear();
        _tlsFailures.Clear();
        using CancellationTokenRegistration stop = cancellationToken.Register(static state => ((PeerLink)state!)._frames.Wake(), this);
        using var ticks = new PeriodicTimer(_options.PeerSilenceTimeout / SilenceWatch.TicksPerTimeout);
        Task closed = ReceiveUntilClosedAsync(stream, hasReceipts);
        Task watching = CloseIfSilentAsync(stream, ticks);
        try
        {
            while (!cancellationToken.IsCancellationRequested && !closed.IsCompleted && _frames.IsOpen)
            {
                await _frames.WaitAsync().ConfigureAwait(false);
                while (_frames.TryTake(out ReadOnlyMemory<byte> frames))
                {
                    _watch.OnSending(frames.Length);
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

            // The observer may run code of the application.
            if (Poller.IsOnLoop) await Task.Yield();
        }

        if (!cancellationToken.IsCancellationRequested && _frames.Greeting == greeting) ReportLost(wasConnected: true, _silence ?? "closed by the other side");
    }

    private async Task CloseIfSilentAsync(Stream stream, PeriodicTimer ticks)
    {
        while (await ticks.WaitForNextTickAsync().ConfigureAwait(false))
        {
            if (_watch.Tick() is not { } silentTicks) continue;
            string reason = $"the connection was open, but no data got through for {(ticks.Period * silentTicks).TotalSeconds:0.#} s (the node is frozen, "
                + "its thread pool is blocked, or a proxy or the network is dropping traffic)";
            _silence = reason;
            stream.Dispose();
            OnSilent?.Invoke(_address, reason);
            return;
        }
    }

    /// <summary>The peer sends nothing but receipts on this connection. Where it sends none, whatever comes is the end.</summary>
    private async Task ReceiveUntilClosedAsync(Stream stream, bool hasReceipts)
    {
        byte[] bytes = new byte[Receipt.Bytes];
        int length = 0;
        try
        {
            while (await stream.ReadAsync(bytes.AsMemory(length)).ConfigureAwait(false) is > 0 and var count && hasReceipts)
            {
                length = (length + count) % bytes.Length;
                if (length == 0) _watch.OnReceipt(Receipt.Read(bytes));
            }
        }
        catch (Exception error) when (TcpSockets.IsConnectionGone(error))
        {
            // Gone is what this waits for.
        }

        // The sender may look before this task has completed.
        _frames.Close();
        _frames.Wake();
    }

    /// <summary>Reports a lost connection or a slow look-up at once, and a peer that has not been reached yet when it has had some time to start.</summary>
    private void ReportLost(bool wasConnected, string reason, bool isSlowLookup = false)
    {
        if (!wasConnected) _observer?.OnDialFailed(Peer, _address, reason);
        bool isDue = wasConnected || (isSlowLookup ? !_wasLookupReported : !_wasReported && _backoff >= _options.RedialMax);
        if (!isDue) return;
        _wasReported = true;
        _wasLookupReported |= isSlowLookup;
        _observer?.OnPeerLost(Peer, _address, reason);
    }

    /// <summary>Reports each reason once, when it has come twice: a peer that stops breaks a handshake off too.</summary>
    private void ReportTlsFailure(string reason)
    {
        const int ReasonsMax = 16;
        _observer?.OnDialFailed(Peer, _address, reason);
        if (_tlsFailures.Count >= ReasonsMax) _tlsFailures.Clear();
        if ((_tlsFailures[reason] = _tlsFailures.GetValueOrDefault(reason) + 1) == 2) _observer?.OnPeerLost(Peer, _address, reason);
    }

    private void ReportRefusal(ServerHello answer)
    {
        if (_refusals.Add(answer.Status)) _observer?.OnPeerRefuses(Peer, _address, answer);
    }
}
