using System.Collections.Frozen;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Keys;
using DEngine.Etcd.Serving;
using DEngine.Network.Responses;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>
/// Implements etcd's KV service. A revision after the store's last change counts as a future revision here, although the store itself can read at any applied
/// index.
/// </summary>
internal sealed class KeyValueService(EtcdNode node) : KV.KVBase
{
    /// <summary>The size limit of one message of a stream, unless it has a single entry. gRPC clients accept 4 MiB by default.</summary>
    private const int ChunkBytesMax = 1 << 20;

    private static readonly FrozenDictionary<ReadConsistency, RangeOptions> PlainGets =
        Enum.GetValues<ReadConsistency>().ToFrozenDictionary(consistency => consistency, consistency => new RangeOptions { Consistency = consistency });

    /// <summary>Reads a range. Even a read of one key is a query, so that the entry and the header's revision come from the same state.</summary>
    public override async Task<RangeResponse> Range(RangeRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        ReadConsistency consistency = call.ConsistencyOf(request.Serializable);
        bool isPlain = Requests.IsPlainGet(request);
        if (!isPlain) await Revisions.ConvertAsync(call, request, consistency, context.CancellationToken).ConfigureAwait(false);
        RangeQuery query = isPlain ? new(request.Key.Memory, PlainGets[consistency]) : Requests.QueryOf(request, consistency);
        ResponseScope scope = call.ScopeOf(context);
        RangeResult page = await ReadPageAsync(call, query, scope, context).ConfigureAwait(false);
        RangeResponse response = new ResponseBuilder(scope, call.Jumps, context).Range(request, page);
        response.Header = HeaderOf(call, query, page);
        return response;
    }

    /// <summary>Streams the entries of a range, all read at one revision. Only the last message has the header, the count and "more".</summary>
    public override async Task RangeStream(RangeRequest request, IServerStreamWriter<RangeStreamResponse> responseStream, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        ReadConsistency consistency = call.ConsistencyOf(request.Serializable);
        await Revisions.ConvertAsync(call, request, consistency, context.CancellationToken).ConfigureAwait(false);
        RangeQuery query = Requests.QueryOf(request, consistency);
        if (query.Options.OrderBy != RangeOrder.Key)
            throw EtcdErrors.Own(StatusCode.Unimplemented, "a streamed range can be sorted only by key; use Range for other sort orders");
        ResponseScope scope = call.ScopeOf(context);
        RangeResult page = await ReadPageAsync(call, query, scope, context).ConfigureAwait(false);
        ResponseHeader header = HeaderOf(call, query, page);
        if (page.Unread is not { } unread)
        {
            RangeResponse only = new ResponseBuilder(scope, call.Jumps, context).RangeOf(page.Entries, page.More, page.Count);
            only.Header = header;
            await responseStream.WriteAsync(new RangeStreamResponse { RangeResponse = only }, context.CancellationToken).ConfigureAwait(false);
            return;
        }

        RangeList list = RangeList.Of(scope, unread.Query, context.CancellationToken);
        ListPart whole = list.Measure(static _ => 0, Requests.LimitOf(request));
        for (long left = whole.Count; ;)
        {
            (StreamedResponse lists, RangeResponse chunk) = (new(node.Limits.ResponsePool), new());
            ListPart part = lists.Add(chunk, RangeResponse.KvsFieldNumber, ItemMessage.KeyValue.With(call.Jumps), list, left, ChunkBytesMax);
            left -= part.Count;
            bool isLast = left == 0 || !part.More;
            if (isLast) (chunk.Header, chunk.More, chunk.Count) = (header, whole.More, page.Count ?? whole.Count);
            await lists.WriteAsync(responseStream, new RangeStreamResponse { RangeResponse = chunk },
                context.GetHttpContext(), context.CancellationToken).ConfigureAwait(false);
            if (isLast) return;
        }
    }

    public override async Task<PutResponse> Put(PutRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);

        // The store's plain put has a shorter command and reply than a transaction.
        if (request is { Key.IsEmpty: false, Lease: 0, PrevKv: false, IgnoreValue: false, IgnoreLease: false })
        {
            long revision = await call.Client.PutAsync(request.Key.Memory, request.Value.Memory, context.CancellationToken).ConfigureAwait(false);
            return new PutResponse { Header = call.Header(revision) };
        }

        Rpc.TxnResponse done = await WriteAsync(call, new RequestOp { RequestPut = request }, context).ConfigureAwait(false);
        PutResponse response = done.Responses[0].ResponsePut;
        response.Header = done.Header;
        return response;
    }

    public override async Task<DeleteRangeResponse> DeleteRange(DeleteRangeRequest request, ServerCallContext context)
    {
        Rpc.TxnResponse done = await WriteAsync(node.Enter(context), new RequestOp { RequestDeleteRange = request }, context).ConfigureAwait(false);
        DeleteRangeResponse response = done.Responses[0].ResponseDeleteRange;
        response.Header = done.Header;
        return response;
    }

    public override async Task<Rpc.TxnResponse> Txn(TxnRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        RangeRequest[] ranges = [.. Requests.RangesIn(request)];

        // A transaction with only conditions is linearizable, because it has no way to specify a consistency.
        ReadConsistency consistency = call.ConsistencyOf(ranges.Length > 0 && HasOnlySerializableReads(request));
        await Revisions.ConvertAsync(call, request, consistency, context.CancellationToken).ConfigureAwait(false);
        if (Array.Exists(ranges, range => range.Revision > 0 && range.Revision > call.Keys.Revision))
        {
            // A read of a future revision must make the store reject the transaction and write nothing, but only if the read's branch is taken.
            // Such a revision is therefore replaced with the largest one, which the store cannot have reached when it runs the transaction.
            long revision = await call.ReadRevisionAsync(consistency, context.CancellationToken).ConfigureAwait(false);
            foreach (RangeRequest range in ranges.Where(range => range.Revision > revision)) range.Revision = long.MaxValue;
        }

        return await CommitAsync(call, request, consistency, context).ConfigureAwait(false);
    }

    /// <summary>Compacts the history. The "physical" option has no effect, because nothing remains to wait for once the store has replied.</summary>
    public override async Task<CompactionResponse> Compact(CompactionRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        if (request.Revision < 1) throw EtcdErrors.Compacted();
        RevisionJumps jumps = await Revisions.JumpsForAsync(call, request.Revision, call.Linearizable, context.CancellationToken).ConfigureAwait(false);
        request.Revision = jumps.ToStore(request.Revision);
        if (request.Revision > call.Keys.Revision) await ThrowIfFutureAsync(call, request.Revision, call.Linearizable, context).ConfigureAwait(false);
        StoreReply reply = await call.Store.ExecuteValidatedAsync(new StoreCommand.Compact(request.Revision), context.CancellationToken).ConfigureAwait(false);
        if (!reply.Succeeded) throw EtcdErrors.Compacted();
        return new CompactionResponse { Header = call.Header(call.RevisionOf(reply.StoreRevision)) };
    }

    private static ResponseHeader HeaderOf(EtcdCall call, RangeQuery query, RangeResult page) => call.Header(query.Options.Revision > 0
        ? call.RevisionOf(Math.Max(page.StoreRevision, query.Options.Revision))
        : call.RevisionOf(page.StoreRevision, page.Revision));

    private static bool HasOnlySerializableReads(TxnRequest request) => request.Success.Concat(request.Failure)
        .All(static op => op.RequestTxn is { } nested ? HasOnlySerializableReads(nested) : op.RequestRange is { Serializable: true });

    /// <summary>
    /// Throws if a revision is in the future. As in etcd, it is compared with this node's revision for a serializable read, and with the cluster's for any
    /// other request.
    /// </summary>
    private static async Task ThrowIfFutureAsync(EtcdCall call, long revision, ReadConsistency consistency, ServerCallContext context)
    {
        if (revision > await call.ReadRevisionAsync(consistency, context.CancellationToken).ConfigureAwait(false)) throw EtcdErrors.FutureRevision();
    }

    private static async ValueTask<RangeResult> ReadPageAsync(EtcdCall call, RangeQuery query, ResponseScope scope, ServerCallContext context)
    {
        RangeResult page = await call.Store.GetRangeAsync(query.Keys, query.Options, scope, context.CancellationToken).ConfigureAwait(false);
        if (query.Options.Revision > page.StoreRevision)
            await ThrowIfFutureAsync(call, query.Options.Revision, query.Options.Consistency ?? call.Linearizable, context).ConfigureAwait(false);
        return page;
    }

    private static async Task<Rpc.TxnResponse> CommitAsync(EtcdCall call, TxnRequest request, ReadConsistency? consistency, ServerCallContext context)
    {
        Txn transaction = Requests.TxnOf(request, call.Store.Rules.OperationsMax);
        ResponseScope scope = call.ScopeOf(context);
        TxnResult result;
        try
        {
            result = await call.Store.CommitAsync(transaction, consistency, scope, context.CancellationToken).ConfigureAwait(false);
        }
        catch (InvalidRequestException) when (call.Store.Rules.Validate(transaction) is { } requestError)
        {
            throw EtcdErrors.Of(requestError);
        }
        catch (InvalidRequestException rejection)
            when (rejection.Code == ErrorCodes.TooLarge && request.CalculateSize() <= call.Store.Rules.TransactionBytesMax)
        {
            // The transaction needs too much work. etcd's text would wrongly blame the size of the request.
            throw EtcdErrors.Own(StatusCode.InvalidArgument, rejection.Message);
        }

        // From here on, a write has been applied. If its response cannot be built, an unknown outcome is the only error that does not imply that the write
        // failed.
        if (result.AreValuesUnavailable) throw EtcdErrors.TimedOut();
        try
        {
            long revision = call.RevisionOf(result.StoreRevision, result.Revision);
            Rpc.TxnResponse response = new ResponseBuilder(scope, call.Jumps, context).Txn(request, result, revision, isWrite: !transaction.IsReadOnly);
            response.Header = call.Header(revision);
            return response;
        }
        catch (Exception error) when (error is DEngineException or RpcException && !transaction.IsReadOnly)
        {
            throw EtcdErrors.TimedOut();
        }
    }

    private static Task<Rpc.TxnResponse> WriteAsync(EtcdCall call, RequestOp write, ServerCallContext context) =>
        CommitAsync(call, new TxnRequest { Success = { write } }, null, context);
}
