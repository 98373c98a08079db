using System.Buffers;
using DEngine.Core.Service;
using DEngine.Network.Limits;
using DEngine.Network.Quotas;
using DEngine.Network.Requests;
using DEngine.Network.Responses;
using DEngine.Network.Service;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Protocol.Wire;
using DEngine.Protocol.Wire.Bodies;
using DEngine.Protocol.Wire.Frames;

namespace DEngine.Network.Clients;

/// <content>Handles queries and watches, from wire version 3 on. Queries wait and are served like other reads.</content>
internal sealed partial class ClientConnection : IStoreRequestHandler
{
    /// <summary>The connection's watches. The reading task creates this object for the first watch.</summary>
    private volatile ClientWatches? _watches;

    /// <summary>The buffer in which the writing task encodes an attachment (the payload after a message's fields), to learn its length.</summary>
    private ArrayBufferWriter<byte> _attachment = new();

    /// <summary>
    /// The queries that may scan a whole range. They run outside the writing task, one at a time, so that lease renewals still get their responses in the
    /// meantime.
    /// </summary>
    private readonly Queue<ClientRead> _longQueries = new();

    /// <summary>The result of the first query in <see cref="_longQueries"/>.</summary>
    private Task<ReadResult>? _longResponse;

    /// <summary>The scope of <see cref="_longResponse"/>, which holds the memory and other resources of that response until it is sent.</summary>
    private ResponseScope? _longScope;

    /// <summary>
    /// The scope of the response that was gathered last. If it holds any resources, no further read is gathered until that response has been sent. Only the
    /// writing task uses it.
    /// </summary>
    private ResponseScope? _scope;

    /// <summary>A long frame that is sent after the gathered frames. Nothing more is gathered until it has been sent. Only the writing task uses it.</summary>
    private LongFrame? _longFrame;

    /// <summary>The pool for responses that do not fit in the clients' memory budget. If it is null, such responses are rejected.</summary>
    public ResponseMemoryPool? ResponsePool { get; init; }

    /// <summary>Whether the connection has queries and watches, which need a node with a store.</summary>
    public bool SupportsStore { get; init; }

    /// <summary>Returns the node's current lineage.</summary>
    public Func<HistoryId> History { get; init; } = static () => HistoryId.None;

    /// <summary>The lineage that was last reported to the client. Only the writing task uses it.</summary>
    public HistoryId ReportedHistory { get; set; }

    private bool CanSendFromStore => ResponsePool is not null && _service.Store is not null;

    private ClientWatches Watches => _watches ??= new ClientWatches(History, _frameBytesMax, _responses.Wake, _responses.Close, _services.OnUnreadable);

    bool IStoreRequestHandler.OnQuery(in ClientQuery message, ReadOnlySpan<byte> query)
    {
        if (ServiceRead.IsIn(query)) return OnServiceRead(message, query);
        if (StoreCodec.TryReadQuery(query.ToArray()) is not { } asked) return false;
        RequestError? error = _service.EncodedRequestLimits.ErrorOf(asked);
        if (error is { Kind: not (RequestErrorKind.TooLarge or RequestErrorKind.TooManyOperations) }) return false;
        _responses.OnRequest();
        ClientRead read = RentRead(message.Id, ClientRead.QueryLimit, error is null ? query : default, default);
        read.Method = StoreMethods.Native.Of(StoreRequest.Of(asked));
        if (!_services.HasStore || error is not null) DecideLocally(read, _services.HasStore ? ReadStatus.TooLarge : ReadStatus.NoStore);
        else Begin(read, message.Consistency, isExempt: _service.Rates.MayReject && RequestRates.IsExempt(asked));
        return true;
    }

    bool IStoreRequestHandler.OnWatch(in ClientWatch message, ReadOnlySpan<byte> request)
    {
        if (StoreCodec.TryReadWatch(request.ToArray()) is not { } asked) return false;
        RequestError? error = _service.Limits.Rules.Validate(asked.Keys);
        _responses.OnRequest();
        var context = new RequestContext(Caller) { IsRemote = true, Connection = this, CountedAs = RequestFrontEnd.Native };
        if (error is not null) CountRejection(StoreMethods.Native.Watch, RequestOutcomes.Of(error.ToException()));
        var handle = new WatchHandle();
        asked = asked with { Options = asked.Options with { LeavesLongUnread = true, Handle = handle } };
        return Watches.TryBegin(message.Id, handle, stopping => error is null ? _service.WatchAsync(context, asked, stopping) : throw error.ToException());
    }

    void IStoreRequestHandler.OnWatchCredit(in ClientWatchCredit message) => _watches?.Credit(message.Id, message.Weight);

    void IStoreRequestHandler.OnWatchCancel(in ClientWatchCancel message) => _watches?.Cancel(message.Id);

    private static bool MayBeLong(KeyRange keys, RangeOptions options) =>
        !keys.IsSingleKey
            && options is not
            {
                OrderBy: RangeOrder.Key, WithCount: false, CountOnly: false,
                MinRevision: 0, MaxRevision: 0, MinCreateRevision: 0, MaxCreateRevision: 0
            };

    private static bool MayBeLong(TxnOperation operation) => operation is Txn transaction
        ? transaction.Conditions.Any(static condition => !condition.Keys.IsSingleKey) || transaction.Success.Concat(transaction.Failure).Any(MayBeLong)
        : operation is GetOperation get && MayBeLong(get.Keys, get.Options);

    /// <summary>Executes a query, or queues it if it may take long. Returns null if the query will be served again once its result is ready.</summary>
    private ReadResult? ReadQuery(ClientRead read)
    {
        if (_longQueries.TryPeek(out ClientRead? first) && first == read)
        {
            Task<ReadResult> done = _longResponse!;
            _longQueries.Dequeue();
            _scope = _longScope;
            BeginLongQuery();
            return done.GetAwaiter().GetResult();
        }

        StoreRequest request = read.Request;
        bool mayBeLong = request.Query is StoreQuery.Ranges ranges
            ? ranges.Queries.Any(static range => MayBeLong(range.Keys, range.Options))
            : request.Query is StoreQuery.Evaluate evaluate && MayBeLong(evaluate.Transaction);
        if (!mayBeLong) return _service.Read(Caller, request, _scope);
        _longQueries.Enqueue(read);
        if (_longQueries.Count == 1) BeginLongQuery();
        return null;
    }

    private ResponseScope? NewScope() => CanSendFromStore ? new ResponseScope(_service, ResponsePool!, isOneFrame: true) : null;

    private void BeginLongQuery()
    {
        (_longResponse, _longScope) = (null, null);
        if (!_longQueries.TryPeek(out ClientRead? read)) return;
        ResponseScope? scope = _longScope = NewScope();
        _longResponse = Task.Run(() => _service.Read(Caller, read.Request, scope));
        _ = _longResponse.ContinueWith(_ => DecideLocally(read, ReadStatus.Ready),
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    private ReadStatus WriteResponse(FrameBuffer frames, ulong id, StoreResponse response, bool hasCapacity)
    {
        StoreCodec.Write(new FieldWriter(_attachment), response);
        return WriteWithAttachment(frames, new ClientAnswer(id, ReadStatus.Ready), hasCapacity);
    }

    private ReadStatus WriteBatch(FrameBuffer frames, ulong id, WatchBatch batch)
    {
        // A batch's weight is greater than the size of its frame.
        long weight = batch.Unread?.Weight ?? WatchWindow.WeightOf(batch);
        if (!ClientWatches.IsLong(batch, weight) || TryHoldResponse(_responseShare + weight)) return WriteEvents(frames, id, batch);
        if (weight > FrameFormat.PayloadBytesMax(_frameBytesMax) && WriteEvents(new FrameBuffer(_frameBytesMax), id, batch) is ReadStatus.TooLarge)
            return ReadStatus.TooLarge;
        _longFrame = new LongFrame(weight, frame => WriteEvents(frame, id, batch));
        return ReadStatus.Ready;
    }

    private ReadStatus WriteEvents(FrameBuffer frames, ulong id, WatchBatch batch)
    {
        StoreCodec.Write(new FieldWriter(_attachment), EventList.LoadEvents(_service, ResponsePool!, batch));
        return WriteWithAttachment(frames, new ClientWatchBatch(id), hasCapacity: true);
    }

    private ReadStatus WriteWithAttachment<TMessage>(FrameBuffer frames, in TMessage message, bool hasCapacity)
        where TMessage : struct, IMessage<TMessage>
    {
        int bytes = _attachment.WrittenCount;
        ReadStatus status = bytes > FrameFormat.PayloadBytesMax(_frameBytesMax) ? ReadStatus.TooLarge
            : hasCapacity || bytes <= ByteBudget.FreeBytes || TryHoldResponse(_responseShare + bytes) ? ReadStatus.Ready
            : ReadStatus.Overloaded;
        if (status == ReadStatus.Ready) MessageEncoder.Write(frames, message, new(_attachment.WrittenSpan));
        if (bytes > ByteBudget.FreeBytes) _attachment = new ArrayBufferWriter<byte>();
        else _attachment.ResetWrittenCount();
        return status;
    }
}
