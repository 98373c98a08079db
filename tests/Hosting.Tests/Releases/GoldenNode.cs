using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Releases;

/// <summary>Restores and starts the single node of a golden set that has a service and an archive.</summary>
internal static class GoldenNode
{
    public static async Task AssertValidAsync(BackupArchive archive, RestorableSpan span)
    {
        ArchiveReport report = await archive.VerifyAsync();
        Assert.Empty(report.Findings);
        Assert.Equal(span.LastRevision - span.FirstRevision, report.Entries);
    }

    public static async Task RestoreAsync(BackupArchive archive, EngineCluster cluster)
    {
        using var backup = new MemoryStream();
        await archive.SaveAsync(backup);
        backup.Position = 0;
        await RestoreAsync(backup, cluster);
    }

    public static Task<long> RestoreAsync(Stream backup, EngineCluster cluster) =>
        EmbeddedEngine.RestoreSnapshotAsync(backup, cluster.OptionsOf(1).Cluster.DbRootDir, 1);

    public static async Task<EmbeddedEngine> StartAsync(EngineCluster cluster, EngineServices services, BackupOptions? backup = null)
    {
        DEngineOptions options = cluster.OptionsOf(1);
        options.Backup = backup ?? options.Backup;
        EmbeddedEngine engine = cluster.Engines[0] = await EmbeddedEngine.StartAsync(options, services);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        await EngineCluster.UntilAsync(() => engine.Metrics.HaltedStateMachines == 0);
        return engine;
    }

    /// <summary>
    /// Lets the updated node archive one more write, and stops the node. The restorable span that the older release archived must then
    /// include that write and still pass verification.
    /// </summary>
    public static async Task AssertArchiveGrowsAsync(EngineCluster cluster, BackupArchive archive, RestorableSpan released)
    {
        long last = await cluster.Any.Client.PutAsync("new", "value");
        await EngineCluster.UntilAsync(async () => (await archive.ListAsync()).Any(span => span.LastRevision >= last));
        await cluster.StopNodeAsync(1);

        RestorableSpan grown = Assert.Single(await archive.ListAsync());
        Assert.Equal((released.History, released.FirstRevision), (grown.History, grown.FirstRevision));
        await AssertValidAsync(archive, grown);
    }
}
