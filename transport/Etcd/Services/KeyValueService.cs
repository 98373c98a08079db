using DEngine.Etcd.Rpc;
using DEngine.Etcd.Services.Keys;
using DEngine.Etcd.Serving;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>etcd's service KV. A revision above the store's last change is in the future here, although the store itself reads at any applied index.</summary>
internal sealed class KeyValueService(EtcdNode node) : KV.KVBase
{
    public override async Task<RangeResponse> Range(RangeRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        KeyRange keys = Requests.RangeOf(request.Key, request.RangeEnd);
        RangeOptions options = Requests.OptionsOf(request) with { Consistency = request.Serializable ? ReadConsistency.Eventual : call.Linearizable };
        RangeResult page = await call.Store.GetRangeAsync(keys, options, context.CancellationToken).ConfigureAwait(false);
        if (options.Revision > page.StoreRevision) await ThrowIfFutureAsync(call, options.Revision, context).ConfigureAwait(false);
        RangeResponse response = await AnswersOf(call, context).RangeAsync(request, keys, options, page).ConfigureAwait(false);
        response.Header = call.Header(Math.Max(page.StoreRevision, options.Revision));
        return response;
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

        Rpc.TxnResponse done = await CommitAsync(call, new TxnRequest { Success = { new RequestOp { RequestPut = request } } }, null, context).ConfigureAwait(false);
        return new PutResponse { Header = done.Header, PrevKv = done.Responses[0].ResponsePut.PrevKv };
    }

    public override async Task<DeleteRangeResponse> DeleteRange(DeleteRangeRequest request, ServerCallContext context)
    {
        TxnRequest delete = new() { Success = { new RequestOp { RequestDeleteRange = request } } };
        Rpc.TxnResponse done = await CommitAsync(node.Enter(context), delete, null, context).ConfigureAwait(false);
        DeleteRangeResponse response = done.Responses[0].ResponseDeleteRange;
        response.Header = done.Header;
        return response;
    }

    public override async Task<Rpc.TxnResponse> Txn(TxnRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        RangeRequest[] ranges = [.. Requests.RangesIn(request)];
        if (Array.Exists(ranges, range => range.Revision > 0 && range.Revision > call.Engine.StoreRevision))
        {
            // The store is to refuse such a read if its branch is taken, and to write nothing.
            long revision = await call.Store.GetRevisionAsync(call.Linearizable, context.CancellationToken).ConfigureAwait(false);
            foreach (RangeRequest range in ranges.Where(range => range.Revision > revision)) range.Revision = long.MaxValue;
        }

        // A transaction of conditions alone is linearizable, for it has no way to ask for that.
        bool isSerializable = ranges.Length > 0 && Array.TrueForAll(ranges, static range => range.Serializable);
        return await CommitAsync(call, request, isSerializable ? ReadConsistency.Eventual : call.Linearizable, context).ConfigureAwait(false);
    }

    /// <summary>Nothing is left to wait for when the store has answered, so "physical" changes nothing.</summary>
    public override async Task<CompactionResponse> Compact(CompactionRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        if (request.Revision < 1) throw EtcdErrors.Compacted();
        if (request.Revision > call.Engine.StoreRevision) await ThrowIfFutureAsync(call, request.Revision, context).ConfigureAwait(false);
        StoreReply reply = await call.Store.ReplyToAsync(new StoreCommand.Compact(request.Revision), context.CancellationToken).ConfigureAwait(false);
        return reply.Succeeded ? new CompactionResponse { Header = call.Header(reply.StoreRevision) } : throw EtcdErrors.Compacted();
    }

    /// <summary>A node that lags would say so wrongly, so the cluster is asked.</summary>
    private static async Task ThrowIfFutureAsync(EtcdCall call, long revision, ServerCallContext context)
    {
        if (revision > await call.Store.GetRevisionAsync(call.Linearizable, context.CancellationToken).ConfigureAwait(false)) throw EtcdErrors.FutureRevision();
    }

    private async Task<Rpc.TxnResponse> CommitAsync(EtcdCall call, TxnRequest request, ReadConsistency? consistency, ServerCallContext context)
    {
        Txn transaction = Requests.TxnOf(request);
        if (call.Store.Rules.MistakeOf(transaction) is { } mistake) throw EtcdErrors.Of(mistake);
        TxnResult result = await call.Store.CommitAsync(transaction, consistency, context.CancellationToken).ConfigureAwait(false);

        // From here on a write is done. Where its answer cannot be made, only an unknown outcome does not deny that.
        if (result.AreValuesUnavailable) throw EtcdErrors.TimedOut();
        try
        {
            Rpc.TxnResponse response = await AnswersOf(call, context).TxnAsync(request, result).ConfigureAwait(false);
            response.Header = call.Header(result.StoreRevision);
            return response;
        }
        catch (Exception error) when (error is DEngineException or RpcException && !transaction.IsReadOnly)
        {
            throw EtcdErrors.TimedOut();
        }
    }

    private Answers AnswersOf(EtcdCall call, ServerCallContext context) => new(call.Store, new AnswerMemory(node, context), context.CancellationToken);
}
