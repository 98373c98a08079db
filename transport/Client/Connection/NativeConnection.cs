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

/// <summary>Gets what comes over a <see cref="NativeConnection"/>. On the connection's thread, one call at a time; must not block.</summary>
internal interface INativeReceiver
{
    /// <summary>An answer to a command; the reply is valid during the call only.</summary>
    void OnResult(in ClientResult result, ReadOnlySpan<byte> reply);

    /// <summary>An answer to a get; the value is valid during the call only.</summary>
    void OnGetResult(in ClientGetResult result, ReadOnlySpan<byte> value);

    /// <summary>An answer to a scan; the records are valid during the call only.</summary>
    void OnScanResult(in ClientScanResult result, ScanRecords records);

    /// <summary>Only after <see cref="NativeConnection.WatchMembers"/>.</summary>
    void OnMembers(in ClientMembers members)
    {
    }

    /// <summary>All that has arrived together has been handed over.</summary>
    void OnReceived()
    {
    }

    /// <summary>The connection is over: what was not answered will not be. Once.</summary>
    void OnClosed(NativeConnection connection, string reason);
}

/// <summary>The client's end of a native connection. Requests are gathered and sent together; any thread may send. It needs no thread of the pool.</summary>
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
    private int _requestsSinceAnswer;
    private volatile bool _hasManyCallers;

    private NativeConnection(DirectStream wire, Stream stream, ServerHello answer, INativeReceiver receiver, ConnectionOptions options)
    {
        _stream = stream;
        _receiver = receiver;
        _store = answer.Version >= Handshake.StoreVersion ? receiver as IStoreResponseHandler : null;
        HasServices = AnswersProgressRequests = answer.Version >= Handshake.CurrentWatchesVersion;
        _options = options;
        Node = answer.Node;
        Directory = answer.Directory.Directory;
        History = answer.Directory.History;
        FrameBytesMax = Math.Min(answer.FrameBytesMax, options.ClientFrameBytesMax);
        _sender = new RequestSender(wire, stream, FrameBytesMax);
    }

    public bool AnswersProgressRequests { get; }

    /// <summary>The node answers questions about services. An older one would hang up on them.</summary>
    public bool HasServices { get; }

    /// <summary>The node at the other end.</summary>
    public NodeId Node { get; }

    /// <summary>The directory that it runs on.</summary>
    public NodeIdentity Directory { get; }

    /// <summary>The history of its log; none: it has none yet, or does not say.</summary>
    public HistoryId History { get; }

    /// <summary>Largest whole frame that can be sent.</summary>
    public int FrameBytesMax { get; }

    /// <summary>Connects and greets.</summary>
    /// <param name="host">A name or an address.</param>
    /// <param name="port">The node's port.</param>
    /// <param name="clusterId">The cluster that is meant; empty for any.</param>
    /// <param name="receiver">Gets answers. If it is an <see cref="IStoreResponseHandler"/> too, the node is offered wire version 3.</param>
    /// <param name="options">Limits; frames may be as large as they say.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
    /// <exception cref="System.Net.Sockets.SocketException">There is no answer.</exception>
    /// <exception cref="IOException">What answers is no node, or does not want this client; the message says why.</exception>
    public static async Call<NativeConnection> ConnectAsync(
        string host, int port, string clusterId, INativeReceiver receiver, ConnectionOptions options, CancellationToken cancellationToken)
    {
        var hello = new ClientHello
        {
            VersionMin = Handshake.WireVersion,
            VersionMax = receiver is IStoreResponseHandler ? Handshake.CausesVersion : Handshake.WireVersion,
            Role = ConnectionRole.Client,
            ClusterId = clusterId,
            Sender = NodeId.None,
            Target = NodeId.None,
            FrameBytesMax = options.ClientFrameBytesMax,
        };
        (DirectStream wire, Stream stream, ServerHello answer) = await DirectDialer.ConnectAsync(host, port, hello, options, cancellationToken);
        if (answer.Status != HandshakeStatus.Ok)
        {
            stream.Dispose();
            string reason = answer.Status == HandshakeStatus.Full ? "it has reached its limit on connections" : $"{answer.Status}";
            throw new IOException($"node {answer.Node.Value} of cluster \"{answer.ClusterId}\" rejected the client: {reason}");
        }

        var connection = new NativeConnection(wire, stream, answer, receiver, options);
        OwnThread.Start("dengine-client", connection.Receive);
        return connection;
    }

    /// <summary>False when the connection is over or too much waits; the request has not been sent then.</summary>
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

    /// <summary>Why the node can never take a query or a watch of so many bytes; null: it can.</summary>
    public DEngineException? RefusalOf(int bytes) =>
        _store is null ? StoreErrors.UpgradeRequired()
        : bytes <= FrameFormat.PayloadBytesMax(FrameBytesMax) ? null
        : new InvalidRequestException($"The request is too large: its {bytes} bytes exceed the node's limits (raft.limits).", ErrorCodes.TooLarge);

    /// <summary>Names the span of the request of so many bytes that the caller sends next, and leaves with that. A node of release 0.1 is told nothing.</summary>
    public void Announce(in ClientTrace span, int payloadBytes)
    {
        lock (_sender.Gate)
        {
            if (_store is null || !MaySend(payloadBytes) || _sender.Pending.Length > PendingBytesMax / 2) return;
            MessageEncoder.Write(_sender.Pending, span);
        }
    }

    public void WatchMembers() => Send(default(ClientWatchMembers));

    /// <summary>Sends a short message that must not be dropped, however much waits.</summary>
    public void Send<TMessage>(in TMessage message)
        where TMessage : struct, IMessage<TMessage>
    {
        if (_sender.IsClosed) return;
        lock (_sender.Gate) MessageEncoder.Write(_sender.Pending, message);
        _sender.Flush(isAlone: false);
    }

    /// <summary>Closes the connection; the receiver is told.</summary>
    /// <param name="isOrderly">Gives the node a moment to take what waits, and to hang up.</param>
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

    /// <summary>After a request. Its caller is alone if no other has asked since the last answer, and that came alone.</summary>
    private void Flush() => _sender.Flush(isAlone: Interlocked.Increment(ref _requestsSinceAnswer) == 1 && !_hasManyCallers);

    private void Receive()
    {
        string reason = "closed by the other side";
        try
        {
            // The stream blocks, so the task has ended when it is returned.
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
#pragma warning disable CA1031 // Also what the receiver throws: it has to hear of the end, or its callers wait for ever.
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
        _hasManyCallers = Interlocked.Exchange(ref _requestsSinceAnswer, 0) > 1 || (verified > 0 && FrameWalk.LengthAt(reader.Buffer, 0) < verified);
        for (int at = 0; at < verified;)
        {
            int whole = FrameWalk.LengthAt(reader.Buffer, at);
            var handler = new ResponseHandler(_receiver);
            DecodeError refused = MessageDecoder.DecodeClientResponse(reader.Buffer.AsSpan(at, whole), ref handler);
            if (refused == DecodeError.UnexpectedKind && _store is not null) refused = MessageDecoder.DecodeStoreResponse(reader.Buffer.AsSpan(at, whole), _store);
            if (refused != DecodeError.None) return $"a response could not be decoded ({refused})";
            at += whole;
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
