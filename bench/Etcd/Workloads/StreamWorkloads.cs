using DEngine.Bench.Cluster;
using DEngine.Bench.Etcd.Measuring;
using DEngine.Bench.Etcd.Rpc;
using Grpc.Core;

namespace DEngine.Bench.Etcd.Workloads;

/// <summary>Each caller renews a lease of its own, on a stream of its own.</summary>
internal sealed class Renewals(LoadRequest loadRequest) : EtcdWorkload(loadRequest)
{
    private const long Seconds = 3600;

    private readonly List<long> _leases = [];

    protected override async Task PrepareAsync()
    {
        Lease.LeaseClient client = new(ChannelOf(0));
        while (_leases.Count < Case.Callers) _leases.Add((await client.LeaseGrantAsync(new GrantRequest { Seconds = Seconds })).Id);
    }

    protected override Request RequestOf(int caller)
    {
        AsyncDuplexStreamingCall<RenewalRequest, GrantResponse> call = new Lease.LeaseClient(ChannelOf(caller)).LeaseKeepAlive();
        return async _ =>
        {
            await call.RequestStream.WriteAsync(new RenewalRequest { Id = _leases[caller] });
            Check(await call.ResponseStream.MoveNext() && call.ResponseStream.Current.Seconds == Seconds, "a lease was not renewed");
        };
    }
}

/// <summary>Each request opens a watch from the current revision on its caller's stream, and then cancels it.</summary>
internal sealed class Subscriptions(LoadRequest loadRequest) : EtcdWorkload(loadRequest)
{
    protected override Request RequestOf(int caller)
    {
        AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call = new Watch.WatchClient(ChannelOf(caller)).Watch();
        IAsyncStreamReader<WatchResponse> responses = call.ResponseStream;
        return async key =>
        {
            await call.RequestStream.WriteAsync(new WatchRequest { Create = new() { Key = KeyOf(key) } });
            Check(await responses.MoveNext() && responses.Current is { Created: true, Canceled: false }, "a watch was not created");
            await call.RequestStream.WriteAsync(new WatchRequest { Cancel = new() { Id = responses.Current.Id } });
            Check(await responses.MoveNext() && responses.Current.Canceled, "a watch was not cancelled");
        };
    }
}
