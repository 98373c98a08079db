using System.Threading.Channels;
using DEngine.Engine;
using DEngine.Etcd.Rpc;
using DEngine.Etcd.Serving;
using DEngine.Network.Access;
using DEngine.Protocol.KeyValue;
using Google.Protobuf;
using Grpc.Core;

namespace DEngine.Etcd.Services;

/// <summary>Implements etcd's Lease service.</summary>
internal sealed class LeaseService(EtcdNode node) : Lease.LeaseBase
{
    /// <summary>The minimum TTL that etcd grants with its default timeouts.</summary>
    private const long SecondsMin = 2;

    /// <summary>The memory that a key or a lease in a list uses in addition to the key's bytes.</summary>
    private const int ItemBytes = 64;

    public override async Task<LeaseGrantResponse> LeaseGrant(LeaseGrantRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        if (request.TTL > StoreLimits.TimeToLiveMsMax / 1000) throw EtcdErrors.Of(StatusCode.OutOfRange, "too large lease TTL");
        long seconds = Math.Max(request.TTL, SecondsMin);
        StoreReply reply =
            await call.Store.ExecuteValidatedAsync(new StoreCommand.Grant(request.ID, seconds * 1000), context.CancellationToken).ConfigureAwait(false);
        return new LeaseGrantResponse { Header = call.Header(call.RevisionOf(reply.StoreRevision)), ID = reply.Detail, TTL = seconds };
    }

    public override async Task<LeaseRevokeResponse> LeaseRevoke(LeaseRevokeRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        StoreReply reply = await call.Store.ExecuteValidatedAsync(new StoreCommand.Revoke(request.ID), context.CancellationToken).ConfigureAwait(false);
        return new LeaseRevokeResponse { Header = call.Header(call.RevisionOf(reply.StoreRevision)) };
    }

    /// <summary>
    /// Renews leases. A client renews all its leases on one stream. The renewals run concurrently, so that they share log entries, and the responses are sent
    /// in order.
    /// </summary>
    public override async Task LeaseKeepAlive(
        IAsyncStreamReader<LeaseKeepAliveRequest> requestStream, IServerStreamWriter<LeaseKeepAliveResponse> responseStream, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(context.CancellationToken, node.Stopping);
        var renewals = Channel.CreateBounded<Renewal>(StoreLimits.RenewalsMax);
        ConnectionAuthentication? connection = context.GetHttpContext().Features.Get<ConnectionAuthentication>();
        Task reading = ReadRenewalsAsync(call, requestStream, renewals.Writer, ending.Token);
        Task guarding = EtcdNode.RequiresLeader(context.GetHttpContext()) ? EndWithoutLeaderAsync(call.View, ending) : Task.CompletedTask;
        try
        {
            await foreach (Renewal renewal in renewals.Reader.ReadAllAsync(CancellationToken.None).ConfigureAwait(false))
            {
                connection?.Use.OnRenewal();
                long seconds = await renewal.Lease.ConfigureAwait(false) is { } lease ? SecondsOf(lease.TimeToLive) : 0;
                await responseStream.WriteAsync(new LeaseKeepAliveResponse { Header = call.Header(), ID = renewal.Id, TTL = seconds }).ConfigureAwait(false);
            }

            await reading.ConfigureAwait(false);
        }
        catch (Exception) when (ending.IsCancellationRequested && !context.CancellationToken.IsCancellationRequested && !node.Stopping.IsCancellationRequested)
        {
            throw EtcdErrors.NoLeader();
        }
        finally
        {
            await ending.CancelAsync().ConfigureAwait(false);
            await guarding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await reading.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            while (renewals.Reader.TryRead(out Renewal left)) await ((Task)left.Lease).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    public override async Task<LeaseTimeToLiveResponse> LeaseTimeToLive(LeaseTimeToLiveRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        if (await call.Store.GetLeaseAsync(request.ID, request.Keys, context.CancellationToken).ConfigureAwait(false) is not { } lease)
            return new LeaseTimeToLiveResponse { Header = call.Header(), ID = request.ID, TTL = -1 };
        new BufferedResponseMemory(node, context).Add(lease.Keys.Sum(static key => (long)ItemBytes + key.Length));
        return new LeaseTimeToLiveResponse
        {
            Header = call.Header(),
            ID = lease.Id,
            TTL = Math.Max(0, lease.Remaining.Ticks / TimeSpan.TicksPerSecond),
            GrantedTTL = SecondsOf(lease.TimeToLive),
            Keys = { lease.Keys.Select(UnsafeByteOperations.UnsafeWrap) },
        };
    }

    /// <summary>Lists the leases. As in etcd, the lease that expires first comes first.</summary>
    public override async Task<LeaseLeasesResponse> LeaseLeases(LeaseLeasesRequest request, ServerCallContext context)
    {
        EtcdCall call = node.Enter(context);
        (List<(TimeSpan Remaining, long Id)> leases, BufferedResponseMemory memory) = ([], new(node, context));
        await foreach (LeaseInfo lease in call.Store.ListLeasesAsync(context.CancellationToken).ConfigureAwait(false))
        {
            memory.Add(ItemBytes);
            leases.Add((lease.Remaining, lease.Id));
        }

        leases.Sort();
        return new LeaseLeasesResponse { Header = call.Header(), Leases = { leases.Select(lease => new LeaseStatus { ID = lease.Id }) } };
    }

    /// <summary>
    /// Converts a TTL to whole seconds, because another API may have granted a fraction. It rounds down, so that no client relies on more time than it has, but
    /// never to 0, which would mean that the lease is gone.
    /// </summary>
    private static long SecondsOf(TimeSpan timeToLive) => Math.Max(1, timeToLive.Ticks / TimeSpan.TicksPerSecond);

    /// <summary>Ends a stream, idle or not, when the node has known no leader for longer than an election takes. Its client then tries another node.</summary>
    private static async Task EndWithoutLeaderAsync(ClusterView view, CancellationTokenSource ending)
    {
        await foreach (LeaderChange change in view.LeaderChanges.WithCancellation(ending.Token).ConfigureAwait(false))
            ending.CancelAfter(change.Leader is null ? view.LeaderlessWatchTimeout : Timeout.InfiniteTimeSpan);
    }

    private static async Task ReadRenewalsAsync(
        EtcdCall call, IAsyncStreamReader<LeaseKeepAliveRequest> requests, ChannelWriter<Renewal> renewals, CancellationToken cancellationToken)
    {
        try
        {
            while (await renewals.WaitToWriteAsync(cancellationToken).ConfigureAwait(false) && await requests.MoveNext(cancellationToken).ConfigureAwait(false))
                renewals.TryWrite(new Renewal(requests.Current.ID, call.Store.RenewLeaseAsync(requests.Current.ID, cancellationToken).AsTask()));
        }
        finally
        {
            renewals.Complete();
        }
    }

    private readonly record struct Renewal(long Id, Task<LeaseInfo?> Lease);
}
