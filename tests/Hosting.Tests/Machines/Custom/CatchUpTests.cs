using DEngine.Engine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Machines.Custom;

public sealed class CatchUpTests
{
    /// <summary>The missed commands are much larger than the key-value store, and smaller than the ledger's initial 1 MB.</summary>
    private const int CommandBytes = 20_000, SnapshotEntries = 20;

    [Fact]
    public async Task A_follower_that_missed_less_than_the_state_gets_entries_and_no_snapshot()
    {
        await using var cluster = new EngineCluster(3, options =>
        {
            EngineCluster.Steady(options);
            (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries) = (SnapshotEntries, 0);
        })
        {
            StateMachines = { ["ledger"] = () => new Ledger(initialRecords: 10) },
            RequestTimeout = EngineCluster.WaitLimit,
        };
        for (int node = 1; node <= 3; node++) await cluster.StartNodeAsync(node);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        int downNode = (int)cluster.Running.First(engine => engine != leader).NodeId;
        await leader.AddAsync(1);
        await leader.SaveAsync();
        await cluster.Engines[downNode - 1]!.CountAsync();
        int SnapshotsReceived() =>
            cluster.Loggers.LinesOf(EngineLog.EngineCategory).Count(line => line.Contains("Received a snapshot", StringComparison.Ordinal));
        int receivedBefore = SnapshotsReceived();

        // A leader keeps a larger backlog for a follower that has responded within an election timeout.
        await cluster.StopNodeAsync(downNode);
        await EngineCluster.UntilAsync(async () =>
            (await leader.GetStatusAsync()).Members.Any(member => member.LastHeard?.TotalMilliseconds > SteadyCluster.ElectionTimeoutMaxMs));
        for (int i = 0; i < SnapshotEntries; i++) await leader.StateMachine<Ledger>().ProposeBytesAsync(new byte[CommandBytes]);
        await leader.SaveAsync();
        EmbeddedEngine returned = await cluster.StartNodeAsync(downNode);

        Assert.Equal(10 + 1 + SnapshotEntries, await returned.CountAsync());
        Assert.Equal(receivedBefore, SnapshotsReceived());
    }
}
