using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>A node that cannot serve reports that immediately, with the same reason through every API, and with a remedy.</summary>
public sealed class ReadinessTests
{
    [Fact]
    public async Task Two_nodes_of_a_new_cluster_of_three_name_the_one_that_they_wait_for()
    {
        await using var cluster = new EngineCluster(3) { RequestTimeout = TimeSpan.FromMilliseconds(200) };
        await Task.WhenAll(cluster.StartNodeAsync(1), cluster.StartNodeAsync(2));
        const string Cause = "requires every voter, but this node has no connection to node 3.";

        await EngineCluster.UntilAsync(async () => (await cluster.Any.GetReadinessAsync()).Reason!.Contains(Cause, StringComparison.Ordinal));
        Assert.Contains(
            Cause, (await Assert.ThrowsAsync<NoLeaderException>(() => cluster.Any.Client.GetAsync("a").AsTask())).Message, StringComparison.Ordinal);
    }

    /// <summary>Regression test. Callers used to wait for their full timeout, and then got an error that too few nodes were up.</summary>
    [Fact]
    public async Task A_node_on_a_stale_copy_of_its_directory_rejects_requests_immediately_and_names_the_remedy()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        int follower = (int)cluster.Running.First(engine => !engine.IsLeader).NodeId;
        await cluster.StopNodeAsync(follower);
        Dictionary<string, byte[]> image = RecoveryTests.FilesOf(cluster, follower);
        await (await cluster.StartNodeAsync(follower)).WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await cluster.StopNodeAsync(follower);
        RecoveryTests.PutBack(cluster, follower, image);
        EmbeddedEngine older = await cluster.StartNodeAsync(follower);
        await Waiting.UntilAsync(async () => (await older.GetStatusAsync()).MembershipState == "older_image");

        // This is half of the request timeout.
        TimeSpan atOnce = TimeSpan.FromSeconds(10);
        string[] reported =
        [
            (await Assert.ThrowsAsync<NotReadyException>(() => older.Client.GetAsync("a", ReadConsistency.Linearizable).AsTask().WaitAsync(atOnce))).Message,
            (await Assert.ThrowsAsync<NotReadyException>(() => older.Client.GetAsync("a", ReadConsistency.Lease).AsTask().WaitAsync(atOnce))).Message,
            (await Assert.ThrowsAsync<NotReadyException>(() => older.Client.ScanAsync("").AsTask().WaitAsync(atOnce))).Message,
            (await Assert.ThrowsAsync<NotReadyException>(() => older.Client.PutAsync("a", "1").AsTask().WaitAsync(atOnce))).Message,
            (await Assert.ThrowsAsync<NotReadyException>(() => older.WriteSnapshotAsync(Stream.Null).WaitAsync(atOnce))).Message,
            (await older.GetReadinessAsync()).Reason!,
        ];
        Assert.Contains($"dengine replace {follower}", Assert.Single(reported.Distinct()), StringComparison.Ordinal);
        Assert.Null(await older.Client.GetAsync("a", ReadConsistency.Eventual));

        InvalidRequestException rejected = await Assert.ThrowsAsync<InvalidRequestException>(() => older.AcceptLossAsync());
        Assert.EndsWith(reported[0], rejected.Message, StringComparison.Ordinal);
        using var soon = new CancellationTokenSource(100);
        OperationCanceledException waited = await Assert.ThrowsAsync<OperationCanceledException>(() => older.WaitReadyAsync(soon.Token));
        Assert.EndsWith(reported[0], waited.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_has_not_caught_up_with_its_leader_is_not_ready()
    {
        using var resume = new ManualResetEventSlim();
        var reached = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        uint blocked = 0;
        await using var cluster = new EngineCluster(3);
        foreach (int node in Enumerable.Range(1, 3))
        {
            cluster.StateMachines["blocking"] = () => new BlockingMachine(() =>
            {
                if (node == blocked && reached.TrySetResult()) resume.Wait(EngineCluster.WaitLimit);
            });
            await cluster.StartNodeAsync(node);
        }

        EmbeddedEngine leader = await cluster.LeaderAsync();
        EmbeddedEngine follower = cluster.Running.First(engine => engine != leader);
        await follower.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        blocked = follower.NodeId;
        await leader.StateMachine<BlockingMachine>().ProposeAsync(1);
        await reached.Task.WaitAsync(EngineCluster.WaitLimit);
        Readiness behind = await follower.GetReadinessAsync();
        resume.Set();
        Assert.Contains("has not caught up", behind.Reason, StringComparison.Ordinal);
        await follower.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
    }
}
