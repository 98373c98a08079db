using DEngine.Configuration;
using DEngine.Core.EventLoop;
using DEngine.Core.Persistence;
using DEngine.Hosting.Tests.Engine;
using DEngine.Network.Access;
using DEngine.Protocol.Messages;
using DEngine.Store;

namespace DEngine.Hosting.Tests.Store;

/// <summary>A remote watch either stays up to date or ends with an error.</summary>
public sealed class LaggingNodeTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    public enum Trouble
    {
        DiskHangs,
        DiskIsFull,
        LoopStalls,
    }

    /// <summary>Node 2 is a learner, and its leader keeps sending to it.</summary>
    [Theory]
    [InlineData(Trouble.DiskHangs)]
    [InlineData(Trouble.DiskIsFull)]
    [InlineData(Trouble.LoopStalls)]
    public async Task A_node_that_falls_behind_sends_its_remote_watches_elsewhere_and_keeps_its_embedded_ones(Trouble trouble)
    {
        using var isHealthy = new ManualResetEventSlim(initialState: true);
        await using var cluster = new EngineCluster(2, options =>
        {
            EngineCluster.Quick(options);
            (options.Cluster.InitialCluster[1].Role, options.Cluster.InitialCluster[1].Status) = (MemberRole.Learner, MemberStatus.ReadOnly);
        });
        cluster.StateMachines["counter"] = () => new BlockingMachine(() => { });
        EmbeddedEngine leader = await cluster.StartNodeAsync(1);
        EmbeddedEngine lagging = cluster.Engines[1] = await EmbeddedEngine.StartAsync(cluster.OptionsOf(2), new EngineServices
        {
            LogStorage = _ => new FaultInjectingLog(() =>
            {
                if (trouble == Trouble.DiskHangs) isHealthy.Wait();
                if (trouble == Trouble.DiskIsFull && !isHealthy.IsSet) throw new DiskFullException("The test's disk is full.");
            }),
            StateMachines = { ["counter"] = () => new BlockingMachine(isHealthy.Wait) },
            OnFatal = cluster.Fatal.Enqueue,
        });
        await lagging.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await using DEngineClient native = await ConnectToAsync(cluster, node: 2);
        await using KeyWatch moved = await native.OpenWatchAsync("key");
        await using KeyWatch remote = await lagging.Parts.Store.ClientFor(Caller.Trusted).OpenWatchAsync("key");
        await using KeyWatch embedded = await lagging.Client.OpenWatchAsync("key");
        Task<WatchBatch> ending = OpenWatchTests.NextAsync(remote);

        long written;
        isHealthy.Reset();
        try
        {
            // A node applies the entries that it has in memory even if its disk fails. To make it lag, the test writes more than the leader sends
            // without an acknowledgement.
            if (trouble == Trouble.LoopStalls) await leader.StateMachine<BlockingMachine>().ProposeAsync(1);
            else for (int i = 0; i < 40; i++) await leader.Client.PutAsync("filler", new string('v', 1 << 20));
            written = await leader.Client.PutAsync("key", "1");

            Assert.Contains("has not caught up", (await Assert.ThrowsAsync<NotReadyException>(() => ending)).Message, StringComparison.Ordinal);
            Assert.Equal(written, (await OpenWatchTests.NextAsync(moved)).Revision);
            Assert.True(lagging.Metrics.AppliedIndex < written);
        }
        finally
        {
            isHealthy.Set();
        }

        Assert.Equal(written, (await OpenWatchTests.NextAsync(embedded)).Revision);
    }

    [Theory]
    [InlineData(ReadStatus.NoLeader)]
    [InlineData(null)]
    internal void A_node_is_behind_when_its_probes_are_rejected_or_get_no_response_for_too_long_and_until_one_succeeds(ReadStatus? response)
    {
        LagProbe probe = ProbeThatGets(() => response);
        CheckEachSecond(probe, fromSecond: 100, toSecond: 106);
        Assert.False(probe.IsBehind);

        CheckEachSecond(probe, fromSecond: 107, toSecond: 108);
        Assert.True(probe.HasBeenBehindSince(100 * Second));
        Assert.False(probe.HasBeenBehindSince(107 * Second), "a watch that has just come gets its own patience");

        ((IReadReceiver)probe).OnReadResult(ReadStatus.Ready);
        probe.Check(109 * Second);
        Assert.False(probe.IsBehind);
    }

    /// <summary>The checks run on the thread pool, where thousands of watches may be queued. Two probes in three get a transient rejection.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(5)]
    [InlineData(60)]
    public void A_healthy_node_is_not_behind_however_rarely_it_can_probe(int secondsBetweenLooks)
    {
        int asked = 0;
        LagProbe probe = ProbeThatGets(() => ++asked % 3 == 0 ? ReadStatus.Ready : ReadStatus.Overloaded);
        for (int look = 1; look <= 20; look++)
        {
            probe.Check(look * secondsBetweenLooks * Second);
            Assert.False(probe.IsBehind);
        }

        Assert.Equal(20, asked);
    }

    private static LagProbe ProbeThatGets(Func<ReadStatus?> response) => new(Second, 6 * Second, receiver =>
    {
        if (response() is { } status) receiver.OnReadResult(status);
        return PostResult.Accepted;
    });

    private static void CheckEachSecond(LagProbe probe, int fromSecond, int toSecond)
    {
        for (int second = fromSecond; second <= toSecond; second++) probe.Check(second * Second);
    }

    /// <summary>Retries, because a client may connect to any of its endpoints first.</summary>
    private static async Task<DEngineClient> ConnectToAsync(EngineCluster cluster, uint node)
    {
        while (true)
        {
            DEngineClient client = RemoteStoreTests.Connect(cluster.EndpointOf(1), cluster.EndpointOf(2));
            await client.GetAsync("key");
            if (client.ConnectedNode == node) return client;
            await client.DisposeAsync();
        }
    }
}
