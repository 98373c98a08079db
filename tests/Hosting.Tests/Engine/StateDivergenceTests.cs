using DEngine.Core.StateMachine;
using DEngine.Protocol.Messages;

namespace DEngine.Hosting.Tests.Engine;

/// <summary>Tests what applications and operators see when a bit flips in one engine's memory (S2).</summary>
public sealed class StateDivergenceTests
{
    [Fact]
    public async Task Of_three_nodes_the_one_whose_state_diverged_stops_and_the_others_keep_serving()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        await cluster.Any.Client.PutAsync("k", "1");
        EmbeddedEngine leader = await cluster.LeaderAsync();
        EmbeddedEngine wrong = cluster.Running.First(engine => engine != leader);
        await FlipBitAsync(wrong, "k");
        await OverwriteAndCompactAsync(leader, "k");
        await wrong.Completion.WaitAsync(EngineCluster.WaitLimit);
        StateDivergedException reason = Assert.IsType<StateDivergedException>(await NodeWatch.TakeAsync(cluster.Fatal));
        Assert.StartsWith($"The state of node {wrong.NodeId} has diverged from the majority", reason.Message, StringComparison.Ordinal);
        Assert.Contains($"node {wrong.NodeId}", reason.Message, StringComparison.Ordinal);
        Assert.True(await leader.Client.PutAsync("k", "3") > 0);
        EngineStatus status = await leader.GetStatusAsync();
        Assert.Equal(0, status.DoubtIndex);
        cluster.Engines[wrong.NodeId - 1] = null;
    }

    [Fact]
    public async Task Of_two_nodes_that_differ_neither_serves_and_both_report_the_divergence()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2);
        await cluster.Any.Client.PutAsync("k", "1");
        EmbeddedEngine leader = await cluster.LeaderAsync();
        await FlipBitAsync(cluster.Running.First(engine => engine != leader), "k");
        await OverwriteAndCompactAsync(leader, "k");
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            await Waiting.UntilAsync(() => engine.Metrics.DoubtIndex != 0);
            foreach (ReadConsistency consistency in Enum.GetValues<ReadConsistency>())
            {
                NotReadyException rejected = await Assert.ThrowsAsync<NotReadyException>(async () => await engine.Client.GetAsync("k", consistency));
                Assert.Contains("differs from another node's", rejected.Message, StringComparison.Ordinal);
            }

            await Assert.ThrowsAsync<NotReadyException>(async () => await engine.Client.PutAsync("k", "3"));
            await Assert.ThrowsAsync<NotReadyException>(async () => await engine.WriteSnapshotAsync(Stream.Null));
            Assert.True(engine.Metrics.StateDifferences > 0);
            Assert.Equal(engine.Metrics.DoubtIndex, (await engine.GetStatusAsync()).DoubtIndex);
        }

        await cluster.UntilLoggedAsync("The state has diverged");
    }

    [Fact]
    public async Task Nodes_that_agree_report_the_index_up_to_which_their_digests_match()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3);
        for (int i = 0; i < 10; i++) await cluster.Any.Client.PutAsync($"k{i}", "1");
        EmbeddedEngine leader = await cluster.LeaderAsync();
        EngineStatus status = await leader.GetStatusAsync();
        await Waiting.UntilAsync(async () =>
        {
            status = await leader.GetStatusAsync();
            return status.ConfirmedDigestIndex >= status.AppliedIndex && status.Members.All(member => member.DigestIndex == status.AppliedIndex);
        });

        Assert.All(status.Members, member => Assert.Equal(status.Digest, member.Digest));
        Assert.Equal(status.Digest, leader.Metrics.Digest);
        Assert.Equal(0, leader.Metrics.StateDifferences);
    }

    /// <summary>A value is digested again when it leaves memory, which is when its history is compacted.</summary>
    private static async Task OverwriteAndCompactAsync(EmbeddedEngine leader, string key)
    {
        await leader.Client.PutAsync(key, "2");
        await leader.Client.CompactAsync(await leader.Client.PutAsync("other", ""));
    }

    private static async Task FlipBitAsync(EmbeddedEngine engine, string key)
    {
        await engine.Client.GetAsync(key, ReadConsistency.Linearizable);
        FaultyMemory.FlipBit(engine, key);
    }
}
