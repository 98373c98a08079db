using System.Collections.Concurrent;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Engine;

public sealed class LeadershipTests
{
    [Fact]
    public async Task A_leader_that_stops_hands_over_before_it_is_gone_and_the_next_write_succeeds()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        for (int round = 0; round < 3; round++)
        {
            EmbeddedEngine leader = await cluster.LeaderAsync();
            int stopped = (int)leader.NodeId;
            await leader.Client.PutAsync($"before{round}", "1");
            await cluster.StopNodeAsync(stopped);

            // The successor is elected before the stop completes, without waiting for an election timeout.
            Assert.Contains(cluster.Running, engine => engine.IsLeader);
            await cluster.Any.Client.PutAsync($"after{round}", "1");
            EmbeddedEngine back = await cluster.StartNodeAsync(stopped);
            await back.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        }

        Assert.Equal(6, (await cluster.Any.Client.ScanAsync("")).Entries.Count);
    }

    /// <summary>An application that works while its node leads has to stop before another one begins.</summary>
    [Fact]
    public async Task A_leader_that_stops_reports_the_end_of_its_leadership_before_another_node_leads()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        EmbeddedEngine[] others = [.. cluster.Running.Where(engine => engine != leader)];
        var seen = new ConcurrentQueue<(LeaderInfo? Leader, bool IsLeader, bool IsAnother)>();
        leader.LeaderChanged += (_, change) => seen.Enqueue((change.Leader, leader.IsLeader, others.Any(engine => engine.IsLeader)));
        await cluster.StopNodeAsync((int)leader.NodeId);
        Assert.Equal((null, false, false), seen.Last());
        Assert.False(leader.IsLeader || leader.Metrics.IsLeader);
        Assert.Null(leader.Leader);
    }

    [Fact]
    public async Task A_leader_that_stops_does_not_hand_over_to_a_node_that_has_just_gone()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await leader.Client.PutAsync("a", "1");
        int gone = (int)cluster.Running.First(engine => engine != leader).NodeId;
        await cluster.StopNodeAsync(gone);
        await Waiting.UntilAsync(async () => (await leader.GetStatusAsync()).Members[gone - 1].Role == NodeRole.Unknown);
        await cluster.StopNodeAsync((int)leader.NodeId);
        Assert.True(cluster.Any.IsLeader);
    }

    [Fact]
    public async Task A_transfer_moves_leadership_to_its_target_and_notifies_subscribers()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        EmbeddedEngine target = cluster.Running.First(engine => engine != leader);
        var seen = new ConcurrentQueue<LeaderChange>();
        EmbeddedEngine watched = cluster.Running.First(engine => engine != leader && engine != target);
        watched.LeaderChanged += (_, change) => seen.Enqueue(change);
        using var timeout = new CancellationTokenSource(EngineCluster.WaitLimit);
        Task<LeaderInfo> reported = FirstOfAsync(watched, change => change.Leader?.NodeId == target.NodeId, timeout.Token);

        await leader.TransferLeadershipAsync(target.NodeId);
        LeaderInfo now = await reported;
        Assert.Equal((target.NodeId, cluster.EndpointOf((int)target.NodeId)), (now.NodeId, now.Address));
        Assert.Equal(target, await cluster.LeaderAsync());
        await Waiting.UntilAsync(() => seen.Any(change => change.Leader?.NodeId == target.NodeId));

        Assert.False(await leader.TransferLeadershipAsync(target.NodeId), "it leads already");
        await Assert.ThrowsAsync<InvalidRequestException>(() => target.TransferLeadershipAsync(9));
    }

    [Fact]
    public async Task The_leader_reports_each_members_lag_and_which_members_are_down()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        int downNode = (int)cluster.Running.First(engine => engine != leader).NodeId;
        await cluster.StopNodeAsync(downNode);
        await Waiting.UntilAsync(async () =>
        {
            await leader.Client.PutAsync("a", "1");
            EngineStatus status = await leader.GetStatusAsync();
            Assert.Equal([1u, 2u, 3u], status.Members.Select(m => m.Id));
            return status.Members[downNode - 1].Role == NodeRole.Unknown;
        });
        Assert.True((await leader.GetStatusAsync()).Members[downNode - 1].Lag > 0);

        await cluster.StartNodeAsync(downNode);
        await Waiting.UntilAsync(async () => (await leader.GetStatusAsync()).Members[downNode - 1] is { Role: NodeRole.Follower, Lag: 0 });
    }

    [Fact]
    public async Task A_leader_serves_lease_reads_without_a_round_and_gives_its_lease_up_with_its_leadership()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await leader.Client.PutAsync("a", "old");

        // On a busy machine the lease can lapse, and a read then waits for a round.
        await Waiting.UntilAsync(async () => await ReadAsync() is ("old", IsImmediate: true));

        await leader.TransferLeadershipAsync();
        EmbeddedEngine next = await cluster.LeaderAsync();
        Assert.Equal(("old", false), await ReadAsync());
        await next.Client.PutAsync("a", "new");
        Assert.Equal(("new", false), await ReadAsync());

        // A synchronous get is served on the calling thread, without a message to any other node.
        async Task<(string Value, bool IsImmediate)> ReadAsync()
        {
            long before = leader.Metrics.Requests.SynchronousGets(ReadConsistency.Lease);
            string value = (await leader.Client.GetAsync("a", ReadConsistency.Lease))!.Value.ValueText;
            return (value, leader.Metrics.Requests.SynchronousGets(ReadConsistency.Lease) > before);
        }
    }

    private static async Task<LeaderInfo> FirstOfAsync(EmbeddedEngine engine, Func<LeaderChange, bool> wanted, CancellationToken cancellationToken)
    {
        await foreach (LeaderChange change in engine.LeaderChanges.WithCancellation(cancellationToken))
        {
            if (wanted(change)) return change.Leader!;
        }

        throw new InvalidOperationException("the engine has stopped");
    }
}
