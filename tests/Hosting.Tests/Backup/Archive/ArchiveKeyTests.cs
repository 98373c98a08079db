using DEngine.Archive;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Archive;

/// <summary>
/// An encrypted backup archive stays secret and restorable, whichever keys the nodes have. An archive consists of full backups and runs, which
/// are files of consecutive log entries.
/// </summary>
public sealed class ArchiveKeyTests : IDisposable
{
    private const string Setting = "backup.encryption_key_path";

    private readonly TestArchiveDirectory _place = new();
    private readonly string _firstKeyId;

    public ArchiveKeyTests()
    {
        _firstKeyId = BackupArchive.AddKey(FirstKey);
        _ = BackupArchive.AddKey(OtherKey);
    }

    private string FirstKey => _place.Path + "-first.key";

    private string OtherKey => _place.Path + "-other.key";

    public void Dispose() => _place.Dispose();

    [Fact]
    public async Task After_a_lost_key_the_new_key_restores_the_last_state_and_verify_names_the_old_files_and_continues()
    {
        await using var cluster = new EngineCluster(1, _place.Configure);
        await WriteOneIncarnationAsync(cluster, FirstKey);
        string[] oldFiles = _place.FilesOf("*");
        long revision = await WriteOneIncarnationAsync(cluster, OtherKey);

        Assert.Equal(revision, await RestoreLastAsync(OtherKey));
        await cluster.UntilLoggedAsync($"need the key {_firstKeyId}");
        ArchiveReport report = await VerifyAsync(OtherKey);
        Assert.Equal((false, 1, oldFiles.Length), (report.IsSound, report.FullBackups, report.Findings.Count));
        Assert.All(oldFiles, file => Assert.Contains(report.Findings, finding => finding.Message.Contains(Path.GetFileName(file), StringComparison.Ordinal)));
        Assert.All(report.Findings, finding => Assert.Contains(_firstKeyId, finding.Message, StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_added_key_costs_no_full_backup_and_dropping_either_key_afterwards_costs_one()
    {
        await using var cluster = new EngineCluster(1, _place.Configure);
        string both = _place.Path + "-both.key", reversed = _place.Path + "-reversed.key";
        await File.WriteAllTextAsync(both, await File.ReadAllTextAsync(FirstKey) + await File.ReadAllTextAsync(OtherKey));
        await File.WriteAllTextAsync(reversed, await File.ReadAllTextAsync(OtherKey) + await File.ReadAllTextAsync(FirstKey));
        foreach (string keys in (string[])[FirstKey, both, reversed]) await WriteOneIncarnationAsync(cluster, keys);
        Assert.Single(_place.FilesOf("*.snap"));
        Assert.True((await VerifyAsync(both)).IsSound);

        // Only runs in the middle need the other key: neither the full backup nor the newest run does.
        Assert.Equal(await WriteOneIncarnationAsync(cluster, FirstKey), await RestoreLastAsync(FirstKey));
        await WriteOneIncarnationAsync(cluster, both);
        Assert.Equal(await WriteOneIncarnationAsync(cluster, OtherKey), await RestoreLastAsync(OtherKey));
        Assert.Equal(3, _place.FilesOf("*.snap").Length);
    }

    [Fact]
    public async Task A_leader_without_the_key_writes_nothing_and_reports_it_and_the_next_leader_archives_the_backlog()
    {
        await using EngineCluster cluster = await StartEncryptingAsync();
        (EmbeddedEngine leader, EmbeddedEngine keyless) = await RestartFollowerAsync(cluster, keys: null);
        await Waiting.UntilAsync(async () => keyless.IsLeader || await leader.TransferLeadershipAsync(keyless.NodeId));
        long revision = await keyless.Client.PutAsync("k", "secret");

        Assert.Contains(Setting, (await Assert.ThrowsAsync<IOException>(() => keyless.BackUpNowAsync())).Message, StringComparison.Ordinal);
        await EngineCluster.UntilAsync(() => cluster.Running.All(static engine => engine.Metrics.BackupAge > TimeSpan.Zero));
        Assert.Contains(Setting, keyless.Parts.Backups.Archive!.Problem, StringComparison.Ordinal);
        Assert.InRange(keyless.Metrics.BackupRevision, 0, revision - 1);

        await cluster.StopNodeAsync((int)keyless.NodeId);
        await EngineCluster.UntilAsync(() => leader.Metrics.BackupRevision >= revision);
        Assert.Empty((await VerifyAsync(FirstKey)).Findings);
        AssertAllFilesAreEncrypted();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_follower_that_lacks_the_key_of_the_archive_rejects_a_request_for_a_full_backup(bool hasOtherKey)
    {
        await using EngineCluster cluster = await StartEncryptingAsync();
        (_, EmbeddedEngine follower) = await RestartFollowerAsync(cluster, hasOtherKey ? OtherKey : null);
        Assert.Contains(_firstKeyId, (await Assert.ThrowsAsync<IOException>(() => follower.BackUpNowAsync())).Message, StringComparison.Ordinal);
        Assert.True((await VerifyAsync(FirstKey)).IsSound);
        AssertAllFilesAreEncrypted();
    }

    [Fact]
    public async Task The_last_node_to_stop_leaves_the_last_writes_out_if_it_has_no_key()
    {
        await using EngineCluster cluster = await StartEncryptingAsync(nodes: 2, intervalSecs: 3600);
        (EmbeddedEngine leader, EmbeddedEngine keyless) = await RestartFollowerAsync(cluster, keys: null);
        await leader.Client.PutAsync("k", "first");
        long revision = await leader.Client.PutAsync("k", "secret");
        await EngineCluster.UntilAsync(() => keyless.Metrics.AppliedIndex >= revision && keyless.Metrics.BackupRevision > 0);
        using (_place.Block()) await cluster.StopNodeAsync((int)leader.NodeId);
        await EngineCluster.UntilAsync(() => keyless.Parts.Store.Service.Loop.Counters.Leader.IsNone || keyless.IsLeader);
        await cluster.StopNodeAsync((int)keyless.NodeId);

        AssertAllFilesAreEncrypted();
        await cluster.UntilLoggedAsync($"[Node {keyless.NodeId}] This node is stopping at revision");
    }

    [Fact]
    public async Task A_node_without_a_key_starts_no_unencrypted_lineage_next_to_the_encrypted_one()
    {
        await using var cluster = new EngineCluster(1, _place.Configure);
        await WriteOneIncarnationAsync(cluster, FirstKey);
        Dictionary<string, byte[]> image = Directory.GetFiles(cluster.DirectoryOf(1)).ToDictionary(file => file, File.ReadAllBytes);
        await WriteOneIncarnationAsync(cluster, FirstKey);
        foreach (string file in Directory.GetFiles(cluster.DirectoryOf(1))) File.Delete(file);
        foreach ((string file, byte[] bytes) in image) await File.WriteAllBytesAsync(file, bytes);
        await TestArchiveDirectory.HideRollbackAsync(cluster);

        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await Assert.ThrowsAsync<IOException>(() => engine.BackUpNowAsync());
        AssertAllFilesAreEncrypted();
    }

    [Fact]
    public async Task A_new_cluster_without_a_key_writes_nothing_to_an_encrypted_archive()
    {
        await using (var old = new EngineCluster(1, _place.Configure)) await WriteOneIncarnationAsync(old, FirstKey);
        string lineage = Assert.Single(await _place.ListAsync()).History;

        await using var cluster = new EngineCluster(1, _place.Configure);
        EmbeddedEngine engine = await cluster.StartNodeAsync(1, options => options.Backup.LeaveBehind = lineage);
        await engine.Client.PutAsync("k", "secret");
        Assert.Contains(_firstKeyId, (await Assert.ThrowsAsync<IOException>(() => engine.BackUpNowAsync())).Message, StringComparison.Ordinal);
        await cluster.StopNodeAsync(1);
        AssertAllFilesAreEncrypted();
    }

    [Fact]
    public async Task An_unencrypted_archive_counts_as_encrypted_from_its_first_encrypted_run_on()
    {
        await using var cluster = new EngineCluster(1, _place.Configure);
        await WriteOneIncarnationAsync(cluster, keys: null);
        await WriteOneIncarnationAsync(cluster, FirstKey);
        string[] files = _place.FilesOf("*");

        await (await cluster.StartNodeAsync(1)).Client.PutAsync("k", "secret");
        await cluster.StopNodeAsync(1);
        Assert.Equal(files, _place.FilesOf("*"));
    }

    /// <summary>Runs a single node until it reports that a new write can be restored.</summary>
    /// <returns>The revision of that write.</returns>
    private static async Task<long> WriteOneIncarnationAsync(EngineCluster cluster, string? keys)
    {
        EmbeddedEngine engine = await cluster.StartNodeAsync(1, options => options.Backup.EncryptionKeyPath = keys);
        await EngineCluster.UntilAsync(() => engine.Metrics.BackupRevision > 0);
        long revision = await engine.Client.PutAsync("k", "v");
        await EngineCluster.UntilAsync(() => engine.Metrics.BackupRevision >= revision);
        await cluster.StopNodeAsync(1);
        return revision;
    }

    private static async Task<(EmbeddedEngine Leader, EmbeddedEngine Follower)> RestartFollowerAsync(EngineCluster cluster, string? keys)
    {
        int node = ((int)(await cluster.LeaderAsync()).NodeId % cluster.Engines.Length) + 1;
        await cluster.StopNodeAsync(node);
        EmbeddedEngine follower = await cluster.StartNodeAsync(node, options => options.Backup.EncryptionKeyPath = keys);
        await EngineCluster.UntilAsync(() => follower.Metrics.BackupRevision > 0);
        return (await cluster.LeaderAsync(), follower);
    }

    private async Task<EngineCluster> StartEncryptingAsync(int nodes = 3, int intervalSecs = 1)
    {
        EngineCluster cluster = await EngineCluster.StartAsync(
            nodes, options => options.Backup = new() { To = _place.Path, IntervalSecs = intervalSecs, EncryptionKeyPath = FirstKey });
        await EngineCluster.UntilAsync(() => cluster.Running.All(static engine => engine.Metrics.BackupRevision > 0));
        return cluster;
    }

    private async Task<long?> RestoreLastAsync(string keys)
    {
        using var archive = new BackupArchive(_place.Path) { EncryptionKeyPath = keys };
        return (await archive.SaveAsync(Stream.Null)).Revision;
    }

    private async Task<ArchiveReport> VerifyAsync(string keys)
    {
        using var archive = new BackupArchive(_place.Path) { EncryptionKeyPath = keys };
        return await archive.VerifyAsync();
    }

    private void AssertAllFilesAreEncrypted() => Assert.DoesNotContain(
        _place.FilesOf("*.log").Concat(_place.FilesOf("*.snap")), static file => !File.ReadAllBytes(file).AsSpan().StartsWith(FileCipher.Magic));
}
