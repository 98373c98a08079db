using DEngine.Etcd.Rpc.Elections;
using DEngine.Etcd.Services.Keys;
using DEngine.Etcd.Services.Locks;
using DEngine.Etcd.Serving;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>Implements etcd's Election service. It uses the same keys as a <see cref="KeyLeadership"/>, so the candidates of both share one queue.</summary>
internal sealed class ElectionService(EtcdNode node) : Election.ElectionBase
{
    public override async Task<CampaignResponse> Campaign(CampaignRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context, mayWatch: true);
        QueuedKey leader = await QueuedKey.AcquireAsync(
            node, call, new LockQueue(request.Name.Span), request.Lease, request.Value.Memory, context.CancellationToken)
            .ConfigureAwait(false);
        return new CampaignResponse
        {
            Header = call.Header(),
            Leader = new LeaderKey { Name = request.Name, Key = ByteString.CopyFrom(leader.Key), Rev = leader.CreateRevision, Lease = leader.Lease },
        };
    }

    public override async Task<ProclaimResponse> Proclaim(ProclaimRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        Txn put = IfLeads(request.Leader).Then(Txn.Put(request.Leader.Key.Memory, request.Value.Memory, new PutOptions { Lease = request.Leader.Lease }));
        TxnResult result = await call.Store.CommitAsync(put, null, context.CancellationToken).ConfigureAwait(false);
        return result.Succeeded ? new ProclaimResponse { Header = call.Header(result.StoreRevision) } : throw Rejection("election: not leader");
    }

    public override async Task<ResignResponse> Resign(ResignRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        Txn delete = IfLeads(request.Leader).Then(Txn.Delete(request.Leader.Key.Memory));
        return new ResignResponse
        {
            Header = call.Header((await call.Store.CommitAsync(delete, null, context.CancellationToken).ConfigureAwait(false)).StoreRevision),
        };
    }

    public override async Task<LeaderResponse> Leader(LeaderRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        KeyValueEntry leader = await ObserverOf(call, request).GetLeaderAsync(context.CancellationToken).ConfigureAwait(false)
            ?? throw Rejection("election: no leader");
        new BufferedResponseMemory(node, context).Add(BufferedResponseMemory.BytesOf(leader));
        return new LeaderResponse { Header = call.Header(), Kv = ResponseBuilder.KeyValueOf(leader) };
    }

    /// <summary>Streams the election's leader. It sends nothing while the election has no leader.</summary>
    public override async Task Observe(LeaderRequest request, IServerStreamWriter<LeaderResponse> responseStream, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context, mayWatch: true);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, node.Stopping);
        using MemoryShare memory = new(_ => node.Limits.BufferedResponseMemory, context.GetHttpContext());
        await foreach (KeyValueEntry? seen in ObserverOf(call, request).ObserveAsync(ending.Token).ConfigureAwait(false))
        {
            if (seen is not { } leader) continue;
            await memory.HoldAsync(BufferedResponseMemory.BytesOf(leader), ending.Token).ConfigureAwait(false);
            await responseStream.WriteAsync(new LeaderResponse { Header = call.Header(), Kv = ResponseBuilder.KeyValueOf(leader) }).ConfigureAwait(false);
            memory.TryHold(0);
        }
    }

    private static ElectionObserver ObserverOf(EtcdCall call, LeaderRequest request) => new(call.Client, new LockQueue(request.Name.Span));

    private static Txn IfLeads(LeaderKey? leader) => leader is null
        ? throw Rejection("\"leader\" field must be provided")
        : Txn.If(Txn.CreateRevision(Requests.RangeOf(leader.Key, ByteString.Empty)).Is(leader.Rev));

    /// <summary>Creates an error with the status Unknown, because etcd passes on the errors of its client library, which have no code.</summary>
    private static RpcException Rejection(string text) => new(new Status(StatusCode.Unknown, text));
}
