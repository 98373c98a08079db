using DEngine.Storage.Disk;
using DEngine.Storage.Faster.Log;
using DEngine.Storage.Faster.Migration;
using DEngine.Storage.Identity;
using DEngine.Storage.Migration;
using DEngine.Storage.Wal;
using Microsoft.Extensions.Logging;

namespace DEngine.Engine;

/// <summary>Migrates a data directory of release 0.1.0-preview, with whichever log it has.</summary>
internal static partial class OldDirectory
{
    /// <summary>Migrates the directory. Does nothing if it already uses the current formats.</summary>
    /// <exception cref="IOException">
    /// The old files are corrupted or belong to another node, the disk is full, or the device failed. No data is lost.
    /// </exception>
    public static void Migrate(RealDisk disk, DirectoryOwner owner, WriteAheadLogOptions options, ILogger logger)
    {
        IOldLog? log = FasterLogStorage.IsIn(disk) ? new OldFasterLog(disk, new FasterLogOptions())
            : WriteAheadLog.IsIn(disk) ? new OldWriteAheadLog(disk, options)
            : null;
        if (!DirectoryMigration.IsDue(disk, hasLog: log is not null)) return;
        Migrating(logger, owner.Node.Value, disk.DirectoryPath, owner.Cluster);
        DirectoryMigration.Run(disk, owner, log);
        Migrated(logger, owner.Node.Value, disk.DirectoryPath);
    }

    [LoggerMessage(110, LogLevel.Warning, "[Node {Node}] Migrating {Directory} from the formats of release 0.1.0-preview, for cluster \"{Cluster}\". "
        + "If this is interrupted, start the node again")]
    private static partial void Migrating(ILogger logger, uint node, string directory, string cluster);

    [LoggerMessage(111, LogLevel.Warning, "[Node {Node}] Migrated {Directory}. "
        + "Release 0.1.0-preview cannot use it anymore, and cannot communicate with this node: install this release on all nodes now")]
    private static partial void Migrated(ILogger logger, uint node, string directory);
}
