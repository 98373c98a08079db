using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Network.Answers;
using DEngine.Protocol.KeyValue;
using Google.Protobuf;
using Grpc.Core;
using LongResponse = DEngine.Server.Http.LongResponse;

namespace DEngine.Etcd.Services.Keys;

/// <summary>Turns the store's results into the answer to one call. Entries that the store has left unread become the lists of a <see cref="LongAnswer"/>.</summary>
internal sealed class Answers(EtcdCall call, ServerCallContext context)
{
    private LongAnswer? _long;

    /// <summary>What the next operation of a transaction has in its header.</summary>
    private long _revision;

    private LongAnswer Long => _long ??= new LongAnswer(call.Node.Limits.Room);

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

    /// <summary>Whether the store's first page lacks entries that the request asks for.</summary>
    public static bool IsCut(IReadOnlyList<KeyValueEntry> entries, bool more, RangeRequest request) => more && entries.Count < Requests.LimitOf(request);

    /// <returns>The answer without its header.</returns>
    public RangeResponse Range(RangeRequest request, RangeQuery query, RangeResult page)
    {
        if (!IsCut(page.Entries, page.More, request)) return RangeOf(page.Entries, page.More, page.Count);
        RangeResponse answer = Whole(request, query with { Options = query.Options with { Revision = page.Revision } }, page.Count);
        _long?.BelongTo(context, isWrite: false);
        return answer;
    }

    /// <returns>The answer without its header.</returns>
    public Rpc.TxnResponse Txn(TxnRequest request, TxnResult result, bool isWrite)
    {
        // The reply does not name the store's revision before the transaction. The one just below its own shows the same state.
        _revision = Changes(result) ? result.StoreRevision - 1 : result.StoreRevision;
        if (!call.Keys.Service.HasHistory) AnswerMemory.Hold(call.Node, context, [.. EntriesIn(result)]);
        Rpc.TxnResponse answer = Branch(request, result);
        _long?.BelongTo(context, isWrite);
        return answer;
    }

    private static IEnumerable<KeyValueEntry> EntriesIn(TxnResult result) =>
        result.Responses.SelectMany(static response => response.Nested is { } nested ? EntriesIn(nested) : response.Entries);

    private static bool Changes(TxnResult result) =>
        result.Responses.Any(static response => response.Kind == TxnResponseKind.Put || response.Deleted > 0 || (response.Nested is { } nested && Changes(nested)));

    private ListPart AddEntries(IMessage owner, int field, RangeQuery query, long countMax = long.MaxValue)
    {
        RangeList list = RangeList.Of(call.Keys.Service, query, call.Node.Limits.Room, context.CancellationToken);

        // At once, for the call may be cancelled while a later list is measured.
        LongResponse.ReleaseAtEnd(context.GetHttpContext(), list);
        return Long.Add(owner, field, ItemMessage.KeyValue, list, countMax);
    }

    private RangeResponse Whole(RangeRequest request, RangeQuery query, long? count)
    {
        RangeResponse answer = new();
        ListPart part = AddEntries(answer, RangeResponse.KvsFieldNumber, query, Requests.LimitOf(request));
        (answer.More, answer.Count) = (part.More, count ?? part.Count);
        return answer;
    }

    private Rpc.TxnResponse Branch(TxnRequest request, TxnResult result)
    {
        Rpc.TxnResponse answer = new() { Header = new ResponseHeader(), Succeeded = result.Succeeded };
        for (int i = 0; i < result.Responses.Count; i++)
        {
            (RequestOp op, TxnResponse response) = ((result.Succeeded ? request.Success : request.Failure)[i], result.Responses[i]);
            if (response.Kind == TxnResponseKind.Put || response.Deleted > 0) _revision = result.StoreRevision;
            answer.Responses.Add(response.Kind switch
            {
                TxnResponseKind.Put => new ResponseOp { ResponsePut = Put(response) },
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
            ? Whole(request, response.Query!, response.Count)
            : RangeOf(response.Entries, response.More, response.Count);
        answer.Header = Header();
        return answer;
    }

    private PutResponse Put(TxnResponse response)
    {
        PutResponse answer = new() { Header = Header(), PrevKv = response.Entry is { } old ? KeyValueOf(old) : null };
        if (response.IsUnread) _ = AddEntries(answer, PutResponse.PrevKvFieldNumber, response.Query!);
        return answer;
    }

    private DeleteRangeResponse Delete(TxnResponse response)
    {
        DeleteRangeResponse answer = new() { Header = Header(), Deleted = response.Deleted };
        if (response.IsUnread) _ = AddEntries(answer, DeleteRangeResponse.PrevKvsFieldNumber, response.Query!);
        else answer.PrevKvs.AddRange(response.Entries.Select(KeyValueOf));
        return answer;
    }

    private ResponseHeader Header() => new() { Revision = _revision };
}
