using DEngine.Etcd.Rpc;
using DEngine.Server.Tests.Etcd.Support;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<DEngine.Etcd.Rpc.WatchRequest, DEngine.Etcd.Rpc.WatchResponse>;

namespace DEngine.Server.Tests.Etcd.Services;

/// <summary>Watch streams that require a leader, as those of Kubernetes do, at a node that has no leader.</summary>
public sealed class WatchWithoutLeaderTests
{
    [Fact]
    public async Task A_stream_that_arrives_during_an_election_is_served_after_it()
    {
        await using EmbeddedTestCluster cluster = await StartAloneAsync(electionTimeoutMaxMs: 60_000);
        using GrpcChannel channel = TestedCluster.OpenChannel(cluster.Endpoints[0]);
        using WatchCall stream = Open(channel);
        await stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Utf8("key") } });

        await cluster.StartNodeAsync(2);
        await cluster.StartNodeAsync(3);

        Assert.True(await NextAsync(stream.ResponseStream) is { Created: true, Canceled: false });
    }

    [Fact]
    public async Task A_stream_fails_with_no_leader_if_none_is_elected()
    {
        await using EmbeddedTestCluster cluster = await StartAloneAsync(electionTimeoutMaxMs: 1100);
        using GrpcChannel channel = TestedCluster.OpenChannel(cluster.Endpoints[0]);
        using WatchCall stream = Open(channel);

        await AssertRejectedAsync(StatusCode.Unavailable, "etcdserver: no leader", () => NextAsync(stream.ResponseStream));
    }

    private static WatchCall Open(GrpcChannel channel) => new Watch.WatchClient(channel).Watch(new Metadata { { "hasleader", "true" } }, Deadline);

    /// <summary>Creates three nodes of which only the first runs. It has had no leader since it restarted.</summary>
    private static async Task<EmbeddedTestCluster> StartAloneAsync(int electionTimeoutMaxMs)
    {
        EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(3, new EngineServices().WithEtcdApi(), options =>
        {
            if (options.Cluster.NodeId == 1) options.Election.ElectionTimeoutMaxMs = electionTimeoutMaxMs;
        });
        for (uint node = 1; node <= 3; node++) await cluster.StopNodeAsync(node);
        await cluster.StartNodeAsync(1);
        return cluster;
    }
}
