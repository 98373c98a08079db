using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Archive;

/// <summary>The archive keeps up with the cluster through failures, and never blocks it.</summary>
public sealed class ArchiveWritingTests : IDisposable
{
    private readonly TestArchiveDirectory _place = new();

    public void Dispose() => _place.Dispose();

    [Fact]
    public async Task Entries_wait_in_the_log_through_checkpoints_and_a_restart_while_the_archive_is_unreachable()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options =>
        {
            _place.Configure(options);
            options.Snapshot = new SnapshotOptions { MaxLogEntriesBeforeSnapshot = 20, RetainedLogEntries = 1 };
        });
        await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "before"));
        long early, last;
        using (_place.Block())
        {
            early = last = await cluster.Any.Client.PutAsync("k", "early");
            while (cluster.Any.Metrics.SnapshotIndex < early + 40) last = await cluster.Any.Client.PutAsync("k", "later");
            await cluster.UntilLoggedAsync("Cannot write to the archive");
            await EngineCluster.UntilAsync(() => cluster.Any.Metrics.BackupAge > TimeSpan.Zero);
            await cluster.StopNodeAsync(1);
            await (await cluster.StartNodeAsync(1)).WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        }

        await _place.UntilArchivedAsync(last);
        Assert.Single(await _place.ListAsync());
        Assert.StartsWith("k=early", await _place.DescribeAsync(new RestorePoint { Revision = early }), StringComparison.Ordinal);
        await EngineCluster.UntilAsync(() => cluster.Any.Metrics.BackupAge == TimeSpan.Zero && cluster.Any.Metrics.FirstIndex > early);
    }

    [Fact]
    public async Task Beyond_the_bound_the_log_is_dropped_and_the_archive_continues_after_a_recorded_gap()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, options =>
        {
            _place.Configure(options);
            options.Snapshot = new SnapshotOptions { MaxLogBytesBeforeSnapshot = 1 << 20 };
        });
        await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "before"));
        long lost, last;
        using (_place.Block())
        {
            lost = await cluster.Any.Client.PutAsync("k", "lost");
            while (cluster.Any.Metrics.FirstIndex <= lost) await cluster.Any.Client.PutAsync("filler", new string('x', 50_000));
            await cluster.Any.Client.DeleteAsync("filler");
            last = await cluster.Any.Client.PutAsync("k", "after");
        }

        await _place.UntilArchivedAsync(last);
        Assert.StartsWith("k=after", await _place.DescribeAsync(point: null), StringComparison.Ordinal);
        RestorePointException rejection = await Assert.ThrowsAsync<RestorePointException>(() => _place.SaveAsync(new RestorePoint { Revision = lost }));
        Assert.Contains("never archived", rejection.Message, StringComparison.Ordinal);
        await cluster.UntilLoggedAsync("were removed from the log before they were archived");
    }

    [Fact]
    public async Task An_archive_directory_that_is_not_mounted_is_not_created_on_the_nodes_own_disk()
    {
        Directory.Delete(_place.Path);
        await using EngineCluster cluster = await EngineCluster.StartAsync(1);
        await cluster.StopNodeAsync(1);
        long revision = await (await cluster.StartNodeAsync(1, _place.Configure)).Client.PutAsync("k", "v");
        await cluster.UntilLoggedAsync("does not exist, or this user cannot access it");
        Assert.False(Directory.Exists(_place.Path));

        Directory.CreateDirectory(_place.Path);
        await _place.UntilArchivedAsync(revision);
    }

    [Fact]
    public async Task Files_that_vanish_under_a_running_leader_are_detected_at_its_next_write()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, _place.Configure);
        long first = await cluster.Any.Client.PutAsync("k", "first");
        await EngineCluster.UntilAsync(() => cluster.Any.Metrics.BackupRevision >= first && _place.FilesOf("*.partial-*").Length == 0);
        Directory.Move(Directory.GetDirectories(_place.Path)[0], _place.Path + "-lost");

        await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "second"));
        await cluster.UntilLoggedAsync("can no longer restore");
        Assert.StartsWith("k=second", await _place.DescribeAsync(point: null), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_leader_that_finds_the_archive_emptied_writes_a_new_full_backup()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(3, _place.Configure);
        EmbeddedEngine leader = await cluster.LeaderAsync();
        long revision = await leader.Client.PutAsync("k", "v");
        await EngineCluster.UntilAsync(() => cluster.Running.All(engine => engine.Metrics.BackupRevision >= revision));
        Directory.Delete(Directory.GetDirectories(_place.Path)[0], recursive: true);
        await cluster.StopNodeAsync((int)leader.NodeId);
        await _place.UntilArchivedAsync(revision);
        Assert.StartsWith("k=v", await _place.DescribeAsync(point: null), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_is_reverted_to_a_stale_copy_of_its_directory_begins_a_new_history()
    {
        await using EngineCluster cluster = await EngineCluster.StartAsync(1, _place.Configure);
        string old = (await _place.UntilArchivedAsync(await cluster.Any.Client.PutAsync("k", "image"))).History;
        await cluster.StopNodeAsync(1);
        Dictionary<string, byte[]> image = Directory.GetFiles(cluster.DirectoryOf(1)).ToDictionary(file => file, File.ReadAllBytes);
        await _place.UntilArchivedAsync(await (await cluster.StartNodeAsync(1)).Client.PutAsync("k", "forgotten"));
        await cluster.StopNodeAsync(1);
        foreach (string file in Directory.GetFiles(cluster.DirectoryOf(1))) File.Delete(file);
        foreach ((string file, byte[] bytes) in image) await File.WriteAllBytesAsync(file, bytes);
        await TestArchiveDirectory.HideRollbackAsync(cluster);

        await _place.UntilArchivedAsync(await (await cluster.StartNodeAsync(1)).Client.PutAsync("k", "again"), span => span.History != old);
        Assert.StartsWith("k=again", await _place.DescribeAsync(point: null), StringComparison.Ordinal);
        Assert.StartsWith("k=forgotten", await _place.DescribeAsync(new RestorePoint { History = old }), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s3://key:secret@bucket/prefix", "AWS_ACCESS_KEY_ID")]
    [InlineData("gs://bucket/secret", "gs:/")]
    [InlineData("s3://bucket/secret", "DEngine.S3")]
    public async Task An_unusable_archive_location_is_rejected_at_startup_without_echoing_its_secrets(string location, string cause)
    {
        await using var cluster = new EngineCluster(1, options => options.Backup.To = location);
        ConfigurationException rejection = await Assert.ThrowsAsync<ConfigurationException>(() => cluster.StartNodeAsync(1));
        Assert.Contains(cause, rejection.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", rejection.Message, StringComparison.Ordinal);
    }
}
