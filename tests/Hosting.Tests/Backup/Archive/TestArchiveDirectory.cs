using DEngine.Configuration;
using DEngine.Hosting.Tests.Engine;

namespace DEngine.Hosting.Tests.Archive;

/// <summary>A directory for an archive, with helpers for the clusters that write to it.</summary>
internal sealed class TestArchiveDirectory : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("dengine-archive-");

    public TestArchiveDirectory() => Path = _directory.CreateSubdirectory("archive").FullName;

    public string Path { get; }

    public string[] FilesOf(string pattern) =>
        Directory.Exists(Path) ? [.. Directory.GetFiles(Path, pattern, SearchOption.AllDirectories).Order(StringComparer.Ordinal)] : [];

    public void Configure(DEngineOptions options) => options.Backup = new BackupOptions { To = Path, IntervalSecs = 1 };

    public static async Task<string> DescribeAsync(EmbeddedEngine engine) =>
        string.Join(' ', await engine.Client.ScanAllAsync(KeyRange.All).Select(entry => $"{entry.KeyText}={entry.ValueText}@{entry.Revision}").ToArrayAsync());

    /// <summary>
    /// Runs a single node on a copy of its directory twice without its archive. Its term then exceeds the one that the original has archived since the copy
    /// was taken, so the node starts next to that archive.
    /// </summary>
    public static async Task HideRollbackAsync(EngineCluster cluster)
    {
        for (int run = 0; run < 2; run++)
        {
            await (await cluster.StartNodeAsync(1, options => options.Backup = new())).WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
            await cluster.StopNodeAsync(1);
        }
    }

    public async Task<IReadOnlyList<RestorableSpan>> ListAsync()
    {
        using var archive = new BackupArchive(Path);
        return await archive.ListAsync();
    }

    /// <summary>Waits until the archive can restore the revision.</summary>
    /// <returns>The unbroken range of restorable revisions that reaches the revision.</returns>
    public async Task<RestorableSpan> UntilArchivedAsync(long revision, Func<RestorableSpan, bool>? isWanted = null)
    {
        RestorableSpan? found = null;
        await EngineCluster.UntilAsync(
            async () => (found = (await ListAsync()).LastOrDefault(span => span.LastRevision >= revision && isWanted?.Invoke(span) != false)) is not null);
        return found!;
    }

    public async Task<byte[]> SaveAsync(RestorePoint? point, EngineServices? services = null)
    {
        using var archive = new BackupArchive(Path, services) { ScratchDirectory = _directory.FullName };
        using var backup = new MemoryStream();
        await archive.SaveAsync(backup, point);
        Assert.Empty(_directory.GetDirectories("dengine-replay-*"));
        return backup.ToArray();
    }

    /// <summary>Restores a single-node cluster to a restore point and starts it.</summary>
    public async Task<EmbeddedEngine> RestoreAsync(EngineCluster cluster, RestorePoint? point, EngineServices? services = null)
    {
        await EmbeddedEngine.RestoreSnapshotAsync(new MemoryStream(await SaveAsync(point, services)), cluster.OptionsOf(1).Cluster.DbRootDir, 1);
        EmbeddedEngine engine = await cluster.StartNodeAsync(1);
        await engine.WaitReadyAsync().WaitAsync(EngineCluster.WaitLimit);
        return engine;
    }

    public async Task<string> DescribeAsync(RestorePoint? point)
    {
        await using var cluster = new EngineCluster(1);
        return await DescribeAsync(await RestoreAsync(cluster, point));
    }

    /// <summary>Puts a file in the archive's place, so that nothing can be listed or written until the result is disposed of.</summary>
    public IDisposable Block()
    {
        Directory.Move(Path, Path + "-away");
        File.WriteAllText(Path, "");
        return new Unblocking(Path);
    }

    public void Dispose() => _directory.Delete(recursive: true);

    private sealed class Unblocking(string path) : IDisposable
    {
        public void Dispose()
        {
            File.Delete(path);
            Directory.Move(path + "-away", path);
        }
    }
}
