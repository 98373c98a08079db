using DEngine.Configuration;
using DEngine.Protocol.Messages;
using Jobs;

namespace DEngine.EndToEnd.Tests;

public sealed class EmbeddedClusterTests
{
    [Theory]
    [InlineData(LogStorageKind.Wal)]
    [InlineData(LogStorageKind.Faster)]
    public async Task An_applications_state_survives_the_stop_and_restart_of_the_leader(LogStorageKind log)
    {
        EngineServices services = new() { StateMachines = { ["jobs"] = () => new JobQueue() }, RequestTimeout = Waiting.Limit };
        await using EmbeddedTestCluster cluster = await LoggedCluster.StartAsync(3, services, options => options.Storage.Log = log);
        EmbeddedEngine first = await cluster.WaitForLeaderAsync();
        await first.StateMachine<JobQueue>().ProposeAsync(new Enqueue("before"));

        await cluster.StopNodeAsync(first.NodeId);
        EmbeddedEngine second = await cluster.WaitForLeaderAsync();
        await second.StateMachine<JobQueue>().ProposeAsync(new Enqueue("after"));
        EmbeddedEngine back = await cluster.StartNodeAsync(first.NodeId);
        await cluster.WaitForLeaderAsync();

        Assert.NotEqual(first.NodeId, second.NodeId);
        Assert.Equal(2, await back.StateMachine<JobQueue>().ReadAsync(ReadConsistency.Linearizable, queue => queue.State.Jobs.Count));
    }
}
