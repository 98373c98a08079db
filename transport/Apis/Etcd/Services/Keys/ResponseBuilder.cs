using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Network.Responses;
using DEngine.Protocol.Identity;
using DEngine.Protocol.KeyValue;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Services.Keys;

/// <summary>
/// Converts the store's results to the response of one call. Entries that the store has not read yet become the lists of a <see cref="StreamedResponse"/>.
/// </summary>
internal sealed class ResponseBuilder(ResponseScope scope, RevisionJumps jumps, ServerCallContext context)
{
    private StreamedResponse? _streamed;

    /// <summary>The revision for the header of the transaction's next operation.</summary>
    private long _revision;

    private StreamedResponse Streamed => _streamed ??= new StreamedResponse(scope.Pool);

    /// <summary>Converts an entry without copying its bytes, which the store never changes.</summary>
    public static KeyValue KeyValueOf(KeyValueEntry entry) => new()
    {
        Key = UnsafeByteOperations.UnsafeWrap(entry.Key),
        Value = UnsafeByteOperations.UnsafeWrap(entry.Value),
        CreateRevision = entry.CreateRevision,
        ModRevision = entry.Revision,
        Version = entry.Version,
        Lease = entry.Lease,
    };

    public RangeResponse RangeOf(IReadOnlyList<KeyValueEntry> entries, bool more, long? count)
    {
        RangeResponse response = new() { More = more, Count = count ?? entries.Count };
        response.Kvs.Capacity = entries.Count;
        for (int i = 0; i < entries.Count; i++) response.Kvs.Add(KeyValueOf(jumps.ToEtcd(entries[i])));
        return response;
    }

    /// <returns>The response without its header.</returns>
    public RangeResponse Range(RangeRequest request, RangeResult page)
    {
        if (page.Unread is not { } unread) return RangeOf(page.Entries, page.More, page.Count);
        RangeResponse rpcResponse = ReadFullRange(request, unread, page.Count);
        _streamed?.AttachTo(context, isWrite: false);
        return rpcResponse;
    }

    /// <returns>The response without its header.</returns>
    public Rpc.TxnResponse Txn(TxnRequest request, TxnResult result, long storeRevision, bool isWrite)
    {
        // The reply does not contain the store's revision before the transaction. The revision just below the transaction's own shows the same state.
        _revision = HasChanges(result) ? storeRevision - 1 : storeRevision;
        Rpc.TxnResponse rpcResponse = Branch(request, result);
        _streamed?.AttachTo(context, isWrite);
        return rpcResponse;
    }

    private static bool HasChanges(TxnResult result) =>
        result.Responses.Any(
            static response => response.Kind == TxnResponseKind.Put || response.Deleted > 0 || (response.Nested is { } nested && HasChanges(nested)));

    /// <summary>
    /// Adds a list that is read from the store as it is sent. A page that the store's limits have truncated is returned unread, and its list continues to the
    /// end of the range.
    /// </summary>
    private ListPart AddEntries(IMessage owner, int field, UnreadPage unread, long countMax = long.MaxValue) =>
        Streamed.Add(owner, field, ItemMessage.KeyValue.With(jumps), RangeList.Of(scope, unread.Query, context.CancellationToken), countMax);

    private RangeResponse ReadFullRange(RangeRequest request, UnreadPage unread, long? count)
    {
        RangeResponse rpcResponse = new();
        ListPart part = AddEntries(rpcResponse, RangeResponse.KvsFieldNumber, unread, Requests.LimitOf(request));
        (rpcResponse.More, rpcResponse.Count) = (part.More, count ?? part.Count);
        return rpcResponse;
    }

    private Rpc.TxnResponse Branch(TxnRequest request, TxnResult result)
    {
        Rpc.TxnResponse rpcResponse = new() { Header = new ResponseHeader(), Succeeded = result.Succeeded };
        for (int i = 0; i < result.Responses.Count; i++)
        {
            (RequestOp op, TxnResponse response) = ((result.Succeeded ? request.Success : request.Failure)[i], result.Responses[i]);
            if (response.Kind == TxnResponseKind.Put || response.Deleted > 0) _revision = result.StoreRevision;
            rpcResponse.Responses.Add(response.Kind switch
            {
                TxnResponseKind.Put => new ResponseOp { ResponsePut = Put(response) },
                TxnResponseKind.Delete => new ResponseOp { ResponseDeleteRange = Delete(response) },
                TxnResponseKind.Get => new ResponseOp { ResponseRange = Get(op.RequestRange, response) },
                _ => new ResponseOp { ResponseTxn = Branch(op.RequestTxn, response.Nested!) },
            });
        }

        return rpcResponse;
    }

    private RangeResponse Get(RangeRequest request, TxnResponse response)
    {
        RangeResponse rpcResponse = response.Unread is { } unread
            ? ReadFullRange(request, unread, response.Count)
            : RangeOf(response.Entries, response.More, response.Count);
        rpcResponse.Header = Header();
        return rpcResponse;
    }

    private PutResponse Put(TxnResponse response)
    {
        PutResponse rpcResponse = new() { Header = Header(), PrevKv = response.Entry is { } old ? KeyValueOf(jumps.ToEtcd(old)) : null };
        if (response.Unread is { } unread) _ = AddEntries(rpcResponse, PutResponse.PrevKvFieldNumber, unread);
        return rpcResponse;
    }

    private DeleteRangeResponse Delete(TxnResponse response)
    {
        DeleteRangeResponse rpcResponse = new() { Header = Header(), Deleted = response.Deleted };
        if (response.Unread is { } unread) _ = AddEntries(rpcResponse, DeleteRangeResponse.PrevKvsFieldNumber, unread);
        else rpcResponse.PrevKvs.AddRange(response.Entries.Select(entry => KeyValueOf(jumps.ToEtcd(entry))));
        return rpcResponse;
    }

    private ResponseHeader Header() => new() { Revision = jumps.TokenOf(_revision) };
}
