using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Support;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using RenewalCall = Grpc.Core.AsyncDuplexStreamingCall<DEngine.Etcd.Rpc.LeaseKeepAliveRequest, DEngine.Etcd.Rpc.LeaseKeepAliveResponse>;

namespace DEngine.Server.Tests.Etcd.Services;

public sealed class LeaseServiceTests(GrpcNode node) : IClassFixture<GrpcNode>
{
    [Fact]
    public async Task Leases_are_listed_in_order_of_expiry()
    {
        foreach ((long id, long seconds) in new[] { (1L, 3000L), (2, 1000), (-3, 4000), (4, 2000) })
            _ = await node.Leases.LeaseGrantAsync(new LeaseGrantRequest { ID = id, TTL = seconds });

        LeaseLeasesResponse listed = await node.Leases.LeaseLeasesAsync(new LeaseLeasesRequest());

        Assert.Equal([2, 4, 1, -3], listed.Leases.Select(lease => lease.ID));
    }

    [Fact]
    public async Task An_idle_keep_alive_stream_ends_without_a_leader_only_if_it_requires_one()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(
            2, new EngineServices().WithEtcdApi(), options => options.Election.ElectionTimeoutMaxMs = 1100);
        using GrpcChannel channel = TestedCluster.OpenChannel(cluster.Endpoints[0]);
        Lease.LeaseClient leases = new(channel);
        LeaseKeepAliveRequest renewal = new() { ID = (await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 })).ID };
        using RenewalCall demanding = leases.LeaseKeepAlive(new Metadata { { "hasleader", "true" } }, Deadline);
        using RenewalCall patient = leases.LeaseKeepAlive(deadline: Deadline);
        await RenewAsync(demanding);
        await RenewAsync(patient);

        await cluster.StopNodeAsync(2);

        await AssertRejectedAsync(StatusCode.Unavailable, "etcdserver: no leader", () => NextAsync(demanding.ResponseStream).WaitAsync(Waiting.Limit));
        await cluster.StartNodeAsync(2);
        _ = await cluster[1].WaitReadyAsync().WaitAsync(Waiting.Limit);
        await RenewAsync(patient);

        async Task RenewAsync(RenewalCall stream)
        {
            await stream.RequestStream.WriteAsync(renewal);
            Assert.Equal(600, (await NextAsync(stream.ResponseStream)).TTL);
        }
    }
}
