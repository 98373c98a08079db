using DEngine.Etcd.Rpc;
using DEngine.Etcd.Rpc.Elections;
using DEngine.Etcd.Rpc.Locks;
using DEngine.Server.Tests.Etcd.Support;
using DEngine.Server.Tests.Processes;
using Grpc.Core;
using Grpc.Net.Client;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<DEngine.Etcd.Rpc.WatchRequest, DEngine.Etcd.Rpc.WatchResponse>;

namespace DEngine.Server.Tests.Etcd.Services;

/// <summary>What a client of etcd's API observes at a follower that lags or is cut off.</summary>
public sealed class FollowerTests
{
    private static readonly TimeSpan Brief = TimeSpan.FromSeconds(2);

    [Fact]
    public async Task Every_kind_of_write_is_applied_by_the_node_before_it_responds()
    {
        await using LaggingFollower follower = await LaggingFollower.StartAsync(RealCluster.WaitLimit);
        (KV.KVClient keys, Lease.LeaseClient leases) = (follower.Keys, follower.Leases);
        Election.ElectionClient elections = new(follower.Channel);
        DEngine.Etcd.Rpc.Locks.Lock.LockClient locks = new(follower.Channel);
        long lease = (await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 3600 })).ID;
        LeaderKey elected = (await elections.CampaignAsync(new CampaignRequest { Name = Utf8("chief"), Lease = lease })).Leader;
        LockResponse held = await locks.LockAsync(new LockRequest { Name = Utf8("lock"), Lease = lease });
        long revision = await follower.PutAsync("old");
        TxnRequest transaction = new() { Success = { new RequestOp { RequestPut = new() { Key = Utf8("key") } } } };
        (string Name, Func<Task> Send)[] writes =
        [
            ("put", () => follower.PutAsync("key")),
            ("delete", () => keys.DeleteRangeAsync(new DeleteRangeRequest { Key = Utf8("key") }).ResponseAsync),
            ("transaction", () => keys.TxnAsync(transaction).ResponseAsync),
            ("compaction", () => keys.CompactAsync(new CompactionRequest { Revision = revision }).ResponseAsync),
            ("grant", () => leases.LeaseGrantAsync(new LeaseGrantRequest { ID = 7, TTL = 600 }).ResponseAsync),
            ("revoke", () => leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 7 }).ResponseAsync),
            ("new role", () => new Auth.AuthClient(follower.Channel).RoleAddAsync(new AuthRoleAddRequest { Name = "role" }).ResponseAsync),
            ("proclaim", () => elections.ProclaimAsync(new ProclaimRequest { Leader = elected, Value = Utf8("news") }).ResponseAsync),
            ("resign", () => elections.ResignAsync(new ResignRequest { Leader = elected }).ResponseAsync),
            ("unlock", () => locks.UnlockAsync(new UnlockRequest { Key = held.Key }).ResponseAsync),
            ("lock", () => locks.LockAsync(new LockRequest { Name = Utf8("lock"), Lease = lease }).ResponseAsync),
        ];

        List<string> early = [];
        foreach ((string name, Func<Task> send) in writes)
        {
            ulong before = (await follower.PauseDiskAsync()).RaftAppliedIndex;
            Task write = send();
            await RealCluster.UntilAsync(() => Task.FromResult(write.IsCompleted || follower.Leader.Metrics.AppliedIndex > (long)before));

            // Each status call passes through the follower's event loop, and so is an opportunity to respond too early.
            for (int call = 0; call < 200 && !write.IsCompleted; call++) await follower.GetStatusAsync();
            if (write.IsCompleted && (await follower.GetStatusAsync()).RaftAppliedIndex == before) early.Add(name);
            follower.ResumeDisk();
            await write.WaitAsync(RealCluster.WaitLimit);
        }

        Assert.Empty(early);
    }

    [Fact]
    public async Task A_write_that_the_node_cannot_apply_times_out_while_serializable_reads_and_renewals_continue()
    {
        await using LaggingFollower follower = await LaggingFollower.StartAsync(Brief);
        await follower.FallBehindAsync();

        await AssertRejectedAsync(StatusCode.Unavailable, "etcdserver: request timed out", () => follower.PutAsync("late"));

        await RealCluster.UntilAsync(async () => await follower.Leader.Client.GetAsync("late") is not null);
        Assert.Single((await follower.Keys.RangeAsync(new RangeRequest { Key = Utf8("first"), Serializable = true })).Kvs);
        await follower.Leader.Client.GrantLeaseAsync(TimeSpan.FromHours(1), id: 7);
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> renewals = follower.Leases.LeaseKeepAlive(deadline: Deadline);
        await renewals.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 7 });
        Assert.Equal(3600, (await NextAsync(renewals.ResponseStream)).TTL);
    }

    [Fact]
    public async Task A_node_without_a_majority_serves_serializable_reads_and_opens_watches_alone()
    {
        const string Future = "etcdserver: mvcc: required revision is a future revision";
        await using LaggingFollower follower = await LaggingFollower.StartAsync(RealCluster.WaitLimit);
        long written = await follower.PutAsync("own");
        await follower.StopOtherNodesAsync();

        RangeRequest range = new() { Key = Utf8("own"), Serializable = true };
        TxnRequest transaction = new() { Success = { new RequestOp { RequestRange = range } } };
        Assert.Equal(written, Assert.Single((await follower.Keys.RangeAsync(range)).Kvs).ModRevision);
        Assert.Equal(written, Assert.Single((await follower.Keys.TxnAsync(transaction)).Responses[0].ResponseRange.Kvs).ModRevision);
        foreach (long ahead in (long[])[1, 1000])
        {
            range.Revision = written + ahead;
            await AssertRejectedAsync(StatusCode.OutOfRange, Future, () => follower.Keys.RangeAsync(range).ResponseAsync);
            await AssertRejectedAsync(StatusCode.OutOfRange, Future, () => follower.Keys.TxnAsync(transaction).ResponseAsync);
        }

        using WatchCall stream = await WatchFromNowAsync(follower.Channel, "own");
        Assert.Equal(written, stream.ResponseStream.Current.Header.Revision);
    }

    [Fact]
    public async Task A_watch_from_now_delivers_a_committed_write_that_its_node_has_not_applied_yet()
    {
        await using LaggingFollower follower = await LaggingFollower.StartAsync(RealCluster.WaitLimit);
        long applied = await follower.FallBehindAsync();
        long released = await follower.Leader.Client.PutAsync("lock", "released");

        using WatchCall stream = await WatchFromNowAsync(follower.Channel, "lock");

        Assert.Equal(applied, stream.ResponseStream.Current.Header.Revision);
        follower.ResumeDisk();
        Assert.Equal(released, Assert.Single((await NextAsync(stream.ResponseStream)).Events).Kv.ModRevision);
    }

    [Fact]
    public async Task A_watch_opened_without_a_majority_ends_so_that_its_client_can_fail_over()
    {
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(2, new EngineServices { RequestTimeout = Brief }.WithEtcdApi());
        using GrpcChannel channel = TestedCluster.OpenChannel(cluster.Endpoints[0]);
        await RealCluster.UntilAsync(async () => await Record.ExceptionAsync(() => cluster[1].Client.GetAsync("key").AsTask()) is null);
        await cluster.StopNodeAsync(2);

        using WatchCall stream = await WatchFromNowAsync(channel, "key");

        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(() => NextAsync(stream.ResponseStream))).StatusCode);
    }

    [Fact]
    public async Task A_witness_rejects_writes_and_watches_instead_of_waiting_for_data_that_it_never_gets()
    {
        EngineServices services = new EngineServices { RequestTimeout = RealCluster.WaitLimit }.WithEtcdApi();
        await using EmbeddedTestCluster cluster = await SteadyCluster.StartAsync(3, services, options => options.Cluster.InitialCluster[2].Witness = true);
        using GrpcChannel channel = TestedCluster.OpenChannel(cluster.Endpoints[2]);

        RpcException put = await Assert.ThrowsAsync<RpcException>(() => new KV.KVClient(channel).PutAsync(new PutRequest { Key = Utf8("key") }).ResponseAsync);
        RpcException watch = await Assert.ThrowsAsync<RpcException>(() => WatchFromNowAsync(channel, "key"));

        Assert.All([put, watch], error => Assert.Contains("witness", error.Status.Detail, StringComparison.Ordinal));
        Assert.Null(await cluster[1].Client.GetAsync("key"));
    }

    /// <returns>The stream, whose current response confirms that the watch was created.</returns>
    private static async Task<WatchCall> WatchFromNowAsync(GrpcChannel channel, string key)
    {
        WatchCall stream = new Watch.WatchClient(channel).Watch(deadline: Deadline);
        await stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new() { Key = Utf8(key) } });
        Assert.True(await NextAsync(stream.ResponseStream) is { Created: true, Canceled: false });
        return stream;
    }
}
