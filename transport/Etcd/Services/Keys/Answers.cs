using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Protocol.KeyValue;
using DEngine.Store;
using Google.Protobuf;

namespace DEngine.Etcd.Services.Keys;

/// <summary>Turns the store's results into the answer to one call.</summary>
internal sealed class Answers(StoreCalls store, AnswerMemory memory, CancellationToken cancellationToken)
{
    /// <summary>What the next operation of a transaction has in its header.</summary>
    private long _revision;

    /// <summary>The store never changes the bytes of an entry, so they are not copied.</summary>
    public static KeyValue KeyValueOf(KeyValueEntry entry) => new()
    {
        Key = UnsafeByteOperations.UnsafeWrap(entry.Key),
        Value = UnsafeByteOperations.UnsafeWrap(entry.Value),
        CreateRevision = entry.CreateRevision,
        ModRevision = entry.Revision,
        Version = entry.Version,
        Lease = entry.Lease,
    };

    public static RangeResponse RangeOf(IReadOnlyList<KeyValueEntry> entries, bool more, long? count)
    {
        RangeResponse response = new() { More = more, Count = count ?? entries.Count };
        response.Kvs.Capacity = entries.Count;
        for (int i = 0; i < entries.Count; i++) response.Kvs.Add(KeyValueOf(entries[i]));
        return response;
    }

    /// <returns>The answer without its header.</returns>
    public async ValueTask<RangeResponse> RangeAsync(RangeRequest request, KeyRange keys, RangeOptions options, RangeResult page)
    {
        memory.Add(page.Entries);
        return IsCut(page.Entries, page.More, request)
            ? await WholeAsync(request, new RangeQuery(keys, options with { Revision = page.Revision }), page.Entries, page.Count).ConfigureAwait(false)
            : RangeOf(page.Entries, page.More, page.Count);
    }

    /// <returns>The answer without its header.</returns>
    public ValueTask<Rpc.TxnResponse> TxnAsync(TxnRequest request, TxnResult result)
    {
        // The reply does not name the store's revision before the transaction. The one just below its own shows the same state.
        _revision = Changes(result) ? result.StoreRevision - 1 : result.StoreRevision;
        return BranchAsync(request, result);
    }

    private static bool Changes(TxnResult result) =>
        result.Responses.Any(static response => response.Kind == TxnResponseKind.Put || response.Deleted > 0 || (response.Nested is { } nested && Changes(nested)));

    private static bool IsCut(IReadOnlyList<KeyValueEntry> entries, bool more, RangeRequest request) => more && entries.Count < Requests.LimitOf(request);

    private async Task<RangeResponse> WholeAsync(RangeRequest request, RangeQuery query, IReadOnlyList<KeyValueEntry> first, long? count)
    {
        (IReadOnlyList<KeyValueEntry> entries, bool more) =
            await new WholeRange(store, memory, cancellationToken).ReadAsync(query, first, Requests.LimitOf(request)).ConfigureAwait(false);
        return RangeOf(entries, more, count);
    }

    private async ValueTask<Rpc.TxnResponse> BranchAsync(TxnRequest request, TxnResult result)
    {
        Rpc.TxnResponse answer = new() { Header = new ResponseHeader(), Succeeded = result.Succeeded };
        for (int i = 0; i < result.Responses.Count; i++)
        {
            (RequestOp op, TxnResponse response) = ((result.Succeeded ? request.Success : request.Failure)[i], result.Responses[i]);
            if (response.Kind == TxnResponseKind.Put || response.Deleted > 0) _revision = result.StoreRevision;
            memory.Add(response.Entries);
            answer.Responses.Add(response.Kind switch
            {
                TxnResponseKind.Put => new ResponseOp { ResponsePut = new() { Header = Header(), PrevKv = response.Entry is { } old ? KeyValueOf(old) : null } },
                TxnResponseKind.Delete => new ResponseOp { ResponseDeleteRange = await DeleteAsync(response).ConfigureAwait(false) },
                TxnResponseKind.Get => new ResponseOp { ResponseRange = await GetAsync(op.RequestRange, response).ConfigureAwait(false) },
                _ => new ResponseOp { ResponseTxn = await BranchAsync(op.RequestTxn, response.Nested!).ConfigureAwait(false) },
            });
        }

        return answer;
    }

    private async ValueTask<RangeResponse> GetAsync(RangeRequest request, TxnResponse response)
    {
        RangeResponse answer = IsCut(response.Entries, response.More, request)
            ? await WholeAsync(request, response.Query!, response.Entries, response.Count).ConfigureAwait(false)
            : RangeOf(response.Entries, response.More, response.Count);
        answer.Header = Header();
        return answer;
    }

    private async ValueTask<DeleteRangeResponse> DeleteAsync(TxnResponse response)
    {
        IReadOnlyList<KeyValueEntry> deleted = response.Entries;
        if (response.More) (deleted, _) = await new WholeRange(store, memory, cancellationToken).ReadAsync(response.Query!, deleted, long.MaxValue).ConfigureAwait(false);
        return new DeleteRangeResponse { Header = Header(), Deleted = response.Deleted, PrevKvs = { deleted.Select(KeyValueOf) } };
    }

    private ResponseHeader Header() => new() { Revision = _revision };
}
