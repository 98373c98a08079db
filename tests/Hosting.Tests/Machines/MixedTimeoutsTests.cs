using DEngine.Configuration;
using DEngine.Hosting.Tests.Handlers;

namespace DEngine.Hosting.Tests.Machines;

/// <summary>The leader is tuned for a slow network, and another member is not.</summary>
public sealed class MixedTimeoutsTests
{
    private const int HeartbeatMs = 4000;

    [Fact]
    public async Task A_handler_that_takes_longer_than_a_heartbeat_interval_runs_to_completion()
    {
        var ended = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var services = new EngineServices
        {
            StateMachines = { ["seats"] = () => new Theatre() },
            Events = { ["seats"] = new StoredEventOptions().AddHandler<Sold>("Exporter", ExportAsync) },
            RequestTimeout = Waiting.Limit,
        };
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(2, services, Configure);
        await cluster[1].Service("seats").SendAsync(new Buy(1));
        await ended.Task.WaitAsync(Waiting.Limit);
        Assert.True(cluster[1].IsLeader);

        async Task ExportAsync(Sold sold, EventContext context, CancellationToken cancellationToken)
        {
            await Task.Delay(HeartbeatMs + 500, cancellationToken);
            ended.TrySetResult();
        }
    }

    /// <summary>Node 2 is a witness, so node 1 leads.</summary>
    private static void Configure(DEngineOptions options)
    {
        options.Cluster.InitialCluster[1].Witness = true;
        bool isTuned = options.Cluster.NodeId == 1;
        options.Election = new ElectionOptions { ElectionTimeoutMinMs = isTuned ? 8100 : 3000, ElectionTimeoutMaxMs = 9000 };
        if (isTuned) options.Replication.HeartbeatIntervalMs = HeartbeatMs;
    }
}
