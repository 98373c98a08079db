using DEngine.Protocol.Identity;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;
using DEngine.Protocol.Wire.Greeting;
using DEngine.Store;
using DEngine.Threads;

namespace DEngine.Connection;

/// <summary>
/// Receives what arrives over a <see cref="NativeConnection"/>. Its methods are called on the connection's thread, one at a time, and must not block.
/// </summary>
internal interface INativeReceiver
{
    /// <summary>Handles the response to a command. The reply is valid only during the call.</summary>
    void OnResult(in ClientResult result, ReadOnlySpan<byte> reply);

    /// <summary>Handles the response to a get. The value is valid only during the call.</summary>
    void OnGetResult(in ClientGetResult result, ReadOnlySpan<byte> value);

    /// <summary>Handles the response to a scan. The records are valid only during the call.</summary>
    void OnScanResult(in ClientScanResult result, ScanRecords records);

    /// <summary>Handles a member list. It is called only after <see cref="NativeConnection.WatchMembers"/>.</summary>
    void OnMembers(in ClientMembers members)
    {
    }

    /// <summary>Called after all the frames that arrived together have been delivered.</summary>
    void OnReceived()
    {
    }

    /// <summary>Called once when the connection has closed. Pending requests will get no response.</summary>
    void OnClosed(NativeConnection connection, string reason);
}

/// <summary>The client's end of a native connection. Requests are batched and sent together, and any thread may send. It needs no thread pool thread.</summary>
internal sealed class NativeConnection : IAsyncDisposable
{
    private const int PendingBytesMax = 64 << 20;

    private static readonly TimeSpan LastFramesTime = TimeSpan.FromMilliseconds(500);

    private readonly Stream _stream;
    private readonly INativeReceiver _receiver;
    private readonly IStoreResponseHandler? _store;
    private readonly ConnectionOptions _options;
    private readonly RequestSender _sender;
    private readonly TaskCompletionSource _ended = new();
    private int _requestsSinceResponse;
    private volatile bool _hasManyCallers;

    private NativeConnection(DirectStream wire, Stream stream, ServerHello serverHello, INativeReceiver receiver, ConnectionOptions options)
    {
        _stream = stream;
        _receiver = receiver;
        _store = serverHello.Version >= Handshake.ClientVersion ? receiver as IStoreResponseHandler : null;
        _options = options;
        Node = serverHello.Node;
        Directory = serverHello.Directory.Directory;
        History = serverHello.Directory.History;
        FrameBytesMax = Math.Min(serverHello.FrameBytesMax, options.ClientFrameBytesMax);
        _sender = new RequestSender(wire, stream, FrameBytesMax);
    }

    /// <summary>The node at the other end.</summary>
    public NodeId Node { get; }

    /// <summary>The identity of the data directory that the node runs on.</summary>
    public NodeIdentity Directory { get; }

    /// <summary>The lineage of the node's log, or none if the node has no lineage yet or does not report it.</summary>
    public HistoryId History { get; }

    /// <summary>The maximum size of a complete frame that can be sent.</summary>
    public int FrameBytesMax { get; }

    /// <summary>Connects to a node and performs the handshake.</summary>
    /// <param name="host">A name or an address.</param>
    /// <param name="port">The node's port.</param>
    /// <param name="clusterId">The ID of the expected cluster, or empty for any cluster.</param>
    /// <param name="receiver">
    /// Receives the responses. If it is also an <see cref="IStoreResponseHandler"/>, the node is offered the wire version that has the store.
    /// </param>
    /// <param name="options">The connection's limits, including the maximum frame size.</param>
    /// <param name="cancellationToken">Cancels the attempt.</param>
    /// <exception cref="System.Net.Sockets.SocketException">There is no response.</exception>
    /// <exception cref="IOException">The server is not a node, or rejected this client. The message gives the reason.</exception>
    public static async Call<NativeConnection> ConnectAsync(
        string host, int port, string clusterId, INativeReceiver receiver, ConnectionOptions options, CancellationToken cancellationToken)
    {
        var hello = new ClientHello
        {
            VersionMin = Handshake.WireVersion,
            VersionMax = receiver is IStoreResponseHandler ? Handshake.ClientVersion : Handshake.WireVersion,
            Role = ConnectionRole.Client,
            ClusterId = clusterId,
            Sender = NodeId.None,
            Target = NodeId.None,
            FrameBytesMax = options.ClientFrameBytesMax,
        };
        (DirectStream wire, Stream stream, ServerHello serverHello) = await DirectDialer.ConnectAsync(host, port, hello, options, cancellationToken);
        serverHello = HandshakePolicy.Review(serverHello, hello);
        if (serverHello.Status != HandshakeStatus.Ok)
        {
            stream.Dispose();
            string reason = serverHello.Status switch
            {
                HandshakeStatus.Full => "it has reached its limit on connections",
                HandshakeStatus.UnsupportedVersion => serverHello.Release.DescribeMismatch("the node"),
                var status => $"{status}",
            };
            throw new IOException($"node {serverHello.Node.Value} of cluster \"{serverHello.ClusterId}\" rejected the client: {reason}");
        }

        var connection = new NativeConnection(wire, stream, serverHello, receiver, options);
        DedicatedThread.Start("dengine-client", connection.Receive);
        return connection;
    }

    /// <summary>
    /// Sends a request. Returns false, without sending it, if the connection is closed, the request is too large, or too many bytes are pending.
    /// </summary>
    public bool TrySendCommand(ulong id, EntryKind kind, ReadOnlySpan<byte> payload) => TrySend(new ClientCommand(id, kind), payload);

    /// <inheritdoc cref="TrySendCommand"/>
    public bool TrySendGet(ulong id, ReadConsistency consistency, ReadOnlySpan<byte> key) => TrySend(new ClientGet(id, consistency), key);

    /// <inheritdoc cref="TrySendCommand"/>
    public bool TrySend<TMessage>(in TMessage message, ReadOnlySpan<byte> attached)
        where TMessage : struct, IMessage<TMessage>
    {
        lock (_sender.Gate)
        {
            if (!MaySend(attached.Length)) return false;
            MessageEncoder.Write(_sender.Pending, message, new(attached));
        }

        Flush();
        return true;
    }

    /// <inheritdoc cref="TrySendCommand"/>
    public bool TrySendScan(in ClientScan scan, ReadOnlySpan<byte> prefix, ReadOnlySpan<byte> after)
    {
        lock (_sender.Gate)
        {
            if (!MaySend(prefix.Length + after.Length)) return false;
            MessageEncoder.Write(_sender.Pending, scan, prefix, !after.IsEmpty, after);
        }

        Flush();
        return true;
    }

    /// <summary>Returns the reason why the node can never accept a query or a watch of this size, or null if it can.</summary>
    public DEngineException? CheckRequest(int bytes) =>
        _store is null ? StoreErrors.UpgradeRequired()
        : bytes <= FrameFormat.PayloadBytesMax(FrameBytesMax) ? null
        : new InvalidRequestException($"The request is too large: its {bytes} bytes exceed the node's limits (raft.limits).", ErrorCodes.TooLarge);

    /// <summary>
    /// Queues the span of the request that the caller sends next, which has the given size. The span is sent together with that request. Nothing is sent to a
    /// node without a store.
    /// </summary>
    public void QueueTraceSpan(in ClientTrace span, int payloadBytes)
    {
        lock (_sender.Gate)
        {
            if (_store is null || !MaySend(payloadBytes) || _sender.Pending.Length > PendingBytesMax / 2) return;
            MessageEncoder.Write(_sender.Pending, span);
        }
    }

    public void WatchMembers() => Send(default(ClientWatchMembers));

    /// <summary>Sends a short message that must not be dropped, no matter how many bytes are pending.</summary>
    public void Send<TMessage>(in TMessage message)
        where TMessage : struct, IMessage<TMessage>
    {
        if (_sender.IsClosed) return;
        lock (_sender.Gate) MessageEncoder.Write(_sender.Pending, message);
        _sender.Flush(isOnlyCaller: false);
    }

    /// <summary>Closes the connection, and notifies the receiver.</summary>
    /// <param name="isOrderly">Whether to give the node a moment to receive the pending frames and close its side.</param>
    public async Call<bool> CloseAsync(bool isOrderly = false)
    {
        if (isOrderly)
        {
            _sender.End();
            await Call.After(_ended.Task.WaitAsync(LastFramesTime, TimerThread.Shared));
        }

        _sender.Close();
        return await Call.After(_ended.Task);
    }

    /// <inheritdoc cref="CloseAsync" path="/summary"/>
    public ValueTask DisposeAsync() => new(CloseAsync().AsTask());

    private bool MaySend(int payloadBytes) =>
        !_sender.IsClosed && payloadBytes <= FrameFormat.PayloadBytesMax(FrameBytesMax) && _sender.Pending.Length <= PendingBytesMax;

    /// <summary>
    /// Flushes after a request. The caller counts as the only caller if no other request was sent since the last response, and that response arrived by itself.
    /// </summary>
    private void Flush() => _sender.Flush(isOnlyCaller: Interlocked.Increment(ref _requestsSinceResponse) == 1 && !_hasManyCallers);

    private void Receive()
    {
        string reason = "closed by the other side";
        try
        {
            // The stream is blocking, so the task has already completed when it is returned.
            using var reader = new FrameReader(_stream, _options.ClientFrameBytesMax, default);
            while (!_sender.IsClosed && reader.ReceiveAsync().AsTask().GetAwaiter().GetResult())
            {
                string? fault = Handle(reader);
                _receiver.OnReceived();
                if (fault is null) continue;
                reason = fault;
                break;
            }
        }
#pragma warning disable CA1031 // The receiver must be notified of the close even if it threw the exception, or its callers wait forever.
        catch (Exception error)
#pragma warning restore CA1031
        {
            reason = TcpSockets.ReasonOf(error);
        }

        _sender.Close();
        _stream.Dispose();
        _receiver.OnClosed(this, reason);
        _ended.SetResult();
    }

    private string? Handle(FrameReader reader)
    {
        FrameError error = reader.Scan(out int verified);
        _hasManyCallers = Interlocked.Exchange(ref _requestsSinceResponse, 0) > 1 || (verified > 0 && FrameWalk.LengthAt(reader.Buffer, 0) < verified);
        for (int at = 0; at < verified;)
        {
            int frameLength = FrameWalk.LengthAt(reader.Buffer, at);
            var handler = new ResponseHandler(_receiver);
            DecodeError rejected = MessageDecoder.DecodeClientResponse(reader.Buffer.AsSpan(at, frameLength), ref handler);
            if (rejected == DecodeError.UnexpectedKind && _store is not null)
                rejected = MessageDecoder.DecodeStoreResponse(reader.Buffer.AsSpan(at, frameLength), _store);
            if (rejected != DecodeError.None) return $"a response could not be decoded ({rejected})";
            at += frameLength;
        }

        reader.Consume(verified);
        return error == FrameError.None ? null : $"a frame is corrupted ({error})";
    }

    private readonly struct ResponseHandler(INativeReceiver receiver) : IClientResponseHandler
    {
        public void OnClientResult(in ClientResult message, ReadOnlySpan<byte> reply) => receiver.OnResult(message, reply);

        public void OnClientMembers(in ClientMembers message) => receiver.OnMembers(message);

        public void OnClientGetResult(in ClientGetResult message, ReadOnlySpan<byte> value) => receiver.OnGetResult(message, value);

        public void OnClientScanResult(in ClientScanResult message, ScanRecords records) => receiver.OnScanResult(message, records);
    }
}
