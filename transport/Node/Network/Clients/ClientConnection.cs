using System.Buffers.Binary;
using DEngine.Connection;
using DEngine.Core.EventLoop;
using DEngine.Core.Service;
using DEngine.Core.StateMachine.KeyValue;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Network.Requests;
using DEngine.Network.Service;
using DEngine.Protocol.Access;
using DEngine.Protocol.Client;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Log;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Primitives;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Frames;
using DEngine.Runtime.EventLoop;
using DEngine.Runtime.Polling;
using DEngine.Threads;
using DEngine.Tracing;

namespace DEngine.Network.Clients;

/// <summary>
/// An accepted connection from a native client. One task reads requests and passes them to the event loop, and another writes responses. Both may run on the
/// loop's thread, but values are read from the published state on the thread pool, so that the loop never copies one. If a client does not read its responses,
/// the connection stops reading its requests.
/// </summary>
internal sealed partial class ClientConnection : IFlushable
{
    /// <summary>The memory that a read holds in addition to its keys.</summary>
    private const int ReadBytes = 128;

    /// <summary>The size of a <see cref="ClientResult"/> frame without its reply.</summary>
    private const int ResultOverheadBytes = FrameFormat.OverheadBytes + sizeof(ulong) + sizeof(byte) + sizeof(uint);

    private const int RejectedBytesKept = 512;

    /// <summary>
    /// Calls on a busy socket complete synchronously. After this many iterations, the task yields its thread to the thread pool, which also serves the peers.
    /// </summary>
    private const int TurnsMax = 16;

    private readonly Stream _stream;
    private readonly ClientServices _services;
    private readonly StoreService _service;
    private readonly TransportOptions _options;

    /// <summary>The size of the largest frame that the client accepts. A full page of a query or a watch exceeds the node's own limit.</summary>
    private readonly int _frameBytesMax;

    /// <summary>The frame size limit for gets and scans: the lower of the client's limit and the node's own.</summary>
    private readonly int _responseBytesMax;
    private readonly ResponseExchange<ClientRead, RealThreads> _responses;
    private readonly ClientWatches.BatchWriter _writeBatch;
    private readonly ByteBudget _memory;
    private readonly ByteBudget _readMemory;
    private readonly PendingCommands _commands;
    private long _requestShare;

    /// <summary>The arrival time of the requests that were received together, so that the reading task reads the clock only once for all of them.</summary>
    private TimeSpan _arrivedAt;

    /// <summary>The time of the responses that the event loop produces in one pass, so that it reads the clock only once for all of them.</summary>
    private TimeSpan _decidedAt;
    private bool _isDirty;
    private volatile bool _watchesMembers;
    private ClientSpans? _spans;

    /// <param name="stream">The stream, on which the handshake has completed. The caller is responsible for disposing of it.</param>
    /// <param name="services">The services that requests need.</param>
    /// <param name="options">The limits and timeouts.</param>
    /// <param name="memory">The budget for long requests and responses, which is shared with the other clients.</param>
    /// <param name="readMemory">
    /// The shared budget for waiting reads. They have no time limit, so they must not use up the budget for long requests and responses.
    /// </param>
    /// <param name="responseBytesMax">The size of the largest frame that the client accepts.</param>
    public ClientConnection(Stream stream, ClientServices services, TransportOptions options, ByteBudget memory, ByteBudget readMemory, int responseBytesMax)
    {
        _memory = memory;
        _readMemory = readMemory;
        _stream = stream;
        _services = services;
        _service = services.WithStoreService().StoreService!;
        _options = options;
        _frameBytesMax = responseBytesMax;
        _writeBatch = WriteBatch;
        _commands = new PendingCommands(this);
        _responseBytesMax = Math.Min(responseBytesMax, options.ClientFrameBytesMax);
        _responses = new ResponseExchange<ClientRead, RealThreads>(_frameBytesMax, options.ClientRequestsInFlightMax);
    }

    /// <summary>The node that serves the connection.</summary>
    public NodeId Node { get; init; }

    /// <summary>The connection's tracing spans, or null if no listener wants spans. Only the reading task uses it.</summary>
    private ClientSpans? Spans => EngineActivities.HasListeners ? _spans ??= new ClientSpans(Node) : null;

    /// <summary>Whether the reading task must wait before it accepts another request. If memory is short, a client may have fewer reads in progress.</summary>
    private bool MustWait => (!_responses.HasCapacity || IsAtUnauthenticatedLimit || !TryHoldReads(0)) && !_responses.IsClosed;

    /// <summary>
    /// Serves the connection until the client closes it, or sends something that is not a valid request. In the latter case, the result describes the problem.
    /// Otherwise it is null.
    /// </summary>
    public async Task<string?> RunAsync(ReadOnlyMemory<byte> received)
    {
        Authentication?.Use.HasOpenRequests = () => _responses.InFlight > 0 || _watches is { HasOpen: true };
        Task writing = WriteAsync();
        try
        {
            return await ReadAsync(received).ConfigureAwait(false);
        }
        finally
        {
            // What follows may run application code, so leave the event loop.
            if (Poller.IsOnLoop) await Task.Yield();
            if (_watchesMembers) _services.Members.Changed -= _responses.Wake;
            _memory.Release(ref _requestShare);
            _responses.Close();
            _stream.Dispose();
            await Task.WhenAll(writing, _watches?.CloseAsync() ?? Task.CompletedTask).ConfigureAwait(false);
            _serviceReads?.Cancel();
            lock (_readsGate) _readMemory.Release(ref _readShare);
        }
    }

    private async Task<string?> ReadAsync(ReadOnlyMemory<byte> received)
    {
        using var reader = new FrameReader(_stream, _options.ClientFrameBytesMax, received.Span, ByteBudget.FreeBytes);
        using var slow = new CancellationTokenSource();
        using CancellationTokenRegistration hangUp = slow.Token.Register(_responses.Close);
        int turns = 0;
        do
        {
            if (++turns % TurnsMax == 0 && !Poller.IsOnLoop) await Task.Yield();
            _arrivedAt = _service.Now;
            Authentication?.Use.OnUsed();
            FrameError error = reader.Scan(out int verified);
            for (int at = 0; at < verified;)
            {
                while (MustWait) await _responses.WaitForCapacityAsync().ConfigureAwait(false);
                if (_responses.IsClosed) return null;
                if (Authentication is { IsProvisional: true }
                    && await RejectIfNoSlotAsync((MessageKind)reader.Buffer[at + FrameFormat.HeaderBytes]).ConfigureAwait(false)) return null;
                if (Authentication?.WhyNotServed is { } reason) return reason;
                int whole = FrameWalk.LengthAt(reader.Buffer, at);
                DecodeError rejected = Handle(reader.Buffer.AsSpan(at, whole));
                if (rejected != DecodeError.None) return CountUnreadable($"a request could not be read ({rejected})");
                at += whole;
                if (_pause is not { } pause) continue;
                await pause.ConfigureAwait(false);
                _pause = null;
            }

            reader.Consume(verified);
            if (error != FrameError.None) return CountUnreadable($"a frame is corrupted ({error})");
            bool wasLong = _requestShare > 0;
            Admission admission = !wasLong && reader.NeededBytes > ByteBudget.FreeBytes ? await AdmitLongAsync().ConfigureAwait(false) : default;
            bool hasCapacity = admission.IsAllowed && _memory.TryHold(ref _requestShare, reader.NeededBytes);
            bool isLong = hasCapacity && _requestShare > 0;
            if (isLong != wasLong || (isLong && verified > 0)) slow.CancelAfter(isLong ? _options.LongFrameTimeout : Timeout.InfiniteTimeSpan);
            if (!hasCapacity && !await RejectLongAsync(reader, admission).ConfigureAwait(false)) return null;
        }
        while (await reader.ReceiveAsync(slow.Token).ConfigureAwait(false));
        return null;
    }

    /// <summary>
    /// Skips and rejects a long request that has begun to arrive, because there is no memory for it or its caller is not authenticated. Every request that can
    /// be long begins with its ID. Returns false if the frame is not such a request, or could not be skipped.
    /// </summary>
    private async ValueTask<bool> RejectLongAsync(FrameReader reader, Admission admission)
    {
        var kind = (MessageKind)reader.Buffer[FrameFormat.HeaderBytes];
        ulong id = BinaryPrimitives.ReadUInt64LittleEndian(reader.Buffer.AsSpan(FrameFormat.OverheadBytes));
        _memory.Release(ref _requestShare);
        bool isOfStore = SupportsStore && kind is MessageKind.ClientQuery or MessageKind.ClientWatch;
        if (!isOfStore && kind is not (MessageKind.ClientCommand or MessageKind.ClientGet or MessageKind.ClientScan)) return false;
        using var slow = new CancellationTokenSource(_options.LongFrameTimeout);
        if (!await reader.SkipAsync(slow.Token).ConfigureAwait(false)) return false;
        while (MustWait) await _responses.WaitForCapacityAsync().ConfigureAwait(false);
        _responses.OnRequest();
        if (!admission.IsAllowed && kind != MessageKind.ClientCommand) _ = _service.Access.Reject(Caller, admission, LongRequest);
        (ReadStatus status, WatchEnd end, RequestOutcome outcome) = admission switch
        {
            { IsAllowed: true } => (ReadStatus.Overloaded, WatchEnd.Again, RequestOutcome.Overloaded),
            { IsUnconfirmed: true } => (ReadStatus.NoLeader, WatchEnd.Elsewhere, RequestOutcome.NotReady),
            _ => (ReadStatus.Unauthenticated, WatchEnd.Unauthenticated, RequestOutcome.Unauthenticated),
        };
        int limit = kind == MessageKind.ClientQuery ? ClientRead.QueryLimit : kind == MessageKind.ClientScan ? 1 : 0;
        if (kind == MessageKind.ClientWatch) RejectWatch(id, end, outcome);
        else if (kind != MessageKind.ClientCommand) DecideLocally(RentRead(id, limit, default, default), status);
        else if (!admission.IsAllowed) RejectCommand(BeginCommand(id, StoreMethods.Native.Other), admission, LongRequest);
        else Reject(BeginCommand(id, StoreMethods.Native.Other), Rejection.TooManyWrites);
        _spans?.Next = default;
        return true;
    }

    private void RejectWatch(ulong id, WatchEnd end, RequestOutcome outcome)
    {
        CountRejection(StoreMethods.Native.Watch, outcome);
        Watches.Reject(id, end);
    }

    private string CountUnreadable(string reason)
    {
        CountRejection(StoreMethods.Native.Other, RequestOutcome.InvalidRequest);
        return reason;
    }

    private void CountRejection(RequestMethod method, RequestOutcome outcome) =>
        _service.Requests.Record(method, outcome, TimeSpan.Zero, bytes: 0, new KnownSubject(Caller));

    private DecodeError Handle(ReadOnlySpan<byte> frame)
    {
        var handler = new RequestHandler(this);
        DecodeError error = MessageDecoder.DecodeClientRequest(frame, ref handler);
        return error == DecodeError.UnexpectedKind && SupportsStore ? MessageDecoder.DecodeStoreRequest(frame, this) : error;
    }

    void ITraceHandler.OnTrace(in ClientTrace message) => Spans?.Next = message;

    private void OnCommand(ulong id, EntryKind kind, ReadOnlySpan<byte> payload)
    {
        _responses.OnRequest();
        Spans?.StartWrite(id, payload);
        ReadOnlySpan<byte> withoutSession = payload[Math.Min(payload.Length, SessionEnvelope.HeaderSize)..];
        PendingCommand command = BeginCommand(id, StoreMethods.Native.OfCommand(withoutSession));
        if (StoreCommand.IsRenewal(withoutSession)) Authentication?.Use.OnRenewal();
        bool mayPropose = _services.MayPropose(kind, payload);

        // Only the key of a rejected command is needed, so only its beginning is copied.
        (command.Bytes, command.Payload) = (payload.Length, (mayPropose ? payload : payload[..Math.Min(payload.Length, RejectedBytesKept)]).ToArray());
        if (!mayPropose) Reject(command, _service.EncodedRequestLimits.RejectionOf(kind, payload) ?? Rejection.Unreadable);
        else if (_service.Access.IsEnabled) PauseFor(AdmitAsync(command, kind));
        else Submit(command, kind, command.Payload);
    }

    /// <summary>Creates the record of a command. Only the reading task calls it.</summary>
    private PendingCommand BeginCommand(ulong id, RequestMethod method)
    {
        PendingCommand command = _commands.Take();
        (command.Id, command.Method, command.ArrivedAt, command.Bytes) = (id, method, _arrivedAt, 0);
        return command;
    }

    private void EndCommand(PendingCommand command, RequestOutcome outcome, TimeSpan now, int replyBytes)
    {
        _service.Requests.Record(command.Method, outcome, now - command.ArrivedAt, command.Bytes + replyBytes, command);
        _commands.Return(command);
    }

    private void Submit(PendingCommand command, EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        if (NamesNoSession(payload.Span))
        {
            RespondLocally(command, CommandStatus.SessionExpired);
            return;
        }

        command.Payload = payload;
        PostResult result = _services.Loop.TrySubmitCommand(command, command.Id, kind, payload);
        if (result == PostResult.Full) Reject(command, Rejection.TooManyWrites);
        else if (result == PostResult.Closed) Reject(command, Rejection.NoLeader);
    }

    /// <summary>Responds to a command. Called on the event loop.</summary>
    public void OnCommandResult(PendingCommand command, CommandStatus status, NodeId leader, ReadOnlySpan<byte> reply)
    {
        ulong id = command.Id;
        if (!_isDirty) _decidedAt = _service.Now;
        EndCommand(command, OutcomeOf(command, status, reply), _decidedAt, reply.Length);
        if (AccessRejection.In(reply) is not AccessCheckResult.Allowed and var accessResult) OnRejectedByLog(accessResult);
        _spans?.EndWrite(id, status, leader, reply);
        reply = ForClient(status, reply);

        // A transaction's reply can exceed the smallest frame limit that a client may specify, and that must not make the event loop fail.
        bool fits = reply.Length <= _frameBytesMax - ResultOverheadBytes;
        _responses.Add(new ClientResult(id, fits ? status : CommandStatus.Unknown, leader), fits ? reply : default);
        if (_isDirty) return;
        _isDirty = true;
        _services.Loop.FlushAfterPass(this);
    }

    /// <summary>Sends the responses of a pass. Called on the event loop, at the end of the pass.</summary>
    void IFlushable.Flush()
    {
        _isDirty = false;
        _responses.Flush();
    }

    private void WatchMembers()
    {
        if (_watchesMembers || FrameFormat.PayloadBytesMax(_responseBytesMax) < ClientMembers.ExtraBytesMax) return;
        _watchesMembers = true;
        _services.Members.Changed += _responses.Wake;
        _responses.Wake();
    }

    /// <summary>
    /// Classifies a command's result. The reply that opens a session is ignored, because it is a number whose first bytes may look like any other reply.
    /// </summary>
    private static RequestOutcome OutcomeOf(PendingCommand command, CommandStatus status, ReadOnlySpan<byte> reply) =>
        RequestOutcomes.Of(status, command.Method == StoreMethods.Native.Session ? default : reply);

    private void RespondLocally(PendingCommand command, CommandStatus status, ReadOnlySpan<byte> reply = default, RequestOutcome? outcome = null)
    {
        ulong id = command.Id;
        EndCommand(command, outcome ?? OutcomeOf(command, status, reply), _service.Now, reply.Length);
        _spans?.EndWrite(id, status, _services.Loop.Counters.Leader, reply);
        _responses.Add(new ClientResult(id, status, _services.Loop.Counters.Leader), ForClient(status, reply));
        _responses.Wake();
    }

    private void Reject(PendingCommand command, Rejection rejection) => RespondLocally(command, rejection.Status, rejection.At(Node).Encode());

    /// <summary>Omits a rejection's cause if it exceeds the client's frame limit. The rejection is still definite without it.</summary>
    private ReadOnlySpan<byte> ForClient(CommandStatus status, ReadOnlySpan<byte> reply) =>
        reply.Length <= _frameBytesMax - ResultOverheadBytes || RejectionCodec.CauseIn(status, reply) == RejectionCause.Unstated ? reply : default;

    private readonly struct RequestHandler(ClientConnection connection) : IClientRequestHandler
    {
        public void OnClientCommand(in ClientCommand message, ReadOnlySpan<byte> payload) => connection.OnCommand(message.Id, message.Kind, payload);

        public void OnClientWatchMembers() => connection.WatchMembers();

        public void OnClientGet(in ClientGet message, ReadOnlySpan<byte> key) => connection.Begin(message.Id, message.Consistency, limit: 0, key, default);

        public void OnClientScan(in ClientScan message, ReadOnlySpan<byte> prefix, bool hasAfter, ReadOnlySpan<byte> after) =>
            connection.Begin(message.Id, message.Consistency, message.Limit, prefix, after);
    }
}

/// <summary>The services that the requests of native clients need.</summary>
/// <param name="Loop">The event loop, which accepts commands and confirms reads.</param>
/// <param name="Store">The store from which values are read.</param>
/// <param name="MayPropose">Returns whether a command may enter the log, which requires it to be well-formed, and within the limits on keys and values.</param>
/// <param name="ConsistencyOf">
/// Returns the consistency level for a read that requests the given one: either that level, or the configured policy if requests may not choose.
/// </param>
internal sealed record ClientServices(
    NodeLoop Loop, IKeyValueReader Store, CommandGuard MayPropose, Func<ReadConsistency, ReadConsistency> ConsistencyOf)
{
    public MemberList Members { get; init; } = new();

    /// <summary>Gets a value indicating whether the node has a store. If false, reads are rejected.</summary>
    public bool HasStore { get; init; } = true;

    /// <summary>Gets the maximum length in bytes of a key in a read.</summary>
    public int KeyBytesMax { get; init; } = KeyValueLimits.MaxKeyBytes;

    /// <summary>Gets the callback that receives the reason why a value cannot be read from the store. It may be called on any thread.</summary>
    public Action<IOException>? OnUnreadable { get; init; }

    /// <summary>The request service. If it is null, clients are not offered a wire version with queries and watches.</summary>
    internal StoreService? StoreService { get; init; }

    /// <summary>Executes a read of one of the application's services, once it has been confirmed. If it is null, such a read is not a valid request.</summary>
    internal Func<Caller, ServiceRead, CancellationToken, Task<ServiceResponse>>? HandleServiceRead { get; init; }

    /// <summary>
    /// Returns these services, with a request service for gets and scans added if they have none. That service's audit records are never read.
    /// </summary>
    internal ClientServices WithStoreService() => StoreService is not null ? this : this with
    {
        StoreService = new StoreService(Loop, Store, new MonotonicClock(),
            new RequestErrors(TimeSpan.Zero, static () => null, static () => null, static () => null), new AuditLog(node: 0)),
    };
}

/// <summary>Returns whether a client's command may enter the log. It may be called on any thread.</summary>
internal delegate bool CommandGuard(EntryKind kind, ReadOnlySpan<byte> payload);
