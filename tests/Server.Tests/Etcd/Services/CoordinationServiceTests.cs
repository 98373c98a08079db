using DEngine.Etcd.Rpc.Elections;
using DEngine.Etcd.Rpc.Locks;
using DEngine.Server.Tests.Processes;
using Grpc.Core;
using static DEngine.Server.Tests.Etcd.Services.GrpcNode;
using LockClient = DEngine.Etcd.Rpc.Locks.Lock.LockClient;

namespace DEngine.Server.Tests.Etcd.Services;

public sealed class CoordinationServiceTests(GrpcNode node) : IClassFixture<GrpcNode>
{
    [Fact]
    public async Task An_etcd_lock_and_a_client_library_lock_exclude_each_other()
    {
        LockClient locks = new(node.Channel);
        Task<LockResponse> waiting;
        await using (await node.Engine.Client.LockAsync("shared"))
        {
            waiting = locks.LockAsync(new LockRequest { Name = Utf8("shared"), Lease = await node.GrantAsync() }, deadline: Deadline).ResponseAsync;
            await UntilQueuedAsync("shared", 2);
            Assert.False(waiting.IsCompleted);
        }

        LockResponse held = await waiting;
        Assert.Null(await node.Engine.Client.TryLockAsync("shared"));
        await locks.UnlockAsync(new UnlockRequest { Key = held.Key });
        await UntilQueuedAsync("shared", 0);
    }

    [Fact]
    public async Task A_waiter_that_gives_up_leaves_the_queue()
    {
        LockClient locks = new(node.Channel);
        await locks.LockAsync(new LockRequest { Name = Utf8("left"), Lease = await node.GrantAsync() });
        using (locks.LockAsync(new LockRequest { Name = Utf8("left"), Lease = await node.GrantAsync() })) await UntilQueuedAsync("left", 2);
        await UntilQueuedAsync("left", 1);
    }

    [Fact]
    public async Task An_abandoned_lock_call_does_not_delete_the_key_that_its_retry_adopted()
    {
        LockClient locks = new(node.Channel);
        LockResponse holder = await locks.LockAsync(new LockRequest { Name = Utf8("retry"), Lease = await node.GrantAsync() });
        LockRequest request = new() { Name = Utf8("retry"), Lease = await node.GrantAsync() };
        using AsyncUnaryCall<LockResponse> first = locks.LockAsync(request, deadline: Deadline);
        await UntilQueuedAsync("retry", 2);
        using AsyncUnaryCall<LockResponse> retry = locks.LockAsync(request, deadline: Deadline);
        await RealCluster.UntilAsync(async () => (await node.Keys.RangeAsync(Prefix("retry/"))).Kvs.Any(key => key.Version == 2));
        long adopted = (await node.Keys.RangeAsync(Prefix("retry/"))).Header.Revision;

        // The abandoned call tries to leave the queue, which appends a log entry.
        first.Dispose();
        await RealCluster.UntilAsync(() => Task.FromResult(node.Engine.Metrics.AppliedIndex > adopted));
        await locks.UnlockAsync(new UnlockRequest { Key = holder.Key });

        Assert.Equal((await retry).Key, Assert.Single((await node.Keys.RangeAsync(Prefix("retry/"))).Kvs).Key);
    }

    [Fact]
    public async Task An_observer_sees_each_proclamation_and_the_next_leader()
    {
        Election.ElectionClient elections = new(node.Channel);
        LeaderRequest name = new() { Name = Utf8("vote") };
        await AssertRejectedAsync(StatusCode.Unknown, "election: no leader", () => elections.LeaderAsync(name).ResponseAsync);
        using AsyncServerStreamingCall<LeaderResponse> observer = elections.Observe(name, deadline: Deadline);

        LeaderKey first = (await elections.CampaignAsync(new CampaignRequest { Name = name.Name, Lease = await node.GrantAsync(), Value = Utf8("a") })).Leader;
        Assert.Equal(Utf8("a"), (await NextAsync(observer.ResponseStream)).Kv.Value);
        using AsyncUnaryCall<CampaignResponse> second =
            elections.CampaignAsync(new CampaignRequest { Name = name.Name, Value = Utf8("c") }, deadline: Deadline);
        await elections.ProclaimAsync(new ProclaimRequest { Leader = first, Value = Utf8("b") });
        Assert.Equal(Utf8("b"), (await NextAsync(observer.ResponseStream)).Kv.Value);
        await elections.ResignAsync(new ResignRequest { Leader = first });
        Assert.Equal((await second).Leader.Key, (await NextAsync(observer.ResponseStream)).Kv.Key);
        await AssertRejectedAsync(StatusCode.Unknown, "election: not leader",
            () => elections.ProclaimAsync(new ProclaimRequest { Leader = first }).ResponseAsync);
    }

    private Task UntilQueuedAsync(string name, long keys) => RealCluster.UntilAsync(async () => (await node.Keys.RangeAsync(Prefix(name + "/"))).Count == keys);
}
