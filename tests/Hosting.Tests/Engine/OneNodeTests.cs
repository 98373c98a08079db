using DEngine.Configuration;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Engine;

public sealed class OneNodeTests
{
    [Fact]
    public async Task A_node_alone_finds_its_keys_again_after_a_restart()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient client = cluster.Any.Client;
        await client.PutAsync("a", "1");
        await client.PutAsync("b", "");
        await client.CompareAndSwapAsync("a", "1", "2");
        await client.CompareAndSwapAsync("c", null, "3");
        await client.DeleteAsync("b");

        await cluster.StopNodeAsync(1);
        EmbeddedEngine again = await cluster.StartNodeAsync(1);
        await again.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        ScanPage page = await again.Client.ScanAsync("");
        Assert.Equal(["a=2", "c=3"], page.Entries.Select(entry => $"{entry.KeyText}={entry.ValueText}"));
        Assert.Contains(cluster.Loggers.LinesOf("DEngine.Engine"), line => line.StartsWith("[Node 1] Recovered: term ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_in_memory_log_loses_its_data_at_a_restart_and_logs_a_notice()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Storage.Log = LogStorageKind.Memory);
        await cluster.Any.Client.PutAsync("a", "1");
        await cluster.StopNodeAsync(1);
        EmbeddedEngine again = await cluster.StartNodeAsync(1);
        await again.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        Assert.Null(await again.Client.GetAsync("a"));
        Assert.Contains(cluster.Loggers.LinesOf("DEngine.Engine"), line => line.Contains("storage.log: the in-memory log loses", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Status_metrics_and_logged_role_changes_agree()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, EngineCluster.Steady);
        await cluster.Any.Client.PutAsync("a", "1");
        await cluster.Any.Client.GetAsync("a", ReadConsistency.Eventual);
        await cluster.Any.Client.GetAsync("a", ReadConsistency.Linearizable);
        EngineStatus status = await cluster.Any.GetStatusAsync();
        Assert.Equal((1u, NodeRole.Leader, 1L, 1u), (status.NodeId, status.Role, status.Term, status.LeaderId));
        Assert.True(status.AppliedIndex <= status.CommitIndex && status.CommitIndex <= status.LastIndex);
        Assert.Equal((NodeRole.Leader, "active", 0L), (status.Members.Single().Role, status.Members[0].Status, status.Members[0].Lag));
        Assert.Contains($"MissingMembers = [], Members = [{status.Members[0]}]", status.ToString(), StringComparison.Ordinal);

        EngineMetrics metrics = cluster.Any.Metrics;
        Assert.True(metrics.IsLeader);
        Assert.Equal((1L, status.LastIndex, 1L), (metrics.Term, metrics.LastIndex, metrics.Proposals));
        Assert.Equal(1, metrics.ReadsOf(ReadConsistency.Eventual));
        Assert.True(metrics.DiskSyncs > 0);
        await EngineCluster.UntilAsync(() => cluster.Loggers.LinesOf("DEngine.Roles").Count() >= 3);
        Assert.Equal(
            ["[Node 1] Follower → Candidate (term 1)", "[Node 1] Candidate → Leader (term 1)", "[Node 1] Became leader (term 1)"],
            cluster.Loggers.LinesOf("DEngine.Roles"));
    }

    [Fact]
    public async Task Limits_are_enforced_before_anything_is_sent()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        IKeyValueClient client = cluster.Any.Client;
        long before = (await cluster.Any.GetStatusAsync()).LastIndex;
        Assert.Equal(ErrorCodes.InvalidRequest, (await Assert.ThrowsAsync<InvalidRequestException>(async () => await client.PutAsync("", "v"))).Code);
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await client.GetAsync(""));
        await Assert.ThrowsAsync<InvalidRequestException>(async () => await client.ScanAsync("", limit: 0));
        await AssertRejectedAsTooLargeAsync(async () => await client.PutAsync(new byte[4097], new byte[1]));
        await AssertRejectedAsTooLargeAsync(async () => await client.PutAsync(new byte[1], new byte[(1536 << 10) + 1]));
        await AssertRejectedAsTooLargeAsync(async () => await client.CompareAndSwapAsync(new byte[1], new byte[(1536 << 10) + 1], new byte[1]));
        Assert.Equal(before, (await cluster.Any.GetStatusAsync()).LastIndex);
    }

    [Fact]
    public async Task A_request_that_is_cancelled_before_it_reaches_a_leader_ends_as_cancelled()
    {
        // With one node of three running, nothing can be committed.
        await using var cluster = new EngineCluster(3);
        EmbeddedEngine lonely = await cluster.StartNodeAsync(1);

        // A loop that stalls for a second cannot confirm a cancellation, and then "unknown" is the correct outcome.
        await EngineCluster.UntilAsync(async () =>
        {
            using var cancellation = new CancellationTokenSource();
            Task waiting = lonely.Client.PutAsync("a", "1", cancellation.Token).AsTask();
            await cancellation.CancelAsync();
            Exception? outcome = await Record.ExceptionAsync(() => waiting);
            Assert.True(outcome is OperationCanceledException or UnknownOutcomeException, $"{outcome}");
            return outcome is OperationCanceledException;
        });

        CancellationToken cancelled = new(canceled: true);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await lonely.Client.PutAsync("a", "1", cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () => await lonely.Client.GetAsync("a", cancellationToken: cancelled));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => lonely.WaitReadyAsync(cancelled));
    }

    private static async Task AssertRejectedAsTooLargeAsync(Func<Task> request) =>
        Assert.Equal(ErrorCodes.TooLarge, (await Assert.ThrowsAsync<InvalidRequestException>(request)).Code);
}
