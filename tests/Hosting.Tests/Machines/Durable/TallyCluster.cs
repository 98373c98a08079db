using System.Text;
using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;
using DEngine.Protocol.Messages;
using DEngine.Tests.Durable;

namespace DEngine.Hosting.Tests.Machines.Durable;

/// <summary>Helpers for a cluster that runs a <see cref="FileTally"/>.</summary>
internal static class TallyCluster
{
    public const string Name = "tally";

    private const int EntriesPerCheckpoint = 40;

    public static EngineServices Services => new() { StateMachines = { [Name] = () => new FileTally() } };

    public static EngineCluster Create(int nodes, Action<DEngineOptions>? configure = null) => new(nodes, options =>
    {
        // A follower that lags must not need a snapshot, which would replace its directory in the middle of a test.
        (options.Snapshot.MaxLogEntriesBeforeSnapshot, options.Snapshot.RetainedLogEntries) = (EntriesPerCheckpoint, 10_000);
        if (nodes == 1) options.Snapshot.RetainedLogEntries = 0;
        configure?.Invoke(options);
    })
    { StateMachines = { [Name] = () => new FileTally() } };

    /// <summary>Starts a cluster whose counts are "a=2 b=1", with a checkpoint between the first two commands and the third.</summary>
    public static async Task<EngineCluster> StartAsync(int nodes, Action<DEngineOptions>? configure = null)
    {
        EngineCluster cluster = Create(nodes, configure);
        await cluster.StartAllAsync();
        await cluster.Any.CountAsync("a");
        await cluster.Any.CountAsync("b");
        await cluster.CheckpointAsync();
        await cluster.Any.CountAsync("a");
        await cluster.AssertCountsAsync("a=2 b=1");
        return cluster;
    }

    public static async Task StartAllAsync(this EngineCluster cluster)
    {
        for (int node = 1; node <= cluster.Engines.Length; node++) await cluster.StartNodeAsync(node);
        await cluster.LeaderAsync();
    }

    /// <summary>Writes to the store until every running node has a checkpoint of all that was committed before.</summary>
    public static async Task CheckpointAsync(this EngineCluster cluster)
    {
        long index = await cluster.Any.Client.PutAsync("filler", "");
        await EngineCluster.UntilAsync(async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, EntriesPerCheckpoint / 2).Select(_ => cluster.Any.Client.PutAsync("filler", "").AsTask()));
            return cluster.Running.All(engine => engine.Metrics.SnapshotIndex >= index);
        });
    }

    public static async Task<long> CountAsync(this EmbeddedEngine engine, string word) =>
        BitConverter.ToInt64((await engine.StateMachine<FileTally>().ProposeBytesAsync(Encoding.UTF8.GetBytes(word))).Span);

    public static async Task<string> CountsAsync(this EmbeddedEngine engine) =>
        await engine.StateMachine<FileTally>().ReadAsync(ReadConsistency.Linearizable, tally => tally.Counts);

    public static FileTally Tally(this EmbeddedEngine engine) => engine.StateMachine<FileTally>().Local;

    /// <summary>Waits until every running node serves reads. The first read that a node serves must be right.</summary>
    public static async Task AssertCountsAsync(this EngineCluster cluster, string expected)
    {
        foreach (EmbeddedEngine engine in cluster.Running)
        {
            string? counts = null;
            await EngineCluster.UntilAsync(async () =>
                await Record.ExceptionAsync(async () => counts = await engine.CountsAsync()) is not (StateMachineHaltedException or NoLeaderException));
            Assert.Equal(expected, counts);
        }
    }

    public static async Task<int> FollowerAsync(this EngineCluster cluster) => (int)((await cluster.LeaderAsync()).NodeId % cluster.Engines.Length) + 1;

    public static string[] DirectoriesOf(this EngineCluster cluster, int node) => Directory.GetDirectories(Path.Combine(cluster.DirectoryOf(node), "machines"));

    public static string FileOf(this EngineCluster cluster, int node) => Path.Combine(Assert.Single(cluster.DirectoriesOf(node)), FileTally.FileName);

    /// <summary>Waits until every member has reported a halt, and returns the log index at which the first member halted.</summary>
    public static async Task<long> HaltedEverywhereAsync(this EngineCluster cluster)
    {
        long?[] entries = [];
        await EngineCluster.UntilAsync(async () =>
            (entries = [.. (await cluster.Any.GetStateMachinesAsync()).Single().Members.Select(member => member.HaltedAt)]).All(entry => entry is not null));
        return entries[0]!.Value;
    }

    /// <summary>Starts a new cluster of one node from a backup, and returns its counts after a restart from its own checkpoint.</summary>
    public static async Task<string> CountsInAsync(byte[] backup)
    {
        await using EngineCluster cluster = Create(1);
        await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(backup), cluster.OptionsOf(1).Cluster.DbRootDir, 1, Services);
        await cluster.StartAllAsync();
        string counts = await cluster.Any.CountsAsync();
        await cluster.CheckpointAsync();
        await cluster.StopNodeAsync(1);
        await cluster.StartAllAsync();
        await cluster.AssertCountsAsync(counts);
        Assert.Equal(0, cluster.Any.Tally().Restores);
        return counts;
    }
}
