using DEngine.Etcd.Rpc.Elections;
using DEngine.Etcd.Services.Keys;
using DEngine.Etcd.Services.Locks;
using DEngine.Etcd.Serving;
using DEngine.Protocol.Identity;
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
        long revision = call.Jumps.TokenOf(leader.CreateRevision);
        return new CampaignResponse
        {
            Header = call.Header(),
            Leader = new LeaderKey { Name = request.Name, Key = ByteString.CopyFrom(leader.Key), Rev = revision, Lease = leader.Lease },
        };
    }

    public override async Task<ProclaimResponse> Proclaim(ProclaimRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        Txn ifLeads = await IfLeadsAsync(call, request.Leader, context).ConfigureAwait(false);
        Txn put = ifLeads.Then(Txn.Put(request.Leader.Key.Memory, request.Value.Memory, new PutOptions { Lease = request.Leader.Lease }));
        TxnResult result = await call.Store.CommitAsync(put, null, context.CancellationToken).ConfigureAwait(false);
        return result.Succeeded ? new ProclaimResponse { Header = call.Header(result.StoreRevision) } : throw Rejection("election: not leader");
    }

    public override async Task<ResignResponse> Resign(ResignRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        Txn delete = (await IfLeadsAsync(call, request.Leader, context).ConfigureAwait(false)).Then(Txn.Delete(request.Leader.Key.Memory));
        TxnResult result = await call.Store.CommitAsync(delete, null, context.CancellationToken).ConfigureAwait(false);
        return new ResignResponse { Header = call.Header(call.RevisionOf(result.StoreRevision)) };
    }

    public override async Task<LeaderResponse> Leader(LeaderRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        KeyValueEntry leader = await ObserverOf(call, request).GetLeaderAsync(context.CancellationToken).ConfigureAwait(false)
            ?? throw Rejection("election: no leader");
        new BufferedResponseMemory(node, context).Add(BufferedResponseMemory.BytesOf(leader));
        return ResponseOf(call, leader);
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
            await responseStream.WriteAsync(ResponseOf(call, leader)).ConfigureAwait(false);
            memory.TryHold(0);
        }
    }

    private static ElectionObserver ObserverOf(EtcdCall call, LeaderRequest request) => new(call.Client, new LockQueue(request.Name.Span));

    private static LeaderResponse ResponseOf(EtcdCall call, KeyValueEntry leader) =>
        new() { Header = call.Header(), Kv = ResponseBuilder.KeyValueOf(call.Jumps.ToEtcd(leader)) };

    private static async ValueTask<Txn> IfLeadsAsync(EtcdCall call, LeaderKey? leader, ServerCallContext context)
    {
        if (leader is null) throw Rejection("\"leader\" field must be provided");
        RevisionJumps jumps = await Revisions.JumpsForAsync(call, leader.Rev, call.Linearizable, context.CancellationToken).ConfigureAwait(false);
        return Txn.If(Txn.CreateRevision(Requests.RangeOf(leader.Key, ByteString.Empty)).Is(jumps.ToOperand(leader.Rev)));
    }

    /// <summary>Creates an error with the status Unknown, because etcd passes on the errors of its client library, which have no code.</summary>
    private static RpcException Rejection(string text) => new(new Status(StatusCode.Unknown, text));
}
