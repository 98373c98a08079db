using DEngine.Configuration;
using DEngine.Core.Persistence;
using DEngine.Engine;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Directories;

/// <summary>Tests how startup detects files that are missing or belong to another directory, with either kind of log (D10, Z8).</summary>
public sealed class LostPartsTests
{
    [Theory]
    [InlineData(LogStorageKind.Wal)]
    [InlineData(LogStorageKind.Faster)]
    public async Task Logs_that_were_swapped_without_their_identity_files_are_rejected(LogStorageKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(2, options => options.Storage.Log = kind);
        await cluster.Any.Client.PutAsync("a", "1");
        foreach (int node in (int[])[1, 2]) await cluster.StopNodeAsync(node);
        Exchange(cluster);
        foreach (int node in (int[])[1, 2])
        {
            ForeignStorageException rejected = await Assert.ThrowsAsync<ForeignStorageException>(() => cluster.StartNodeAsync(node));
            Assert.Contains("Files from two data directories have been mixed", rejected.Message, StringComparison.Ordinal);
            Assert.Contains("If they have no leader, or there are no other members, do not empty the directory", rejected.Message, StringComparison.Ordinal);
            Assert.StartsWith("Files of two directories have been mixed", WarningOfBackup(cluster, node), StringComparison.Ordinal);
        }

        Exchange(cluster);
        Assert.Equal("", WarningOfBackup(cluster, 1));
        foreach (int node in (int[])[1, 2]) await cluster.StartNodeAsync(node);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        Assert.Equal("1", (await leader.Client.GetAsync("a"))?.ValueText);
    }

    [Theory]
    [InlineData(LogStorageKind.Wal)]
    [InlineData(LogStorageKind.Faster)]
    public async Task A_node_whose_snapshots_are_gone_does_not_count_before_it_has_their_entries_again(LogStorageKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, options =>
        {
            EngineCluster.Quick(options);
            options.Storage.Log = kind;
            options.Snapshot.MaxLogEntriesBeforeSnapshot = 1;
            options.Snapshot.RetainedLogEntries = 0;
        });
        await cluster.StopNodeAsync(3);
        for (int i = 0; i < 5; i++) await (await cluster.LeaderAsync()).Client.PutAsync($"precious{i}", "p");
        EmbeddedEngine victim = cluster.Engines[1]!;
        await Waiting.UntilAsync(() => victim.Metrics.FirstIndex > victim.Metrics.AppliedIndex && victim.Metrics.AppliedIndex >= 5);

        foreach (int node in (int[])[1, 2]) await cluster.StopNodeAsync(node);
        foreach (string snapshot in Directory.GetFiles(DataOf(cluster, 2), "*.snap")) File.Delete(snapshot);

        // With a node that was down during the writes, this node would form a majority that knows nothing of them.
        victim = await cluster.StartNodeAsync(2);
        Assert.True(victim.Metrics.IsRecovering);
        int before = RejectedVotes();
        await cluster.StartNodeAsync(3);
        await Waiting.UntilAsync(() => RejectedVotes() >= before + 3 || cluster.Running.Any(engine => engine.IsLeader));
        Assert.DoesNotContain(cluster.Running, engine => engine.IsLeader);
        await cluster.StartNodeAsync(1);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        for (int i = 0; i < 5; i++) Assert.Equal("p", (await leader.Client.GetAsync($"precious{i}"))?.ValueText);

        int RejectedVotes() =>
            cluster.Loggers.LinesOf(EngineLog.EngineCategory).Count(line => line.Contains("[Node 2] Denied node 3 a ", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(LogStorageKind.Wal)]
    [InlineData(LogStorageKind.Faster)]
    public async Task A_lone_node_whose_log_is_missing_fails_to_start_and_starts_when_the_log_is_back(LogStorageKind kind)
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options => options.Storage.Log = kind);
        await cluster.Any.Client.PutAsync("a", "1");
        await cluster.StopNodeAsync(1);
        string aside = Directory.CreateDirectory(DataOf(cluster, 1) + "-aside").FullName;
        MoveLog(DataOf(cluster, 1), aside);
        StorageDamagedException rejected = await Assert.ThrowsAsync<StorageDamagedException>(() => cluster.StartNodeAsync(1));
        Assert.Matches("The log is missing, although .* shows that this directory had one.*dengine snapshot save.*dengine reset", rejected.Message);
        MoveLog(aside, DataOf(cluster, 1));
        await cluster.StartNodeAsync(1);
        Assert.Equal("1", (await (await cluster.LeaderAsync()).Client.GetAsync("a"))?.ValueText);
    }

    private static string WarningOfBackup(EngineCluster cluster, int node) => StoppedDirectory.Read(DataOf(cluster, node), DataOf(cluster, node), _ => { });

    /// <summary>Swaps all files of the two directories, except the lock and the file that names each owner.</summary>
    private static void Exchange(EngineCluster cluster)
    {
        string aside = DataOf(cluster, 1) + "-aside";
        Directory.CreateDirectory(aside);
        MoveLog(DataOf(cluster, 1), aside);
        MoveLog(DataOf(cluster, 2), DataOf(cluster, 1));
        MoveLog(aside, DataOf(cluster, 2));
    }

    private static void MoveLog(string from, string to)
    {
        foreach (string name in Directory.GetFiles(from).Select(path => Path.GetFileName(path)))
        {
            if (name is not ("identity" or "LOCK")) File.Move(Path.Combine(from, name), Path.Combine(to, name));
        }
    }

    private static string DataOf(EngineCluster cluster, int node) => Path.Combine(cluster.OptionsOf(node).Cluster.DbRootDir, $"{node}");
}
