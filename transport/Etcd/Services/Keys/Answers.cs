using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Protocol.KeyValue;
using Google.Protobuf;

namespace DEngine.Etcd.Services.Keys;

/// <summary>Turns the store's results into the answer to one call.</summary>
internal sealed class Answers(EmbeddedEngine engine, AnswerMemory memory, CancellationToken cancellationToken)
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
    public RangeResponse Range(RangeRequest request, KeyRange keys, RangeOptions options, RangeResult page)
    {
        memory.Add(page.Entries);
        return IsCut(page.Entries, page.More, request)
            ? Whole(request, new RangeQuery(keys, options with { Revision = page.Revision }), page.Entries, page.Count)
            : RangeOf(page.Entries, page.More, page.Count);
    }

    /// <returns>The answer without its header.</returns>
    public Rpc.TxnResponse Txn(TxnRequest request, TxnResult result)
    {
        // The reply does not name the store's revision before the transaction. The one just below its own shows the same state.
        _revision = Changes(result) ? result.StoreRevision - 1 : result.StoreRevision;
        return Branch(request, result);
    }

    private static bool Changes(TxnResult result) =>
        result.Responses.Any(static response => response.Kind == TxnResponseKind.Put || response.Deleted > 0 || (response.Nested is { } nested && Changes(nested)));

    private static bool IsCut(IReadOnlyList<KeyValueEntry> entries, bool more, RangeRequest request) => more && entries.Count < Requests.LimitOf(request);

    private RangeResponse Whole(RangeRequest request, RangeQuery query, IReadOnlyList<KeyValueEntry> first, long? count)
    {
        (IReadOnlyList<KeyValueEntry> entries, bool more) = new WholeRange(engine, memory, cancellationToken).Read(query, first, Requests.LimitOf(request));
        return RangeOf(entries, more, count);
    }

    private Rpc.TxnResponse Branch(TxnRequest request, TxnResult result)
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
                TxnResponseKind.Delete => new ResponseOp { ResponseDeleteRange = Delete(response) },
                TxnResponseKind.Get => new ResponseOp { ResponseRange = Get(op.RequestRange, response) },
                _ => new ResponseOp { ResponseTxn = Branch(op.RequestTxn, response.Nested!) },
            });
        }

        return answer;
    }

    private RangeResponse Get(RangeRequest request, TxnResponse response)
    {
        RangeResponse answer = IsCut(response.Entries, response.More, request)
            ? Whole(request, response.Query!, response.Entries, response.Count)
            : RangeOf(response.Entries, response.More, response.Count);
        answer.Header = Header();
        return answer;
    }

    private DeleteRangeResponse Delete(TxnResponse response)
    {
        IReadOnlyList<KeyValueEntry> deleted = response.Entries;
        if (response.More) (deleted, _) = new WholeRange(engine, memory, cancellationToken).Read(response.Query!, deleted, long.MaxValue);
        return new DeleteRangeResponse { Header = Header(), Deleted = response.Deleted, PrevKvs = { deleted.Select(KeyValueOf) } };
    }

    private ResponseHeader Header() => new() { Revision = _revision };
}
