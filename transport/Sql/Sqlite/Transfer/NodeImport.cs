using System.Globalization;
using DEngine.Configuration;
using DEngine.Configuration.Loading;
using DEngine.Core.Persistence;
using DEngine.DependencyInjection;
using DEngine.Directories;
using DEngine.Protocol.Identity;
using DEngine.Storage.Backups;
using DEngine.Storage.Disk;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace DEngine.Sqlite;

/// <summary>
/// Converts SQLite files to a backup, and restores that into a node's data directory. The import therefore has the guarantees of a restore: it is all or
/// nothing, and nodes that start from different files reject each other. Nodes identify the backup by its bytes, so those must depend only on the files.
/// </summary>
internal static class NodeImport
{
    /// <returns>The number of rows.</returns>
    public static long Run(IServiceProvider provider, IReadOnlyList<SqliteImportSource> sources, CancellationToken cancellationToken)
    {
        EngineHost host = provider.GetService<EngineHost>() ?? throw new InvalidOperationException("The host has no DEngine node. Call AddDEngine.");
        List<ImportTarget> targets = ImportTarget.Resolve(host.StateMachines(), sources);
        string path = FindDataDirectory(provider);
        var progress = new ImportProgress(provider.GetRequiredService<ILoggerFactory>().CreateLogger("DEngine.Sqlite"), cancellationToken);
        try
        {
            using var directory = new OfflineDirectory(path);
            long rows = 0;

            // The directory is marked as being restored before the files are read, so a node that is killed at any point cannot start without its rows.
            (_, string? warning) = OfflineBackups.Restore(
                directory, () => WriteBackup(directory, targets, progress, out rows), bump: 0, share => progress.Report($"{share:P0}"));
            if (warning is not null) progress.Warn($"The import has succeeded, but {warning}.");
            progress.Complete(rows, path);
            return rows;
        }
        catch (IOException full) when (full is DiskFullException || RealDisk.IsFull(full))
        {
            throw new DiskFullException($"Nothing was imported, because the disk is full. The volume of {path} needs three times the size of the file free. "
                + $"Free some space, and import again. {full.Message}", full);
        }
    }

    private static string FindDataDirectory(IServiceProvider provider)
    {
        ConfigurationResult configuration = ConfigurationLoader.Check(provider.GetRequiredService<IOptions<DEngineOptions>>().Value);
        ClusterOptions cluster = (configuration.Options ?? throw new ConfigurationException(configuration.Mistakes)).Cluster;
        string path = Path.GetFullPath(Path.Combine(cluster.DbRootDir, cluster.NodeId.ToString(CultureInfo.InvariantCulture)));
        return FirstStart.FindReasonNotToFormCluster(cluster, path) is not { } reason ? path : throw new IOException(
            $"Nothing was imported: {reason}. An import needs a voter of a new cluster, with an empty data directory. "
            + "If the file has already been imported, start this node without the import.");
    }

    /// <returns>The path of the backup.</returns>
    private static string WriteBackup(OfflineDirectory directory, List<ImportTarget> targets, ImportProgress progress, out long rows)
    {
        List<ImportedFile> files = targets.ConvertAll(target => new ImportedFile(target, directory.MakeScratchFolder(), progress));
        try
        {
            if (files.SelectMany(static file => file.Prepare()).ToList() is [_, ..] problems) throw new SqliteImportException(problems);
            progress.Begin("converting the rows");
            using FileStream backup = directory.CreateScratchFile("backup");
            using var scratch = new RealDisk(directory.MakeScratchFolder());
            using var store = new ImportedStore(sourceRevision: 1, scratch)
            {
                Machines = files.ConvertAll(static file => file.Capture()),
                Level = FeatureLevel.Seventh,
            };
            store.Write(bytes =>
            {
                backup.Write(bytes.Span);
                progress.Report(Volumes.Format(backup.Position));
            });
            if (files.SelectMany(static file => file.FindChanges()).ToList() is [_, ..] changes) throw new SqliteImportException(changes);
            rows = files.Sum(static file => file.Rows);
            progress.Begin("writing the data directory");
            return backup.Name;
        }
        finally
        {
            files.ForEach(static file => file.Dispose());
        }
    }
}
