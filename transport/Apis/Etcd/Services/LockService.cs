using DEngine.Etcd.Rpc.Locks;
using DEngine.Etcd.Services.Keys;
using DEngine.Etcd.Services.Locks;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>Implements etcd's Lock service. It uses the same keys as a <see cref="KeyLock"/>, so the two exclude each other.</summary>
internal sealed class LockService(EtcdNode node) : Rpc.Locks.Lock.LockBase
{
    public override async Task<LockResponse> Lock(LockRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context, mayWatch: true);
        QueuedKey owner =
            await QueuedKey.AcquireAsync(node, call, new LockQueue(request.Name.Span), request.Lease, default, context.CancellationToken).ConfigureAwait(false);
        return new LockResponse { Header = call.Header(), Key = ByteString.CopyFrom(owner.Key) };
    }

    public override async Task<UnlockResponse> Unlock(UnlockRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        Txn delete = Txn.Do(Txn.Delete(Requests.RangeOf(request.Key, ByteString.Empty)));
        TxnResult result = await call.Store.CommitAsync(delete, null, context.CancellationToken).ConfigureAwait(false);
        return new UnlockResponse { Header = call.Header(call.RevisionOf(result.StoreRevision)) };
    }
}
